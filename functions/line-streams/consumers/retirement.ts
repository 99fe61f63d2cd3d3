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
  createContext(): StreamsContext;
}

/**
 * Retires the group if it can. `waiting` means that a successor is not ready, and will wake this object once it is.
 * `removed` means that there is no successor.
 */
export async function retire(
  { objects, createContext }: RetirementHost,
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
    const others = await objects.describe(lineage.lacksSiblings ? stored.groups : []);
    const successors = findSuccessors(lineage, others);
    if (successors.length === 0 && !lineage.isRetired) return "removed";
    const states = [...(await objects.describe(successors))];
    if (!states.every(([group, { declared }]) => declared.includes(group))) return "waiting";
    const isLive = (group: string) =>
      stored.groups.includes(group) && !stored.retired.includes(group);
    const unready = states.filter(([group, { lineage }]) => !lineage?.isActive || !isLive(group));
    // The backlog must not wait for the topic's next message. Each successor wakes this object once it has started.
    await objects.start(unready.map(([group]) => group));
    const isReady = unready.length === 0;
    if (!isReady || !(await retireGroup(createContext(), of, successors))) return "waiting";
  }
  context.note(of.topic, { kind: "gone", group: of.group });
  return "retired";
}
