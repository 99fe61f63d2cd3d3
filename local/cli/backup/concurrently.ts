/** @module The limits and the progress of a transfer whose steps run side by side. */

/** How many stores are exported or restored at a time. */
export const STORE_CONCURRENCY = 8;
/** How many boards are exported or imported at a time. */
export const BOARD_CONCURRENCY = 16;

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
