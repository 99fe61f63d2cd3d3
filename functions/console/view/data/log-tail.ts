/** @module Finds the latest entries of a log that the service pages from its start. */
import type { LoadResult } from "./data-loader.tsx";

const PAGE_SIZE = 1_000;
const TAIL_LENGTH = 50;

/**
 * Returns the latest entries, newest first.
 *
 * @param read loads the page after position `after`. The page's `next` is the position to continue from
 */
export async function loadLatest<Page extends { readonly next: number }, LogEntry>(
  read: (page: { readonly after: number; readonly limit: number }) => Promise<LoadResult<Page>>,
  getEntries: (page: Page) => readonly LogEntry[],
): Promise<LoadResult<readonly LogEntry[]>> {
  let latest: readonly LogEntry[] = [];
  for (let after = 0; ;) {
    const { data, error } = await read({ after, limit: PAGE_SIZE });
    if (data === undefined) return { error };
    const entries = getEntries(data);
    latest = [...latest, ...entries].slice(-TAIL_LENGTH);
    if (entries.length < PAGE_SIZE) return { data: latest.toReversed() };
    after = data.next;
  }
}
