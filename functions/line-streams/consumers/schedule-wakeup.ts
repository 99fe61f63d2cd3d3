/**
 * @module
 * How a send wakes the Durable Objects of push consumers.
 *
 * Invariant: before a write goes to Redis, each object has stored a time at which it will fetch messages, and Redis rejects the
 * write after that time. The wake-up after the write is therefore only an optimization: it may be lost, and the sender may die.
 *
 * A sender knows the groups from its own code, or else asks the Worker that owns the objects. Redis rejects a send that
 * has overlooked a group whose object has stored it (`produce.lua`).
 */
import { exportedNamespace } from "../../../shared/config/exported-objects.ts";
import { after } from "../../../shared/kernel/time.ts";
import type { ConsumersDescription } from "../../../shared/protocols/line-streams/push-consumers.ts";
import { type Deps, missingStore, type Stores } from "../../runtime/deps.ts";
import { callNamedObject, objectBinding } from "../../runtime/durable-object-call.ts";
import { NotConfigured } from "../../runtime/not-configured.ts";
import type { WriteEffects } from "../context.ts";
import { groupsToWake, type TopicName } from "./registry.ts";
import type { Descriptions } from "./succession.ts";

export interface ConsumedGroup extends TopicName {
  readonly group: string;
}

export type WakeupResult = "expected" | "too_many_topics";

