/**
 * @module
 * Detects deadlocks, by checking whether a new wait would close a cycle of owners that wait for each other.
 *
 * An owner waits for the lock's holder and for all owners ahead of it in the queue. Handing a lock over therefore adds
 * no new dependency, and only a new wait can cause a deadlock. Such a wait is rejected.
 */
export interface Wait {
  readonly owner: string;
  readonly lock: string;
}

export interface WaitGraph<WaitType extends Wait> {
  /** Returns the owners that must finish before this wait can end. */
  readonly getBlockers: (wait: WaitType) => readonly string[];
  readonly getWaits: (owner: string) => readonly WaitType[];
}

/**
 * One owner in a cycle. It holds the lock that the previous owner waits for, or is ahead of that owner in the lock's
 * queue.
 */
export interface CycleLink {
  readonly owner: string;
  readonly holds: string;
  readonly waitsFor: string;
}

interface Path<WaitType extends Wait> {
  readonly wait: WaitType;
  readonly before: Path<WaitType> | null;
}

/** Returns the shortest cycle, starting with the owner of the new wait, or null if there is no cycle. */
export function findCycleClosedBy<WaitType extends Wait>(
  wait: WaitType,
  graph: WaitGraph<WaitType>,
): readonly CycleLink[] | null {
  const paths: Path<WaitType>[] = [{ wait, before: null }];
  const seen = new Set<string>();
  for (const path of paths) {
    for (const owner of graph.getBlockers(path.wait)) {
      if (owner === wait.owner) return toCycleLinks(path);
      if (seen.has(owner)) continue;
      seen.add(owner);
      for (const next of graph.getWaits(owner)) paths.push({ wait: next, before: path });
    }
  }
  return null;
}

function toCycleLinks(last: Path<Wait>): CycleLink[] {
  const waits: Wait[] = [];
  for (let path: Path<Wait> | null = last; path !== null; path = path.before)
    waits.unshift(path.wait);
  return waits.map(({ owner, lock }, index) => {
    const holds = (waits[index - 1] ?? last.wait).lock;
    return { owner, holds, waitsFor: lock };
  });
}
