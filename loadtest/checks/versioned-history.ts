/**
 * @module
 * Checks the combined history of all virtual users, key by key, against the consistency level that the pattern
 * guarantees. Versions must be numbers that only increase; `register-history.ts` checks the other patterns.
 *
 * 1. `fresh` and `linearizable`: a read is stale if a higher version had been acknowledged before the read was sent. A
 *    write that is still in progress may or may not be visible.
 * 2. `linearizable`: once a read has ended, no later read returns a lower version, and every later write gets a higher
 *    version. Because versions only increase, rules 1 and 2 together are equivalent to linearizability.
 * 3. A version has one value: its writer and all its readers report the same token.
 * 4. If every write was acknowledged, every version that a read returns was produced by some write.
 *
 * Times are whole milliseconds on one clock, rounded down. Request A precedes request B only if A ended in an earlier
 * millisecond than B started. Rounding can therefore hide a violation, but never causes a false one.
 */
import type { ConsistencyLevel } from "../protocol/journey-meta.ts";
import {
  type Finding,
  type Observation,
  type ObservedInterval,
  VIOLATIONS_MAX,
} from "../protocol/k6-output.ts";

/** No read that starts after `endMs` may return a version below `version`. */
interface VersionFloor {
  readonly endMs: number;
  readonly version: number;
}

/**
 * The rule of one consistency level. `raisedBy` lists the kinds of request that raise the minimum version for later
 * reads, and `seen` completes the violation message.
 */
interface Guarantee {
  readonly name: string;
  readonly raisedBy: readonly Observation["kind"][];
  readonly seen: string;
}

const GUARANTEES: Readonly<Record<ConsistencyLevel, Guarantee>> = {
  linearizable: {
    name: "no request saw or wrote an older version than one that was read or acknowledged before it started",
    raisedBy: ["write", "read"],
    seen: "had been read or acknowledged",
  },
  fresh: {
    name: "no read returned an older version than the last one acknowledged before it started",
    raisedBy: ["write"],
    seen: "had been acknowledged",
  },
  session: { name: "every read returned a value that was written", raisedBy: [], seen: "" },
  eventual: { name: "every read returned a value that was written", raisedBy: [], seen: "" },
};

/**
 * Returns `null` if there was nothing to check.
 *
 * @param areWritesComplete whether every write of the load succeeded or is in `attempted`
 * @param attempted writes with an unknown outcome, each of which may have produced one version of its key
 */
export function checkHistory(
  operations: readonly ObservedInterval[],
  level: ConsistencyLevel,
  areWritesComplete: boolean,
  attempted: readonly ObservedInterval[] = [],
): Finding | null {
  const { name, raisedBy, seen } = GUARANTEES[level];
  const minimums = computeMinimums(operations, raisedBy);
  const tokens = new Map<string, number>();
  const violations: string[] = [];
  let checked = 0;
  const writes = writtenVersions(operations, attempted);
  for (const { startMs, history } of operations) {
    for (const { kind, key, version, token } of history) {
      const value = `${key} ${version}`;
      const firstToken = tokens.get(value) ?? token;
      tokens.set(value, firstToken);
      if (firstToken !== token)
        violations.push(`key ${key}: version ${version} has two different values`);
      const minimum = minimumAt(minimums.get(key) ?? [], startMs);
      if (kind === "write") {
        if (level !== "linearizable") continue;
        checked += 1;
        if (version > minimum) continue;
        violations.push(
          `key ${key}: a write got version ${version} after version ${minimum} ${seen}`,
        );
        continue;
      }
      checked += 1;
      if (version < minimum) {
        violations.push(
          `key ${key}: a read returned version ${version} after version ${minimum} ${seen}`,
        );
      }
      if (areWritesComplete && !writes.has(value)) {
        violations.push(`key ${key}: a read returned version ${version}, which no write produced`);
      }
    }
  }
  if (checked === 0 && violations.length === 0) return null;
  return { name, checked, violations: violations.slice(0, VIOLATIONS_MAX) };
}

function writtenVersions(
  operations: readonly ObservedInterval[],
  attempted: readonly ObservedInterval[],
): Set<string> {
  const written = new Set<string>();
  for (const { history } of operations) {
    for (const { kind, key, version } of history) {
      if (kind === "write") written.add(`${key} ${version}`);
    }
  }
  const unclaimed = attempted.flatMap(({ startMs, history }) =>
    history.map((write) => ({ ...write, startMs })),
  );
  for (const { endMs, history } of operations.toSorted((a, b) => a.endMs - b.endMs)) {
    for (const { key, version, token } of history) {
      if (written.has(`${key} ${version}`)) continue;
      const at = unclaimed.findIndex(
        (write) => write.key === key && write.token === token && write.startMs <= endMs,
      );
      if (at === -1) continue;
      unclaimed.splice(at, 1);
      written.add(`${key} ${version}`);
    }
  }
  return written;
}

/** Returns, for each key, how the lowest version that reads may return rises over time. */
function computeMinimums(
  operations: readonly ObservedInterval[],
  raisedBy: readonly Observation["kind"][],
): Map<string, VersionFloor[]> {
  const byKey = new Map<string, VersionFloor[]>();
  for (const { endMs, history } of operations) {
    for (const { kind, key, version } of history) {
      if (raisedBy.includes(kind)) byKey.getOrInsert(key, []).push({ endMs, version });
    }
  }
  for (const [key, list] of byKey) {
    let highest = Number.NEGATIVE_INFINITY;
    const minimums = list
      .toSorted((a, b) => a.endMs - b.endMs)
      .map(({ endMs, version }) => {
        highest = Math.max(highest, version);
        return { endMs, version: highest };
      });
    byKey.set(key, minimums);
  }
  return byKey;
}

/** The highest version among the requests that ended strictly before `startMs`. */
function minimumAt(minimums: readonly VersionFloor[], startMs: number): number {
  let low = 0;
  let high = minimums.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((minimums[middle]?.endMs ?? startMs) < startMs) low = middle + 1;
    else high = middle;
  }
  return minimums[low - 1]?.version ?? Number.NEGATIVE_INFINITY;
}