export interface WakeOptions {
  /** Also ends the group's wait for a rate limit (`rate-limit-wait.ts`). */
  readonly skipsWait: boolean;
  /** How long it takes until the first of the new messages is due. Default: 0. */
  readonly dueInMs?: number | undefined;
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

interface MonitorStub extends ConsumerObject {
  describeConsumers(topic: TopicName): Promise<ConsumersDescription>;
}

/** A topic's push groups that the sender's code does not declare. */
interface OtherGroups {
  readonly running: readonly string[];
  /** Their handler or webhook is gone, so there is nothing to wake. */
  readonly removed: readonly string[];
}

const MONITOR_BINDING = objectBinding<MonitorStub>("STREAM_MONITOR");
const OTHER_GROUPS_CACHE = { entriesMax: 1_000, ttlMs: 60_000 };

/** How long this isolate reuses an announcement for further sends to the same topic. */
const ANNOUNCEMENT_REUSE_MS = 15_000;
/** Allowance for clock skew. */
const CLOCK_SKEW_MS = 5_000;
const ANNOUNCEMENT_CACHE = { entriesMax: 1_000, ttlMs: ANNOUNCEMENT_REUSE_MS };

/**
 * Announces a write to the topic's push consumers, if any, then runs it and wakes them. Returns null without writing if
 * the tenant has reached its topic limit.
 *
 * @param write gets the push groups that the sender has taken care of
 */
export async function withWakeup<Reply>(
  deps: Deps,
  stores: Stores,
  source: TopicName,
  write: (knownGroups: readonly string[]) => Promise<Reply>,
  { retriedGroup, dueInMs }: WriteEffects = {},
): Promise<Reply | null> {
  const declared = groupsToWake(deps.config, source);
  const topic = objectName(deps, source);
  let others = otherGroups(deps).get(topic, deps.clock());
  if (others === undefined && declared.length === 0 && isMonitorRemote(deps)) {
    const description = await callObject(deps, stores, topic, (stub) =>
      stub.describeConsumers(source),
    );
    others = { running: description.declared, removed: [] };
    otherGroups(deps).set(topic, others, deps.clock());
  }
  const groups = [...new Set([...declared, ...(others?.running ?? [])])];
  const knownGroups = [...groups, ...(others?.removed ?? [])];
  if (groups.length === 0) return await write(knownGroups);
  // Checked here, because an error thrown by the Durable Object would not reach the caller.
  if (deps.isolate.redis === null) throw missingStore(deps.config, "redis");
  const callAll = <Result>(
    from: Stores,
    call: (stub: ConsumerObject, group: string) => Promise<Result>,
  ) =>
    Promise.all(
      groups.map((group) =>
        callObject(deps, from, `${topic}/${group}`, (stub) => call(stub, group)),
      ),
    );
  const announcement = [topic, ...groups].join(" ");
  const coveredUntilMs = deps.caches.named<number>("line-streams.announced", ANNOUNCEMENT_CACHE);
  const { expiresAtMs } = stores.attempts.deadline;
  const nowMs = deps.clock();
  if ((coveredUntilMs.get(announcement, nowMs) ?? 0) < expiresAtMs) {
    const untilMs = expiresAtMs + ANNOUNCEMENT_REUSE_MS;
    const durationMs = untilMs - nowMs + CLOCK_SKEW_MS;
    const results = await callAll(stores, (stub, group) =>
      stub.expect({ ...source, group }, durationMs),
    );
    if (results.includes("too_many_topics")) return null;
    coveredUntilMs.set(announcement, untilMs, nowMs);
  }
  try {
    return await write(knownGroups);
  } finally {
    deps.afterReply((backgroundStores) =>
      callAll(backgroundStores, (stub, group) =>
        stub.wake({ skipsWait: group === retriedGroup, dueInMs }),
      ),
    );
  }
}

/** Whether the objects may belong to another Worker, whose consumers this one does not know. */
export function isMonitorRemote({ isolate }: Deps): boolean {
  return (
    exportedNamespace(MONITOR_BINDING.binding) === undefined &&
    isolate.objects(MONITOR_BINDING) !== null
  );
}

/**
 * Makes later writes take care of the push groups that Redis has listed, and lets those that were renamed retire.
 *
 * @throws NotConfigured if this Worker cannot reach the object of one
 */
export async function adoptPushGroups(
  deps: Deps,
  stores: Stores,
  source: TopicName,
  stored: readonly string[],
): Promise<void> {
  const { running, removed, renamed, unknown } = await classifyGroups(deps, stores, source, stored);
  if (unknown.length > 0) {
    throw new NotConfigured(
      `This Worker cannot wake the group ${source.topic}.${unknown[0]}. Bind STREAM_MONITOR to the Worker that runs it (docs/guides/several-workers.md), or delete the group if none does.`,
    );
  }
  otherGroups(deps).set(objectName(deps, source), { running, removed }, deps.clock());
  if (renamed.length > 0)
    deps.afterReply((later) => groupObjects(() => deps, source, later).wake(renamed));
}

/** Lets a group that a restore has brought back retire again, if its handler was renamed after the backup. */
export function wakeRestoredGroup(deps: Deps, of: ConsumedGroup): void {
  if (deps.isolate.objects(MONITOR_BINDING) === null) return;
  deps.afterReply(async (stores) => {
    const { renamed } = await classifyGroups(deps, stores, of, [of.group]);
    await groupObjects(() => deps, of, stores).wake(renamed);
  });
}

/** The objects of a topic's groups. */
export interface GroupObjects {
  describe(groups: readonly string[]): Promise<Descriptions>;
  /** Makes those that have a handler or webhook store their group, and fetch. */
  start(groups: readonly string[]): Promise<unknown>;
  wake(groups: readonly string[]): Promise<unknown>;
}

/** @param createDeps called for each round of calls, whose deadline it sets unless there are `stores` */
export function groupObjects(
  createDeps: () => Deps,
  { tenant, topic }: TopicName,
  stores?: Stores,
): GroupObjects {
  const source = { tenant, topic };
  const callEach = <Result>(
    groups: readonly string[],
    call: (stub: MonitorStub, group: string) => Promise<Result>,
  ) => {
    const deps = createDeps();
    return Promise.all(
      groups.map(async (group) => {
        const name = `${objectName(deps, source)}/${group}`;
        const result = await callObject(deps, stores ?? deps, name, (stub) => call(stub, group));
        return [group, result] as const;
      }),
    );
  };
  return {
    describe: async (groups) =>
      new Map(await callEach(groups, (stub) => stub.describeConsumers(source))),
    start: (groups) => callEach(groups, (stub, group) => stub.expect({ ...source, group }, 0)),
    wake: (groups) => callEach(groups, (stub) => stub.wake()),
  };
}

/** Asks the object of each group that this Worker's code does not declare. */
async function classifyGroups(
  deps: Deps,
  stores: Stores,
  { tenant, topic }: TopicName,
  groups: readonly string[],
) {
  const source = { tenant, topic };
  const declared = groupsToWake(deps.config, source);
  const undeclared = groups.filter((group) => !declared.includes(group));
  const descriptions = await groupObjects(() => deps, source, stores).describe(
    deps.isolate.objects(MONITOR_BINDING) === null ? [] : undeclared,
  );
  const running = undeclared.filter((group) => descriptions.get(group)?.declared.includes(group));
  const stopped = undeclared.filter((group) => !running.includes(group));
  return {
    running,
    removed: stopped.filter((group) => descriptions.get(group)?.hasConsumed),
    renamed: stopped.filter((group) => descriptions.get(group)?.lineage?.heirs.length),
    unknown: stopped.filter((group) => !descriptions.get(group)?.hasConsumed),
  };
}

function otherGroups({ caches }: Deps) {
  return caches.named<OtherGroups>("line-streams.other-groups", OTHER_GROUPS_CACHE);
}

function objectName({ config }: Deps, { tenant, topic }: TopicName): string {
  return `${config.instance}/${tenant}/${topic}`;
}

function callObject<Result>(
  { isolate }: Deps,
  { traffic, attempts: { deadline } }: Stores,
  name: string,
  call: (stub: MonitorStub) => Promise<Result>,
): Promise<Result> {
  const object = { of: MONITOR_BINDING, objects: isolate.objects, name };
  return callNamedObject({ traffic, deadline, after }, object, { outcome: "not_applied" }, call);
}
