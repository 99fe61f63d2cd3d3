/** @module The limits and the progress of a transfer whose steps run side by side. */

/** How many stores are exported or restored at a time. */
export const STORE_CONCURRENCY = 8;
/** How many tenants are exported or restored at a time. */
export const TENANT_CONCURRENCY = 8;
/** How many boards are exported or imported at a time, across all tenants. */
export const BOARD_CONCURRENCY = 16;

/** Above this many records, one file of a Redis or Postgres pattern is load enough for its database. */
const SMALL_FILE_RECORDS_MAX = 1_000;

/** How many of one pattern's files are restored at a time. */
export function restoreConcurrency(
  files: readonly { readonly pattern: string; readonly records: number }[],
): number {
  if (files[0]?.pattern === "bloom-sstable") return STORE_CONCURRENCY;
  const large = files.filter(({ records }) => records > SMALL_FILE_RECORDS_MAX);
  return large.length > 1 ? 1 : TENANT_CONCURRENCY;
}

/** Runs `work` once a slot is free. */
export type InSlot = <Result>(work: () => Promise<Result>) => Promise<Result>;

/** Creates a limit that several pools share. Once `signal` aborts, work that has not started throws its reason. */
export function createSlots(count: number, signal: AbortSignal): InSlot {
  const waiting: (() => void)[] = [];
  let free = count;
  return async (work) => {
    if (free > 0) free -= 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      signal.throwIfAborted();
      return await work();
    } finally {
      const wakeNext = waiting.shift();
      if (wakeNext) wakeNext();
      else free += 1;
    }
  };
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
