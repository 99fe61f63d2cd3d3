/**
 * @module
 * Decides which groups continue each other's work after a rename, from what their Durable Objects report
 * (`durable-objects/line-streams/lineage.ts`).
 *
 * A successor copies its predecessors' position. A predecessor goes on as long as its object runs the old code, and is
 * retired only afterwards (`retirement.ts`), so the two never compete for one position.
 */
import type {
  ConsumersDescription,
  Lineage,
} from "../../../shared/protocols/line-streams/push-consumers.ts";

/** What the objects of a topic's groups report, by group. */
export type Descriptions = ReadonlyMap<string, ConsumersDescription>;

/** The objects that one send calls record times that differ by less than this. */
const SAME_SEND_MS = 10_000;

/** Returns the groups whose work `successor` continues, when it appears in code that has the groups `declared`. */
export function findPredecessors(
  successor: string,
  { declared, alerting }: { declared: readonly string[]; alerting: readonly string[] },
  candidates: Descriptions,
): string[] {
  const predecessors = [...candidates].filter(([group, { declared: itsCode, lineage }]) => {
    if (declared.includes(group)) return false;
    // In a gradual deployment, its object still runs the other version.
    if (itsCode.includes(group)) return !itsCode.includes(successor);
    return (
      lineage !== undefined && findSuccessors(lineage, candidates, alerting).includes(successor)
    );
  });
  // A group that a restore has brought back is behind the one that has replaced it.
  const current = predecessors.filter(([, { lineage }]) => !lineage?.isRetired);
  return (current.length > 0 ? current : predecessors).map(([group]) => group);
}

/**
 * Returns the successors of a group that has left the code.
 *
 * An object from before format 23 does not know which groups were declared beside it. But each send was announced to
 * all of those, so their objects are from before format 23 too. If one got a later announcement, the group had already
 * been removed before the upgrade. Where that is in doubt, it counts as renamed, so that no message is skipped.
 *
 * @param others includes the heirs
 * @param alerting the groups with `alertOnDeadLetters`, whose objects record a dead letter like an announcement
 */
export function findSuccessors(
  lineage: Lineage,
  others: Descriptions,
  alerting: readonly string[],
): readonly string[] {
  const { heirs, lacksSiblings, upgrade } = lineage;
  if (!lacksSiblings || upgrade === undefined) return heirs;
  // If the rename has reached a sender before the objects, the later announcements may be those of the new code.
  const wasSenderFirst = heirs.some((heir) => {
    const { lineage, hasConsumed, declared = [] } = others.get(heir) ?? {};
    return lineage ? lineage.wasOnlyAnnounced : hasConsumed && !declared.includes(heir);
  });
  const siblings: string[] = [];
  for (const [group, description] of others) {
    const other = description.lineage?.upgrade;
    if (other === undefined || description.lineage?.wasOnlyAnnounced) continue;
    const laterByMs = other.announcedUntilMs - upgrade.announcedUntilMs;
    // An object that was upgraded later may have got the announcements of the new code.
    const predatesUpgrade =
      Math.min(other.atMs - SAME_SEND_MS, other.announcedUntilMs) <= upgrade.atMs;
    const isConclusive = predatesUpgrade && !wasSenderFirst && !alerting.includes(group);
    if (laterByMs > SAME_SEND_MS && isConclusive) return [];
    siblings.push(group);
  }
  return heirs.filter((heir) => !siblings.includes(heir));
}

/** Whether the group's own backlog is nobody else's, so that it must not skip that when it returns to the code. */
export function ownsBacklog({ group, heirs, isRetired, lacksSiblings }: Lineage): boolean {
  return !isRetired && (lacksSiblings === true || heirs.every((heir) => heir === group));
}
