/**
 * @module
 * The result of a method that lists something page by page.
 */
import type { CallOptions } from "../call/call-types.ts";

/**
 * `await` it for the first page, or iterate with `for await` over the entries of all pages.
 *
 * Keep going until `cursor` is `null`, even after an empty page: a scan may have found nothing yet, or the deadline may
 * have passed while it skipped deleted and expired keys. That also applies when you delete what you list: an empty first
 * page does not mean that nothing is left.
 */
export interface Pages<Page, Entry> extends Promise<Page>, AsyncIterable<Entry> {}

export interface PageOptions extends CallOptions {
  /** The `cursor` of the previous page. If it may be null, pass `cursor ?? undefined`. Default: start at the first page. */
  readonly cursor?: string | undefined;
}

/** Requests the first page at once, and each further one when the iteration reaches it. */
export function paginate<Page extends { readonly cursor: string | null }, Entry>(
  firstCursor: string | undefined,
  readPage: (cursor: string | undefined) => Promise<Page>,
  entriesOf: (page: Page) => readonly Entry[],
): Pages<Page, Entry> {
  // `searchParams.get` returns null for the first page.
  const first = readPage(firstCursor ?? undefined);
  return Object.assign(first, {
    async *[Symbol.asyncIterator]() {
      for (let page = await first; ; page = await readPage(page.cursor)) {
        yield* entriesOf(page);
        if (!page.cursor) return;
      }
    },
  });
}
