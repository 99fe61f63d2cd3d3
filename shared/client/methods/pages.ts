/**
 * @module
 * The result of a method that lists something page by page.
 */
import { warnOnce } from "../../kernel/warnings.ts";
import type { Service } from "../call/call.ts";
import type { CallOptions } from "../call/call-types.ts";
import { DEADLINE_MS_MAX } from "../limits.ts";

/**
 * `await` it for the first page, or iterate with `for await` over the entries of all pages.
 *
 * Keep going until `cursor` is `null`, even after an empty page: a scan may have found nothing yet, or the deadline may
 * have passed while it skipped deleted and expired keys. That also applies when you delete what you list: an empty first
 * page does not mean that nothing is left. Outside Workers, `await` skips empty pages for up to half of its deadline, and
 * then returns one with a warning.
 */
export interface Pages<Page, Entry> extends Promise<Page>, AsyncIterable<Entry> {}

export interface PageOptions extends CallOptions {
  /** The `cursor` of the previous page. If it may be null, pass `cursor ?? undefined`. Default: start at the first page. */
  readonly cursor?: string | undefined;
}

export type Timing = Pick<Service, "clock" | "deadlineMs">;

/**
 * Requests the first page at once, and each further one when the iteration reaches it.
 *
 * A caller that awaits one page may take an empty one for the end, so those are skipped. Only the first half of the
 * deadline is used for that, which leaves the last request time to succeed. A Worker has too few subrequests for it.
 */
export function paginate<Page extends { readonly cursor: string | null }, Entry>(
  service: Timing,
  options: PageOptions | undefined,
  readPage: (cursor: string | undefined, deadlineMs: number | undefined) => Promise<Page>,
  entriesOf: (page: Page) => readonly Entry[],
): Pages<Page, Entry> {
  const { cursor: firstCursor, deadlineMs } = options ?? {};
  let skipsEmptyPages = !("WebSocketPair" in globalThis);

  async function readFirst(): Promise<Page> {
    const budgetMs = Math.min(deadlineMs ?? service.deadlineMs, DEADLINE_MS_MAX);
    const endsAtMs = service.clock() + budgetMs;
    // `searchParams.get` returns null for the first page.
    let page = await readPage(firstCursor ?? undefined, deadlineMs);
    while (skipsEmptyPages && page.cursor && entriesOf(page).length === 0) {
      const leftMs = Math.floor(endsAtMs - service.clock());
      if (leftMs < budgetMs / 2) {
        warnOnce(
          "A listing ran out of time and returned an empty page, although more may follow. Use for await, or follow its cursor until that is null.",
        );
        break;
      }
      page = await readPage(page.cursor, leftMs);
    }
    return page;
  }

  const first = readFirst();
  return Object.assign(first, {
    [Symbol.asyncIterator]() {
      // An iteration follows every cursor, with a full deadline for each page.
      skipsEmptyPages = false;
      return allEntries((cursor) => (cursor ? readPage(cursor, deadlineMs) : first), entriesOf);
    },
  });
}

/** Yields the entries of all pages. */
export async function* allEntries<Page extends { readonly cursor: string | null }, Entry>(
  readPage: (cursor?: string) => Promise<Page>,
  entriesOf: (page: Page) => readonly Entry[],
): AsyncGenerator<Entry, void> {
  for (let page = await readPage(); ; page = await readPage(page.cursor)) {
    yield* entriesOf(page);
    if (!page.cursor) return;
  }
}
