/**
 * @module
 * How a send wakes the Durable Objects of push consumers.
 *
 * Invariant: before a write goes to Redis, each object has stored a time at which it will fetch messages, and Redis rejects the
 * write after that time. The wake-up after the write is therefore only an optimization: it may be lost, and the sender may die.
 */
import { after } from "../../../shared/kernel/time.ts";
import { type Deps, missingStore, type Stores } from "../../runtime/deps.ts";
import { askObject, objectBinding } from "../../runtime/durable-object-call.ts";
import { groupsToWake, type TopicName } from "./registry.ts";

export interface ConsumedGroup extends TopicName {
  readonly group: string;
}

export type WakeupResult = "expected" | "too_many_topics";

/** The object of one group. */
export interface ConsumerObject {
  /** Messages may be appended for `forMs` from now. With `expected` the group exists, and a look after that time is certain. */
  expect(of: ConsumedGroup, forMs: number): Promise<WakeupResult>;
  /** Messages may have been appended. */
  wake(): Promise<void>;
}

const OBJECTS = objectBinding<ConsumerObject>("STREAM_MONITOR");

/** An announcement also covers the sends of this isolate that begin within so long. */
const SHARED_MS = 15_000;
/** For clocks that differ. */
const MARGIN_MS = 5_000;
const ANNOUNCED = { entriesMax: 1_000, ttlMs: SHARED_MS };

/** Runs the write. For a topic without consumers it does nothing else. Null, and no write, if the tenant has no place for the topic. */
export async function withWakeup<Reply>(
  deps: Deps,
  stores: Stores,
  of: TopicName,
  write: () => Promise<Reply>,
): Promise<Reply | null> {
  const groups = groupsToWake(deps.config, of);
  if (groups.length === 0) return await write();
  // Said here, because what an object throws does not reach the caller.
  if (deps.isolate.redis === null) throw missingStore(deps.config, "redis");
  const topic = `${deps.config.instance}/${of.tenant}/${of.topic}`;
  const tellAll = <Result>(
    { traffic, attempts: { deadline } }: Stores,
    call: (stub: ConsumerObject, group: string) => Promise<Result>,
  ) =>
    Promise.all(
      groups.map((group) =>
        askObject(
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
    const told = await tellAll(stores, (stub, group) => stub.expect({ ...of, group }, forMs));
    if (told.includes("too_many_topics")) return null;
    coveredUntilMs.set(topic, untilMs, nowMs);
  }
  try {
    return await write();
  } finally {
    deps.afterReply((later) => tellAll(later, (stub) => stub.wake()));
  }
}
