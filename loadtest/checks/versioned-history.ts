/**
 * @module
 * Checks the whole history of a load, for all virtual users together and key by key, by the consistency that the pattern
 * guarantees. It needs versions that are numbers and only grow (`register-history.ts` checks the others).
 *
 * 1. `fresh` and `linearizable`: a read is stale if a higher version had been acknowledged before the read was sent. A write
 *    that is still in progress may be visible or not.
 * 2. `linearizable`: a read that begins after another read has ended does not show a lower version, and a write that begins
 *    then gets a higher one. As versions only grow, rules 1 and 2 together are equivalent to linearizability.
 * 3. A version has one value: its writer and all its readers report the same token.
 * 4. If every write was acknowledged, no read shows a version that no write produced.
 *
 * Times are whole milliseconds of one clock, rounded down. Only if the end of one request is in an earlier millisecond than
 * the start of another does it count as earlier. So rounding may hide a violation, but never invents one.
 */
import type { ConsistencyLevel } from "../protocol/journey-meta.ts";
import {
  type Finding,
  type Observation,
  type Observed,
  VIOLATIONS_MAX,
} from "../protocol/k6-output.ts";

/** After `endMs` no read may show a version below `version`. */
interface Minimum {
  readonly endMs: number;
  readonly version: number;
}

/** `raisedBy`: the requests after which no read may show a lower version. */
interface Promised {
  readonly name: string;
  readonly raisedBy: readonly Observation["kind"][];
  readonly seen: string;
}

const PROMISED: Readonly<Record<ConsistencyLevel, Promised>> = {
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

/** `areWritesComplete`: no write of the load failed. Returns `null` if there was nothing to judge. */
export function checkHistory(
  operations: readonly Observed[],
  level: ConsistencyLevel,
  areWritesComplete: boolean,
): Finding | null {
  const { name, raisedBy, seen } = PROMISED[level];
  const minimums = minimumsOf(operations, raisedBy);
  const tokens = new Map<string, number>();
  const violations: string[] = [];
  let checked = 0;
  const writes = writtenVersions(operations);
  for (const { startMs, history } of operations) {
    for (const { kind, key, version, token } of history) {
      const value = `${key} ${version}`;
      const known = tokens.get(value) ?? token;
      tokens.set(value, known);
      if (known !== token)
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

function writtenVersions(operations: readonly Observed[]): Set<string> {
  const written = new Set<string>();
  for (const { history } of operations) {
    for (const { kind, key, version } of history) {
      if (kind === "write") written.add(`${key} ${version}`);
    }
  }
  return written;
}

/** For each key: the lowest version that later reads may show, in order of time. */
function minimumsOf(
  operations: readonly Observed[],
  raisedBy: readonly Observation["kind"][],
): Map<string, Minimum[]> {
  const byKey = new Map<string, Minimum[]>();
  for (const { endMs, history } of operations) {
    for (const { kind, key, version } of history) {
      if (!raisedBy.includes(kind)) continue;
      const list = byKey.get(key) ?? [];
      list.push({ endMs, version });
      byKey.set(key, list);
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
function minimumAt(minimums: readonly Minimum[], startMs: number): number {
  let low = 0;
  let high = minimums.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((minimums[middle]?.endMs ?? startMs) < startMs) low = middle + 1;
    else high = middle;
  }
  return minimums[low - 1]?.version ?? Number.NEGATIVE_INFINITY;
}
