/**
 * @module
 * Tracks which groups with `alertOnDeadLetters` have dead letters. Signals can arrive late or out of order, so they only
 * make a probe due, and Redis has the last word. An idle group without dead letters is never probed.
 *
 * Any activity makes a probe due, so with many groups they queue up. Those that probably change the alert go first.
 */
import {
  type HealthSignal,
  type HealthSnapshot,
  WATCHED_MAX,
  type WatchedGroup,
} from "../../shared/protocols/metrics/health-signals.ts";
import type { TenantMap } from "../../shared/protocols/metrics/tenant-map.ts";

/** Maximum number of groups that one health check probes. */
const PROBES_MAX = 50;
/** A group with dead letters is probed this often, so that a lost signal cannot leave the alert firing. */
const RECHECK_MS = 5 * 60_000;
/** The `probeAtMs` of a group that is not in the alert yet, but has reported a new dead letter. */
const URGENT = { certain: 0, possible: 1 } as const;

/** Keyed by `<tenant>/<topic>/<group>`. `probeAtMs` is null while no probe is needed. */
export type WatchedGroups = TenantMap<WatchedGroup & { readonly probeAtMs: number | null }>;

/** Returns false if there is no room to watch the group. */
export function noteActivity(groups: WatchedGroups, signal: HealthSignal, nowMs: number): boolean {
  if (signal.kind === "gone") {
    for (const [name, { of, group }] of groups) {
      if (of === signal.of && (signal.group ?? group) === group) groups.delete(name);
    }
  }
  if (signal.kind !== "read" && signal.kind !== "settled" && signal.kind !== "dead_letters")
    return true;
  const { of, group } = signal;
  const name = `${of}/${group}`;
  const option = signal.kind === "read" ? signal.alertOnDeadLetters : undefined;
  const { hasDeadLetters = false, version = 0, probeAtMs } = groups.get(name) ?? {};
  if (option === false) groups.delete(name);
  if (!(option ?? groups.has(name))) return true;
  const newLetter = signal.kind === "dead_letters" && !hasDeadLetters && signal.newLetter;
  const dueAtMs = Math.min(probeAtMs ?? nowMs, newLetter ? URGENT[newLetter] : nowMs);
  const watched = { of, group, hasDeadLetters, version: version + 1, probeAtMs: dueAtMs };
  return groups.admit(name, watched, WATCHED_MAX);
}

/** A probe stays due until its result is recorded. */
export function listWatched(
  groups: WatchedGroups,
  nowMs: number,
): Required<Pick<HealthSnapshot, "deadLetters" | "isBehind">> {
  const all = [...groups.values()];
  const allDue = all
    .filter(({ probeAtMs }) => probeAtMs !== null && probeAtMs <= nowMs)
    .sort((a, b) => Number(a.probeAtMs) - Number(b.probeAtMs));
  const urgent = allDue.filter(({ probeAtMs }) => probeAtMs === URGENT.certain);
  // These may end an alert. They leave room for the others, whose signal may be lost.
  const alerting = allDue.filter((group) => group.hasDeadLetters).slice(0, PROBES_MAX / 2);
  const due = [...new Set([...urgent, ...alerting, ...allDue])].slice(0, PROBES_MAX);
  const known = all.filter((group) => group.hasDeadLetters && !due.includes(group));
  return { deadLetters: { due, known }, isBehind: allDue.length > due.length };
}

export function recordProbe(groups: WatchedGroups, probed: WatchedGroup, nowMs: number): void {
  const { of, group, hasDeadLetters, version } = probed;
  const name = `${of}/${group}`;
  const current = groups.get(name);
  if (current === undefined) return;
  const recheckAtMs = hasDeadLetters ? nowMs + RECHECK_MS : null;
  // A signal that arrived during the probe may have reported a dead letter that the probe was too early for.
  const requestedAtMs = current.hasDeadLetters ? URGENT.possible : (current.probeAtMs ?? nowMs);
  const repeatAtMs = !hasDeadLetters && requestedAtMs <= URGENT.possible ? requestedAtMs : nowMs;
  const probeAtMs = version === current.version ? recheckAtMs : repeatAtMs;
  groups.set(name, { ...current, hasDeadLetters, probeAtMs });
}
