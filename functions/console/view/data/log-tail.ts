/** @module Finds the latest entries of a log that the service pages from its start. */
import type { Answer } from "./data-loader.tsx";

const PAGE = 1_000;
const SHOWN = 50;

/**
 * Returns the latest entries, newest first.
 *
 * @param read loads the page after position `after`. The page's `next` is the position to continue from
 */
export async function latestOf<Page extends { readonly next: number }, Entry>(
  read: (page: { readonly after: number; readonly limit: number }) => Promise<Answer<Page>>,
  entriesOf: (page: Page) => readonly Entry[],
): Promise<Answer<readonly Entry[]>> {
  let latest: readonly Entry[] = [];
  for (let after = 0; ; ) {
    const { data, error } = await read({ after, limit: PAGE });
    if (data === undefined) return { error };
    const entries = entriesOf(data);
    latest = [...latest, ...entries].slice(-SHOWN);
    if (entries.length < PAGE) return { data: latest.toReversed() };
    after = data.next;
  }
}
