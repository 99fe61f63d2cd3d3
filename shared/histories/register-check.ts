/**
 * @module
 * Checks whether a history of reads and writes is linearizable: is there one order of the calls on each key that
 * explains every response, and in which no call comes before one that had already ended when it began?
 *
 * It needs histories in which no two writes of a key have the same value. Then the result is always definite (never
 * `undecided`) and takes n log n steps, for any number of concurrent clients.
 *
 * Method: a key holds a value from its write to the next write, so all calls that wrote or read one value are neighbours
 * in the order. Such a group is called a *cluster*. Cluster X must come before Y if a call of X ended before a call of Y
 * began, that is, if X's first end is before Y's last start. The history is linearizable if and only if
 *
 * 1. each value that was read has a write, and that write began before the read ended, and
 * 2. there are no two clusters of which each must come before the other.
 *
 * A longer cycle of clusters always contains such a pair. (Gibbons and Korach, "Testing shared memories", 1997; the
 * zones of Golab, Li and Shah, "Analyzing consistency properties for fun and profit", 2011.)
 */
import { assert } from "../kernel/assert.ts";
import type { Operation } from "./history.ts";
import { shrink } from "./shrink.ts";

/** Two writes of one key never have the same value. */
export type RegisterCall =
  { readonly kind: "write"; readonly value: string } | { readonly kind: "read" };

/** The value that a read found, or `null` if the key was absent. The result of a write is ignored. */
export type RegisterResult = string | null;

export type RegisterOperation = Operation<RegisterCall, RegisterResult>;

export type RegisterCheckResult =
  | { readonly kind: "linearizable" }
  | {
      readonly kind: "violation";
      readonly key: string;
      /** The fewest calls that still contradict each other, in the order in which they began. */
      readonly operations: readonly RegisterOperation[];
      readonly reason: string;
    };

/** Throws if two writes of one key have the same value. */
export function checkRegister(operations: readonly RegisterOperation[]): RegisterCheckResult {
  for (const [key, keyOperations] of Map.groupBy(operations, (operation) => operation.key)) {
    const conflict = findConflict(keyOperations);
    if (conflict === null) continue;
    const needed = new Set(conflictEvidence(conflict));
    const conflictOperations = keyOperations.filter((operation) => needed.has(operation));
    const minimalViolation = shrink(
      conflictOperations,
      traceOf,
      (subset) => findConflict(subset) !== null,
    );
    return {
      kind: "violation",
      key,
      operations: minimalViolation.toSorted((a, b) => a.startedAt - b.startedAt),
      reason: explain(findConflict(minimalViolation) ?? conflict),
    };
  }
  return { kind: "linearizable" };
}

const traceOf = ({ call, ended }: RegisterOperation) => ({
  shows: call.kind === "read" && ended !== null && ended.answer !== null ? [ended.answer] : [],
  leaves: call.kind === "write" ? [call.value] : [],
});

/** All calls that wrote or read one value. */
interface Cluster {
  /** `null`: the state before the first write. */
  readonly value: RegisterResult;
  write: RegisterOperation | null;
  firstEnd: number;
  endedFirst: RegisterOperation | null;
  lastStart: number;
  startedLast: RegisterOperation | null;
}

type Conflict =
  | { readonly kind: "never written"; readonly read: RegisterOperation }
  | {
      readonly kind: "read too early";
      readonly read: RegisterOperation;
      readonly write: RegisterOperation;
    }
  | { readonly kind: "each before the other"; readonly clusters: readonly [Cluster, Cluster] };

