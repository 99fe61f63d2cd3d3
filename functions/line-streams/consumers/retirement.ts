/**
 * @module
 * What the Durable Object of a renamed handler does last: it makes sure that its successors have copied its position,
 * and then retires its group. A retired group holds no message back and is not monitored. It stays for its dead letters.
 */
import { attemptRead } from "../../../shared/kernel/attempts.ts";
import type { Lineage } from "../../../shared/protocols/line-streams/push-consumers.ts";
import type { StreamsContext } from "../context.ts";
import { retireGroup } from "../groups.ts";
import { readTopicWithGroups } from "../topics.ts";
import type { ConsumedGroup, GroupObjects } from "./schedule-wakeup.ts";
import { findSuccessors } from "./succession.ts";

interface RetirementHost {
  readonly objects: GroupObjects;
  /** The topic's groups that have `alertOnDeadLetters`. */
  readonly alerting: readonly string[];
  createContext(): StreamsContext;
  /** Stores the successors of a group from before format 23, so that later renames pass on only their work. */
  setHeirs(heirs: readonly string[]): void;
}

/**
 * Retires the group if it can. `waiting` means that a successor is not ready, and will wake this object once it is.
 * `removed` means that there is no successor.
 */
export async function retire(
  { objects, alerting, createContext, setHeirs }: RetirementHost,
  of: ConsumedGroup,
  lineage: Lineage,
): Promise<"retired" | "waiting" | "removed"> {
  if (lineage.heirs.length === 0 && !lineage.isRetired) return "removed";
  const context = createContext();
  const stored = await attemptRead(context.attempts, (timeoutMs) =>
    readTopicWithGroups(context, of.topic, { timeoutMs }),
  );
  if (!stored?.groups.includes(of.group)) return "removed";
  if (!stored.retired.includes(of.group)) {
    const { lacksSiblings, heirs } = lineage;
    const others = await objects.describe(
      lacksSiblings ? [...new Set([...stored.groups, ...heirs])] : [],
    );
    const successors = findSuccessors(lineage, others, alerting);
    if (successors.length === 0 && !lineage.isRetired) {
      if (lacksSiblings) setHeirs(successors);
      return "removed";
    }
    const states = [...(await objects.describe(successors))];
    if (!states.every(([group, { declared }]) => declared.includes(group))) return "waiting";
    const isLive = (group: string) =>
      stored.groups.includes(group) && !stored.retired.includes(group);
    const unready = states.filter(([group, { lineage }]) => !lineage?.isActive || !isLive(group));
    // The backlog must not wait for the topic's next message. Each successor wakes this object once it has started.
    await objects.start(unready.map(([group]) => group));
    const isReady = unready.length === 0;
    if (!isReady || !(await retireGroup(createContext(), of, successors))) return "waiting";
    if (lacksSiblings) setHeirs(successors);
  }
  context.note(of.topic, { kind: "gone", group: of.group });
  return "retired";
}
