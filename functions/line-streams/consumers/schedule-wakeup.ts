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

/** The Durable Object of one group. */
export interface ConsumerObject {
  /**
   * Announces that messages may be appended during the next `forMs`. A result of `expected` guarantees that the group
   * exists and will fetch after that time.
   */
  expect(of: ConsumedGroup, forMs: number): Promise<WakeupResult>;
  /** Signals that messages may have been appended. */
  wake(): Promise<void>;
}

const OBJECTS = objectBinding<ConsumerObject>("STREAM_MONITOR");

/** How long this isolate reuses an announcement for further sends to the same topic. */
const SHARED_MS = 15_000;
/** Allowance for clock skew. */
const MARGIN_MS = 5_000;
const ANNOUNCED = { entriesMax: 1_000, ttlMs: SHARED_MS };

/**
 * Announces a write to the topic's push consumers, if any, then runs it and wakes them. Returns null without writing if
 * the tenant has reached its topic limit.
 */
export async function withWakeup<Reply>(
  deps: Deps,
  stores: Stores,
  of: TopicName,
  write: () => Promise<Reply>,
): Promise<Reply | null> {
  const groups = groupsToWake(deps.config, of);
  if (groups.length === 0) return await write();
  // Checked here, because an error thrown by the Durable Object would not reach the caller.
  if (deps.isolate.redis === null) throw missingStore(deps.config, "redis");
  const topic = `${deps.config.instance}/${of.tenant}/${of.topic}`;
  const callAll = <Result>(
    { traffic, attempts: { deadline } }: Stores,
    call: (stub: ConsumerObject, group: string) => Promise<Result>,
  ) =>
    Promise.all(
      groups.map((group) =>
        callNamedObject(
          { traffic, deadline, after },
          { of: OBJECTS, objects: deps.isolate.objects, name: `${topic}/${group}` },
          { outcome: "not_applied" },
          (stub) => call(stub, group),
        ),
      ),
    );
  const coveredUntilMs = deps.caches.named<number>("line-streams.announced", ANNOUNCED);
  const { expiresAtMs } = stores.attempts.deadline;
  const nowMs = deps.clock();
  if ((coveredUntilMs.get(topic, nowMs) ?? 0) < expiresAtMs) {
    const untilMs = expiresAtMs + SHARED_MS;
    const forMs = untilMs - nowMs + MARGIN_MS;
    const results = await callAll(stores, (stub, group) => stub.expect({ ...of, group }, forMs));
    if (results.includes("too_many_topics")) return null;
    coveredUntilMs.set(topic, untilMs, nowMs);
  }
  try {
    return await write();
  } finally {
    deps.afterReply((later) => callAll(later, (stub) => stub.wake()));
  }
}
