/**
 * @module
 * The journey shared by the patterns that store values by key: mostly reads, and some writes. A few keys are hot, so
 * many clients write a key while others read it. Every value identifies the write that produced it, which lets the lab
 * check each key's history.
 */
import type { Call, ValueCalls } from "../../../local/command-support/plain-requests.ts";
import { COMMON_WORKLOAD, COMMON_WORKLOAD_VARIABLE } from "../../protocol/common-workload.ts";
import type { JourneyMeta } from "../../protocol/journey-meta.ts";
import type { Finding, Observation } from "../../protocol/k6-output.ts";
import { pickWeighted, uniformRandom, zipf } from "../../protocol/random.ts";
import { isValue, valueFor } from "../models/values.ts";
import type { Client, HttpResponse } from "./client.ts";
import { finding, findStatusError, type ResponseCheck, range, requireStatus } from "./expect.ts";
import type { Outcome, Run } from "./journey.ts";

/** The `meta` fields shared by the patterns with linearizable keys. */
export const KEY_VALUE_WORKLOAD = {
  workload:
    "80% reads, 20% writes; 500 keys with values of about 250 bytes chosen by Zipf 0.99, all written once before the load",
  verifies:
    "all requests together are linearizable, and after the load each key holds a value that was written last",
  consistency: "linearizable",
  judgedBy: "tokens",
} as const satisfies Partial<JourneyMeta>;

const [READ, WRITE] = [0, 1];
/** Number of extra keys that the verification creates and deletes. */
const EXTRA_KEY_COUNT = 20;
const SALT = { operation: 1, key: 2 } as const;

export const keyName = (run: Run, key: number): string => `lab-${run.id}-${key}`;

/** Returns the shares of a journey's operations and its number of keys, unless the lab asks for the common workload. */
export const chooseWorkload = (
  { operations }: JourneyMeta,
  keys: number = COMMON_WORKLOAD.keys,
): { readonly shares: readonly number[]; readonly keys: number } =>
  __ENV[COMMON_WORKLOAD_VARIABLE] === "true"
    ? COMMON_WORKLOAD
    : { shares: operations.map(({ share }) => share), keys };

interface KeyValueOptions {
  readonly calls: (name: string, run: Run) => ValueCalls;
  readonly keys?: number;
  /** Names the evidence that a successful request counts toward. */
  readonly event?: (kind: "read" | "write", reply: HttpResponse) => string | undefined;
}

/** Counts the reads and writes for which the Worker sent several store requests, as replication requires. */
export const replicationEvent = (
  kind: "read" | "write",
  reply: HttpResponse,
): string | undefined =>
  Number(/requests=(\d+)/.exec(reply.header("Kv-Cost") ?? "")?.[1]) > 1
    ? `replicated-${kind}`
    : undefined;

