/** @module Runs the steps of a transfer side by side. */

/** How many stores are exported or restored at a time. */
export const STORE_CONCURRENCY = 8;
/** How many boards are exported or imported at a time. */
export const BOARD_CONCURRENCY = 16;

/**
 * Calls `work` for each item, at most `limit` at a time. After a failure it starts no more, and throws once the running
 * calls have ended, so that nothing is written after a command has reported its result.
 */
export async function forEachConcurrently<Item>(
  items: Iterable<Item>,
  limit: number,
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const queue = [...items].values();
  const errors: unknown[] = [];
  const drain = async () => {
    for (const item of queue) {
      if (errors.length > 0) return;
      await work(item).catch((error: unknown) => errors.push(error));
    }
  };
  await Promise.all(Array.from({ length: limit }, drain));
  if (errors.length > 0) throw errors[0];
}

/** Returns a function that gives each file its own `onProgress`, and reports the total of all files. */
export function sumProgress(onTotal: (records: number) => void) {
  const counts = new Map<string, number>();
  let total = 0;
  return (file: string) => (records: number) => {
    total += records - (counts.get(file) ?? 0);
    counts.set(file, records);
    onTotal(total);
  };
}
