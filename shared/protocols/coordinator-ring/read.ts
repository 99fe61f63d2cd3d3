/**
 * @module
 * Linearizable reads. Most take one round trip (`read-attempt.ts`). The first read of a value that has just expired takes
 * three.
 */
import { attemptWrite } from "../../kernel/attempts.ts";
import type { Configuration } from "./configuration.ts";
import { commitExpiry, expiryState } from "./expiry.ts";
import type { KeyLocation, RingRecord } from "./node-interface.ts";
import {
  noQuorumError,
  type RingClient,
  ringError,
  withRejectionAsCause,
} from "./protocol-context.ts";
import { readOnce } from "./read-attempt.ts";

export interface RingReadResult {
  readonly record: RingRecord;
  readonly configuration: Configuration;
  /** The node that the record comes from. */
  readonly node: string;
}

/** Maximum number of reads of a key whose expired value keeps being replaced concurrently. */
const READ_ATTEMPTS_MAX = 10;

/**
 * Reads the newest acknowledged record. An expired value is returned as null.
 * @throws UpstreamError with a RingFault as its `storeCode` if nodes responded but could not return a record
 */
export async function readRecord(
  client: RingClient,
  location: KeyLocation,
): Promise<RingReadResult> {
  for (let reads = 0; reads < READ_ATTEMPTS_MAX; reads += 1) {
    const stored = await withRejectionAsCause(client, (watched) => readStored(watched, location));
    const { value } = stored.record;
    const expiry = value === null ? "alive" : expiryState(value);
    if (value === null || expiry === "alive") return stored;
    const outcome =
      expiry === "over" ? "withdrawn" : await commitExpiry(client, location, value, stored.record);
    if (outcome === "changed") continue;
    const visibleValue = outcome === "exists" ? { ...value, expiresInMs: 0 } : null;
    return { ...stored, record: { ...stored.record, value: visibleValue } };
  }
  throw ringError("TOO_FEW_REPLICAS", "not_applied");
}

async function readStored(client: RingClient, location: KeyLocation): Promise<RingReadResult> {
  let staleEpoch = 0;
  // Retry for as long as a write does, because the partition may be electing a new leader.
  const { reply } = await attemptWrite("redis", client.attempts, async () => {
    const configuration = await client.map.configurationOf(location.partition, staleEpoch);
    const outcome = await readOnce(client, configuration, location, { isOfLeader: false });
    if (outcome.kind === "agreed") return { ...outcome, configuration };
    if (outcome.kind !== "stale") {
      const failure = { storeCode: "TOO_FEW_REPLICAS", outcome: "not_applied" } as const;
      throw noQuorumError(client, configuration, failure);
    }
    staleEpoch = configuration.epoch;
    throw ringError("STALE_EPOCH", "not_applied");
  });
  return reply;
}
