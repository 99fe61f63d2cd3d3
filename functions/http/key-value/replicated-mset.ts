/**
 * @module
 * Writes a batch in the ring or the quorum: every key runs the protocol of a single write, and their calls share
 * requests.
 */

import type { RecordWrite } from "../../../shared/protocols/records/write-types.ts";
import { combineScripts } from "../../../shared/redis/combine-scripts.ts";
import { inLockstep, pausingTogether } from "../../../shared/redis/lockstep.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import type { AllStores } from "../../runtime/deps.ts";
import type { Call } from "../endpoint.ts";
import { withReplyMemory } from "../request/reply-memory.ts";
import type { Batch, KeyFailure, KeyResult, MsetItem } from "./mset.ts";

/** How much larger than the request the current values may be. It is enough for the largest value. */
const EXTRA_VALUE_BYTES = 512 * 1024;

type Stores = Pick<AllStores, "attempts" | "redisNamed">;

interface ReplicatedPattern {
  /** How many copies of a value are in memory while the nodes agree on it. */
  readonly copies: number;
  /** Returns the size of each key's value, or null if it is unknown. It is Infinity once they total `bytesMax`. */
  measure(stores: Stores, keys: readonly string[], bytesMax: number): Promise<(number | null)[]>;
  /** Returns the function that writes one key. */
  writer(stores: Stores): (write: RecordWrite) => Promise<KeyResult>;
  /** @throws the error itself, unless it is a failure of the nodes */
  toFailure(error: unknown): KeyFailure;
}

export async function writeReplicated(
  call: Call,
  { items, op, condition }: Batch<MsetItem>,
  pattern: ReplicatedPattern,
): Promise<readonly KeyResult[]> {
  const stores = sharedStores(call);
  const write = pattern.writer(stores);
  const writeItem = ({ key, ttlMs, ...content }: MsetItem) =>
    write({ key, content, op, condition, ...(ttlMs !== undefined && { ttlMs }) }).catch(
      pattern.toFailure,
    );
  if (condition.kind === "none") return await Promise.all(items.map(writeItem));

  // A rejection is stored with the key's record, which takes its whole value through this isolate. A read with a size
  // limit therefore selects the keys that fit.
  const bytesMax = call.bodyText.length + EXTRA_VALUE_BYTES;
  const writeFitting = async () => {
    const keys = items.map(({ key }) => key);
    const found = await pattern.measure(stores, keys, bytesMax).catch(pattern.toFailure);
    if ("kind" in found) return { bytes: 0, results: items.map(() => ({ ...found, ...UNSENT })) };
    let bytes = 0;
    const pending = items.map(async (item, at): Promise<KeyResult> => {
      const size = found[at] ?? null;
      if (size === null) return UNSENT;
      if (bytes + size > bytesMax) return { kind: "too_large" };
      bytes += size;
      return await writeItem(item);
    });
    return { bytes, results: await Promise.all(pending) };
  };
  const size = { copies: pattern.copies, sizeOf: ({ bytes }: { bytes: number }) => bytes };
  return (await withReplyMemory<Awaited<ReturnType<typeof writeFitting>>>(call, size, writeFitting))
    .results;
}

const UNSENT = { kind: "failed", outcome: "not_applied" } as const;

/** Through these stores, each step of all keys takes one request to each node. */
function sharedStores({ deps }: Call): Stores {
  const connect = inLockstep((name) => deps.redisNamed(name), deps.clock);
  const ports = new Map<string, RedisPort>();
  return {
    attempts: pausingTogether(deps.attempts, () => deps.traffic.spent().requests),
    redisNamed(name) {
      const port = ports.get(name) ?? combineScripts(connect(name));
      ports.set(name, port);
      return port;
    },
  };
}