/** @param meta its first two operations must be a read and a write, in this order */
export function keyValueJourney(
  meta: JourneyMeta,
  { calls: namedCalls, keys: ownKeys, event }: KeyValueOptions,
) {
  const { shares, keys } = chooseWorkload(meta, ownKeys);
  const keyRank = zipf(keys);
  const calls = (run: Run, key: number) => namedCalls(keyName(run, key), run);
  const put = (run: Run, key: number, write: number): Call => ({
    ...calls(run, key).put(valueFor(run.seed, key, write)),
    idempotencyKey: `${keyName(run, key)}-${write}`,
  });
  const checker = createChecker(meta);
  const readAll = (service: Client, run: Run) => {
    const reads = service
      .sendAll(range(keys).map((key) => calls(run, key).get()))
      .map((reply, key) => checker.read(run, key, reply));
    return {
      violations: reads.flatMap(({ violation }, key) =>
        violation ? `key ${key}: ${violation}` : [],
      ),
      final: reads.flatMap(({ history }) => history ?? []),
    };
  };
  /** Sends request `index` as a read or a write of a key that the setup created. */
  const send = (service: Client, run: Run, index: number, kind: "read" | "write"): Outcome => {
    const key = keyRank(uniformRandom(run.seed, index, SALT.key));
    const write = index + 1;
    const reply = service.send(kind === "read" ? calls(run, key).get() : put(run, key, write));
    const sent = { operation: kind === "read" ? READ : WRITE, reply, event: event?.(kind, reply) };
    if (kind === "read") return { ...sent, ...checker.read(run, key, reply) };
    const violation = findStatusError(reply, [200]);
    if (violation === null) return { ...sent, ...checker.seen("write", reply, { key, write }) };
    const attempted = { kind, key: String(key), version: 0, token: write + 1 };
    return { ...sent, violation, attempted };
  };
  return {
    meta,
    setup: (service: Client, run: Run) =>
      service.sendAll(range(keys).map((key) => put(run, key, 0))).flatMap((reply, key) => {
        requireStatus(reply, [200, 201], `writing key ${key}`);
        return checker.seen("write", reply, { key, write: 0 }).history ?? [];
      }),
    send,
    request(service: Client, run: Run, index: number) {
      const operation = pickWeighted(shares, uniformRandom(run.seed, index, SALT.operation));
      return send(service, run, index, operation === READ ? "read" : "write");
    },
    readAll,
    verify(service: Client, run: Run) {
      const { violations, final } = readAll(service, run);
      const allKeysFinding = finding(
        "every key exists and holds a value of this load",
        keys,
        violations,
      );
      const extraKeyCalls = range(EXTRA_KEY_COUNT).map((offset) => calls(run, keys + offset));
      return { findings: [allKeysFinding, checkCreateAndDelete(service, extraKeyCalls)], final };
    },
    cleanUp: (service: Client, run: Run) =>
      service.sendAll(range(keys).map((key) => calls(run, key).delete())),
  };
}

function createChecker({ judgedBy }: JourneyMeta) {
  /**
   * Records an observation, whose token identifies the write. Weak ETags are accepted, because a proxy that compresses
   * responses may weaken a strong `ETag`.
   */
  const seen = (
    kind: Observation["kind"],
    reply: HttpResponse,
    { key, write }: { readonly key: number; readonly write: number },
  ): ResponseCheck => {
    const version =
      judgedBy === "tokens" ? 0 : Number(/^(?:W\/)?"(\d+)"$/.exec(reply.header("Etag") ?? "")?.[1]);
    if (Number.isNaN(version)) return { violation: "bad_version: the ETag has no version" };
    return { violation: null, history: [{ kind, key: String(key), version, token: write + 1 }] };
  };
  const read = (run: Run, key: number, reply: HttpResponse): ResponseCheck => {
    const violation = findStatusError(reply, [200]);
    if (violation !== null) return { violation };
    const value = reply.json();
    if (isValue(run.seed, value) && value.key === key) return seen("read", reply, value);
    return { violation: `wrong_value: this load did not write it to key ${key}` };
  };
  return { seen, read };
}

/**
 * Reads keys that do not exist, twice, because a cache also stores misses. Then creates, reads and deletes them, and
 * reads them again.
 */
function checkCreateAndDelete(service: Client, keys: readonly ValueCalls[]): Finding {
  // A retry can find its own write, because an idempotency key is remembered for a minute at most.
  const expectStatus = (
    calls: readonly Call[],
    status: number,
    stage: string,
    ifRepeated = status,
  ) =>
    service.sendAll(calls).flatMap((reply) => {
      const violation = findStatusError(reply, [
        reply.isRetry && reply.status === ifRepeated ? ifRepeated : status,
      ]);
      return violation === null ? [] : [`a new key ${stage}: ${violation}`];
    });
  const reads = keys.map((key) => key.get());
  const writes = keys.map((key) => key.put(0)).map(withIdempotencyKey);
  const deletes = keys.map((key) => key.delete());
  return finding("a key exists after its first write and not after its deletion", keys.length, [
    ...expectStatus(reads, 404, "before it was written"),
    ...expectStatus(reads, 404, "before it was written, second read"),
    ...expectStatus(writes, 201, "written", 200),
    ...expectStatus(reads, 200, "after it was written"),
    ...expectStatus(deletes, 204, "deleted", 404),
    ...expectStatus(reads, 404, "after it was deleted"),
  ]);
}

/** Derives the idempotency key from the key's name, so that a retry gets the original response. */
const withIdempotencyKey = (call: Call): Call => ({
  ...call,
  idempotencyKey: call.path.replace(/.*\//, ""),
});
