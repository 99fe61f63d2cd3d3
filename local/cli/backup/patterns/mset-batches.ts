/**
 * @module
 * Imports records with `mset`, into the shards, the ring, the quorum or the items.
 *
 * A record that its batch has certainly not written is left to a single write, which retries it, or names its error. A
 * record with an unknown outcome never is, because it could then be applied twice. The client resends its batch instead,
 * with the same idempotency key (`target-client.ts`).
 */
import { forEachConcurrently } from "../../../../shared/kernel/for-each-concurrently.ts";
import { LIMITS } from "../../../../shared/limits.ts";
import {
  type AdapterOptions,
  getRejection,
  type Line,
  ServiceFailed,
  type ServiceResult,
} from "../pattern-adapter.ts";
import { isUnsettled, type TargetClient } from "../target-client.ts";
import { splitBySize } from "./split-by-size.ts";

const CONCURRENCY = 4;
/** Keeps the concurrent batches well within the memory of one isolate. */
const BATCH_BYTES_MAX = 400_000;

/** A step waits for its last batch, so it has several for each connection. */
export const MSET_RECORDS_PER_STEP = 6 * CONCURRENCY * LIMITS.msetKeys;

interface KeyStatus {
  readonly status: number;
  readonly outcome?: string;
  readonly code?: string;
  readonly detail?: string;
}

export interface MsetResult extends ServiceResult {
  readonly data?: { readonly items: readonly KeyStatus[] } | undefined;
}

interface MsetTarget<Entry> {
  readonly client: TargetClient;
  /** The approximate size of an entry in a request, or Infinity if it needs a single write. */
  sizeOf(entry: Entry): number;
  send(entries: readonly Entry[], ifAbsent: boolean): Promise<MsetResult>;
}

/**
 * Writes lines with distinct keys, and returns those that must be written individually.
 *
 * @throws ServiceFailed
 */
export async function writeWithMset<Entry>(
  lines: readonly Line<Entry>[],
  { client, sizeOf, send }: MsetTarget<Entry>,
  options: AdapterOptions,
): Promise<readonly Line<Entry>[]> {
  const unwritten = new Set(lines);
  const sizeOfLine = ({ entry }: Line<Entry>) => sizeOf(entry);
  const small = lines.filter((line) => sizeOfLine(line) <= BATCH_BYTES_MAX / 2);
  const limits = { bytesMax: BATCH_BYTES_MAX, itemsMax: LIMITS.msetKeys, client };
  let isStoreDown = false;
  const writeBatch = async (batch: readonly Line<Entry>[]) => {
    const entries = batch.map(({ entry }) => entry);
    const { data, error } = await send(entries, options.isBackup === true);
    if (getRejection(error) !== null || data === undefined) return;
    const unsettled = data.items.find(isUnsettled);
    if (unsettled !== undefined) throw unconfirmedWrite(unsettled);
    for (const [at, line] of batch.entries()) {
      if ([200, 201, 412].includes(data.items[at]?.status ?? 0)) unwritten.delete(line);
    }
    options.onKept?.(data.items.filter(({ status }) => status === 412).length);
    isStoreDown ||= data.items.every(({ status }) => status === 503);
  };
  // Each connection pulls its next batch when it is free, so that the batches follow the speed of the link.
  const batches = splitBySize(small, sizeOfLine, limits);
  await forEachConcurrently(Array(CONCURRENCY).keys(), CONCURRENCY, async () => {
    for (const batch of batches) if (!isStoreDown) await writeBatch(batch);
  });
  return [...unwritten];
}

function unconfirmedWrite({ status, code = "ambiguous", detail }: KeyStatus): ServiceFailed {
  const cause = detail ?? "The service could not find out whether a write took effect.";
  return new ServiceFailed({ status, code, detail: cause, retryable: true });
}
