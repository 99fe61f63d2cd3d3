/**
 * @module
 * Tracks which groups with `alertOnDeadLetters` have dead letters. Signals can arrive late or out of order, so they only
 * make a probe due, and Redis has the last word. An idle group without dead letters is never probed.
 */
import type {
  HealthSignal,
  HealthSnapshot,
  WatchedGroup,
} from "../../shared/protocols/metrics/health-signals.ts";

/** Beyond this, the least recently active group is evicted, preferably one without dead letters. */
const GROUPS_MAX = 500;
/** Maximum number of groups that one health check probes. */
const PROBES_MAX = 50;
/** A group with dead letters is probed this often, so that a lost signal cannot leave the alert firing. */
const RECHECK_MS = 5 * 60_000;

/** Keyed by `<tenant>/<topic>/<group>`. `probeAtMs` is null while no probe is needed. */
export type WatchedGroups = Map<string, WatchedGroup & { readonly probeAtMs: number | null }>;

export function noteActivity(groups: WatchedGroups, signal: HealthSignal, nowMs: number): void {
  if (signal.kind === "gone") {
    for (const [name, { of, group }] of groups) {
      if (of === signal.of && (signal.group ?? group) === group) groups.delete(name);
    }
  }
  if (signal.kind !== "read" && signal.kind !== "settled" && signal.kind !== "dead_letters") return;
  const { of, group } = signal;
  const name = `${of}/${group}`;
  const option = signal.kind === "read" ? signal.alertOnDeadLetters : undefined;
  const { hasDeadLetters = false, version = 0, probeAtMs } = groups.get(name) ?? {};
  const wasWatched = groups.delete(name);
  if (!(option ?? wasWatched)) return;
  if (groups.size >= GROUPS_MAX) {
    const names = [...groups.keys()];
    groups.delete(names.find((other) => !groups.get(other)?.hasDeadLetters) ?? names[0] ?? "");
  }
  const dueAtMs = Math.min(probeAtMs ?? nowMs, nowMs);
  groups.set(name, { of, group, hasDeadLetters, version: version + 1, probeAtMs: dueAtMs });
}

/** A probe stays due until its result is recorded. */
export function listWatched(
  groups: WatchedGroups,
  nowMs: number,
): NonNullable<HealthSnapshot["deadLetters"]> {
  const all = [...groups.values()];
  const due = all
    .filter(({ probeAtMs }) => probeAtMs !== null && probeAtMs <= nowMs)
    .sort((a, b) => Number(a.probeAtMs) - Number(b.probeAtMs))
    .slice(0, PROBES_MAX);
  return { due, known: all.filter((group) => group.hasDeadLetters && !due.includes(group)) };
}

export function recordProbe(groups: WatchedGroups, probed: WatchedGroup, nowMs: number): void {
  const { of, group, hasDeadLetters, version } = probed;
  const name = `${of}/${group}`;
  const current = groups.get(name);
  if (current === undefined) return;
  const recheckAtMs = hasDeadLetters ? nowMs + RECHECK_MS : null;
  const probeAtMs = version === current.version ? recheckAtMs : nowMs;
  groups.set(name, { ...current, hasDeadLetters, probeAtMs });
}