function findConflict(operations: readonly RegisterOperation[]): Conflict | null {
  const clusters = buildClusters(operations);
  for (const { value, write, endedFirst } of clusters) {
    if (value === null || endedFirst === null) continue;
    if (write === null) return { kind: "never written", read: endedFirst };
    if (endedFirst.ended !== null && endedFirst.ended.at < write.startedAt) {
      return { kind: "read too early", read: endedFirst, write };
    }
  }
  // A write that got no response and was never read may not have happened.
  const known = clusters.filter(({ firstEnd }) => firstEnd < Number.POSITIVE_INFINITY);
  // The earlier clusters do not conflict with each other, so only the one with the latest start can conflict with the
  // current one.
  let latestStartingCluster: Cluster | null = null;
  for (const cluster of known.toSorted((a, b) => a.firstEnd - b.firstEnd)) {
    if (
      latestStartingCluster !== null &&
      mustPrecede(cluster, latestStartingCluster) &&
      mustPrecede(latestStartingCluster, cluster)
    ) {
      return { kind: "each before the other", clusters: [latestStartingCluster, cluster] };
    }
    if (latestStartingCluster === null || cluster.lastStart > latestStartingCluster.lastStart)
      latestStartingCluster = cluster;
  }
  return null;
}

const mustPrecede = (one: Cluster, other: Cluster) => one.firstEnd < other.lastStart;

function buildClusters(operations: readonly RegisterOperation[]): readonly Cluster[] {
  const clusters = new Map<RegisterResult, Cluster>();
  const getCluster = (value: RegisterResult): Cluster => {
    const known = clusters.get(value);
    if (known !== undefined) return known;
    const isInitial = value === null;
    const cluster: Cluster = {
      value,
      write: null,
      firstEnd: isInitial ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY,
      endedFirst: null,
      lastStart: Number.NEGATIVE_INFINITY,
      startedLast: null,
    };
    clusters.set(value, cluster);
    return cluster;
  };
  for (const operation of operations) {
    const { call, startedAt, ended } = operation;
    // A read without a response carries no information.
    if (call.kind === "read" && ended === null) continue;
    const cluster = getCluster(call.kind === "write" ? call.value : (ended?.answer ?? null));
    if (call.kind === "write") {
      assert(
        cluster.write === null,
        `key ${operation.key}: two writes have the value ${call.value}, so reads of it are ambiguous. Write a unique value each time`,
      );
      cluster.write = operation;
    }
    if (ended !== null && ended.at < cluster.firstEnd) {
      cluster.firstEnd = ended.at;
      cluster.endedFirst = operation;
    }
    if (startedAt > cluster.lastStart) {
      cluster.lastStart = startedAt;
      cluster.startedLast = operation;
    }
  }
  return [...clusters.values()];
}

/** Returns the calls that demonstrate the conflict. */
function conflictEvidence(conflict: Conflict): readonly (RegisterOperation | null)[] {
  switch (conflict.kind) {
    case "never written":
      return [conflict.read];
    case "read too early":
      return [conflict.read, conflict.write];
    case "each before the other":
      return conflict.clusters.flatMap(({ write, endedFirst, startedLast }) => [
        write,
        endedFirst,
        startedLast,
      ]);
  }
}

function explain(conflict: Conflict): string {
  switch (conflict.kind) {
    case "never written":
      return `${describe(conflict.read)}: nobody has written this value`;
    case "read too early":
      return `${describe(conflict.read)} ended before ${describe(conflict.write)} began`;
    case "each before the other": {
      const [one, other] = conflict.clusters;
      if (one.value === null) {
        return `${one.startedLast?.client} found nothing, although ${describe(other.endedFirst)} had ended before that read began`;
      }
      const reverseOrder = `${describe(other.endedFirst)} ended before ${describe(one.startedLast)} began`;
      const forwardOrder = `${describe(one.endedFirst)} ended before ${describe(other.startedLast)} began`;
      return `"${one.value}" came back after "${other.value}" had replaced it: ${forwardOrder}, and ${reverseOrder}`;
    }
  }
}

function describe(operation: RegisterOperation | null): string {
  if (operation === null) return "the empty state at the beginning";
  const { client, call, ended } = operation;
  if (call.kind === "write") return `${client}'s write of "${call.value}"`;
  const found = ended?.answer ?? null;
  return found === null ? `${client}'s read that found nothing` : `${client}'s read of "${found}"`;
}
