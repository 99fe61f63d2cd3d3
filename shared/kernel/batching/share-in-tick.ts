import { collectInTick } from "./tick.ts";

interface Caller<Result> {
  readonly key: string;
  readonly work: () => Promise<Result>;
  readonly priority: number;
  readonly resolve: (result: Promise<Result>) => void;
}

/**
 * Returns a function that deduplicates work within a tick: callers that pass the same key share one result. Only the
 * `work` of the first caller with the highest priority runs. Unlike a cached promise, this is safe at module level.
 */
export function shareInTick<Result>(): (
  key: string,
  work: () => Promise<Result>,
  priority?: number,
) => Promise<Result> {
  const collect = collectInTick<Caller<Result>>((callers) => {
    const resultsByKey = new Map<string, Promise<Result>>();
    for (const { key, work, resolve } of callers.toSorted((a, b) => b.priority - a.priority)) {
      resolve(resultsByKey.getOrInsertComputed(key, () => Promise.try(work)));
    }
  });
  return (key, work, priority = 0) =>
    new Promise((resolve) => collect({ key, work, priority, resolve }));
}
