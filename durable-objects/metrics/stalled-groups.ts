/**
 * @module
 * Detects stalled consumer groups without querying Redis. A group is stalled if a message was produced after its last
 * poll, and its consumers have been inactive since. A group is tracked from its first poll, so a group that never had a
 * consumer cannot stall.
 *
 * A group that becomes inactive after a fetch that may have left messages behind is possibly stalled. One stats request
 * then determines whether it is.
 */
import type {
  HealthSignal,
  ResourceName,
  StoppedGroup,
} from "../../shared/protocols/metrics/health-signals.ts";

/** Maximum number of groups to track. Beyond this, the groups that polled least recently are evicted. */
const GROUPS_MAX = 500;
/** Minimum inactivity before a group counts as stalled. It is long enough to restart a consumer. */
const INACTIVITY_MS_MIN = 60_000;

interface TrackedGroup extends StoppedGroup {
  readonly readAtMs: number;
  readonly sentAtMs: number;
  readonly silentMs: number;
  /**
   * When the inactivity began, by the hub's clock: the group's last activity or, if later, the arrival of its first
   * unread message.
   */
  readonly sinceMs: number;
  /**
   * `likely` if the last poll may have left messages behind, and `asked` once a stats request has been assigned for the
   * group.
   */
  readonly backlog?: "likely" | "asked" | undefined;
}

/** Keyed by `<tenant>/<topic>/<group>`. */
export type TrackedGroups = Map<string, TrackedGroup>;

export function applySignal(groups: TrackedGroups, signal: HealthSignal, nowMs: number): void {
  if (signal.kind === "store" || signal.kind === "dead_letters") return;
  if (signal.kind === "read") {
    const { of, group, atMs, silentMs } = signal;
    const name = `${of}/${group}`;
    const existing = groups.get(name);
    const [readAtMs, sentAtMs] = [Math.max(atMs, existing?.readAtMs ?? 0), existing?.sentAtMs ?? 0];
    const backlog = signal.hasMore ? "likely" : undefined;
    groups.delete(name);
    groups.set(name, { of, group, readAtMs, sentAtMs, silentMs, sinceMs: nowMs, backlog });
    const [oldest = ""] = groups.keys();
    if (groups.size > GROUPS_MAX) groups.delete(oldest);
    return;
  }
  for (const [name, existing] of groups) {
    if (existing.of !== signal.of || (signal.group ?? existing.group) !== existing.group) continue;
    if (signal.kind === "gone") groups.delete(name);
    else if (signal.kind === "settled") {
      const silentMs = Math.max(signal.silentMs, existing.silentMs);
      groups.set(name, { ...existing, silentMs, sinceMs: nowMs });
    } else if (signal.kind === "received") {
      const readAtMs = Math.max(signal.atMs, existing.readAtMs);
      groups.set(name, { ...existing, readAtMs, backlog: undefined });
    } else if (signal.atMs > existing.sentAtMs) {
      const sinceMs =
        hasUnread(existing) || existing.backlog === "asked" ? existing.sinceMs : nowMs;
      groups.set(name, { ...existing, sentAtMs: signal.atMs, sinceMs });
    }
  }
}

export function listStalled(groups: TrackedGroups, nowMs: number): StoppedGroup[] {
  return [...groups.values()]
    .filter((tracked) => hasUnread(tracked) && isInactive(tracked, nowMs))
    .map(({ of, group }) => ({ of, group }));
}

/**
 * Returns the topics of up to `max` possibly stalled groups. Each group is returned only once per period of inactivity.
 */
export function takePossiblyStalledTopics(
  groups: TrackedGroups,
  max: number,
  nowMs: number,
): ResourceName[] {
  const suspects = [...groups]
    .filter(
      ([, tracked]) =>
        tracked.backlog === "likely" && !hasUnread(tracked) && isInactive(tracked, nowMs),
    )
    .slice(0, max);
  for (const [name, tracked] of suspects) groups.set(name, { ...tracked, backlog: "asked" });
  return [...new Set(suspects.map(([, { of }]) => of))];
}

function isInactive({ sinceMs, silentMs }: TrackedGroup, nowMs: number): boolean {
  return nowMs - sinceMs >= Math.max(INACTIVITY_MS_MIN, silentMs);
}

function hasUnread({ sentAtMs, readAtMs }: TrackedGroup): boolean {
  return sentAtMs > readAtMs;
}
