/**
 * @module
 * How a send wakes the Durable Objects of push consumers.
 *
 * Invariant: before a write goes to Redis, each object has stored a time at which it will fetch messages, and Redis rejects the
 * write after that time. The wake-up after the write is therefore only an optimization: it may be lost, and the sender may die.
 */
import { after } from "../../../shared/kernel/time.ts";
import { type Deps, missingStore, type Stores } from "../../runtime/deps.ts";
import { callNamedObject, objectBinding } from "../../runtime/durable-object-call.ts";
import { groupsToWake, type TopicName } from "./registry.ts";

export interface ConsumedGroup extends TopicName {
  readonly group: string;
}

export type WakeupResult = "expected" | "too_many_topics";

export interface WakeOptions {
  /** Also ends the group's wait for a rate limit (`rate-limit-wait.ts`). */
  readonly skipsWait: boolean;
}

/** The Durable Object of one group. */
export interface ConsumerObject {
  /**
   * Announces that messages may be appended during the next `durationMs`. A result of `expected` guarantees that the group
   * exists and will fetch after that time.
   */
  expect(source: ConsumedGroup, durationMs: number): Promise<WakeupResult>;
  /** Signals that messages may have been appended. */
  wake(options?: WakeOptions): Promise<void>;
}

const MONITOR_BINDING = objectBinding<ConsumerObject>("STREAM_MONITOR");

/** How long this isolate reuses an announcement for further sends to the same topic. */
const ANNOUNCEMENT_REUSE_MS = 15_000;
/** Allowance for clock skew. */
const CLOCK_SKEW_MS = 5_000;
const ANNOUNCEMENT_CACHE = { entriesMax: 1_000, ttlMs: ANNOUNCEMENT_REUSE_MS };

/**
 * Announces a write to the topic's push consumers, if any, then runs it and wakes them. Returns null without writing if
 * the tenant has reached its topic limit.
 *
 * @param retriedGroup a group that was told to retry now
 */
export async function withWakeup<Reply>(
  deps: Deps,
  stores: Stores,
  source: TopicName,
  write: () => Promise<Reply>,
  retriedGroup?: string,
): Promise<Reply | null> {
  const groups = groupsToWake(deps.config, source);
  if (groups.length === 0) return await write();
  // Checked here, because an error thrown by the Durable Object would not reach the caller.
  if (deps.isolate.redis === null) throw missingStore(deps.config, "redis");
  const topic = `${deps.config.instance}/${source.tenant}/${source.topic}`;
  const callAll = <Result>(
    { traffic, attempts: { deadline } }: Stores,
    call: (stub: ConsumerObject, group: string) => Promise<Result>,
  ) =>
    Promise.all(
      groups.map((group) =>
        callNamedObject(
          { traffic, deadline, after },
          { of: MONITOR_BINDING, objects: deps.isolate.objects, name: `${topic}/${group}` },
          { outcome: "not_applied" },
          (stub) => call(stub, group),
        ),
      ),
    );
  const coveredUntilMs = deps.caches.named<number>("line-streams.announced", ANNOUNCEMENT_CACHE);
  const { expiresAtMs } = stores.attempts.deadline;
  const nowMs = deps.clock();
  if ((coveredUntilMs.get(topic, nowMs) ?? 0) < expiresAtMs) {
    const untilMs = expiresAtMs + ANNOUNCEMENT_REUSE_MS;
    const durationMs = untilMs - nowMs + CLOCK_SKEW_MS;
    const results = await callAll(stores, (stub, group) =>
      stub.expect({ ...source, group }, durationMs),
    );
    if (results.includes("too_many_topics")) return null;
    coveredUntilMs.set(topic, untilMs, nowMs);
  }
  try {
    return await write();
  } finally {
    deps.afterReply((backgroundStores) =>
      callAll(backgroundStores, (stub, group) => stub.wake({ skipsWait: group === retriedGroup })),
    );
  }
}
