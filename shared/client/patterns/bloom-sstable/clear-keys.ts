/**
 * @module
 * `clear`: lists a page of keys without their values, deletes it with a batch, and continues after it.
 */
import type { CallOptions } from "../../call/call-types.ts";
import type { PageOptions } from "../../methods/pages.ts";
import { badOption } from "../../methods/unknown-options.ts";
import { KvError } from "../../problem.ts";
import type { ListOptions, ListPage } from "../key-value/many-keys.ts";

export interface ClearOptions extends PageOptions {
  /** Delete only keys that start with this. */
  readonly prefix: string;
  /** Stop after this many pages of up to 1,000 keys. A page normally takes two subrequests. Default: no limit. */
  readonly maxPages?: number;
}

export type ClearResult = {
  /** How many keys this call deleted. */
  deleted: number;
  /** `null` unless `maxPages` was reached. Pass it as `cursor` to continue. */
  cursor: string | null;
};

interface ClearableStore {
  list(options: ListOptions): Promise<ListPage>;
  batch(operations: { delete: { key: string } }[], options: CallOptions): Promise<unknown>;
}

const PAGE_OPTIONS = { limit: 1_000, values: false };
/**
 * A batch request holds at most 1 MiB. A full page of keys fits unless JSON escapes many of their characters, and
 * `SMALL_BATCH_SIZE` keys always fit.
 */
const BATCH_CHARACTERS_MAX = 340_000;
const SMALL_BATCH_SIZE = 300;

export async function clearKeys(
  store: ClearableStore,
  options: ClearOptions = { prefix: "" },
): Promise<ClearResult> {
  const { prefix = "", maxPages = Infinity, cursor: firstCursor, ...call } = options;
  if (firstCursor && !("prefix" in options)) {
    throw badOption(
      "clear needs the original prefix with a cursor. Pass an empty one for the whole store.",
    );
  }
  if (!(maxPages >= 1)) throw badOption("maxPages must be at least 1.");
  let cursor = firstCursor ?? "";
  let deleted = 0;
  try {
    for (let pages = 0; pages < maxPages; pages += 1) {
      const page = await store.list({ ...call, ...PAGE_OPTIONS, prefix, cursor });
      const pending = page.items.map(({ key }) => ({ delete: { key } }));
      const size =
        JSON.stringify(pending).length > BATCH_CHARACTERS_MAX
          ? SMALL_BATCH_SIZE
          : PAGE_OPTIONS.limit;
      while (pending.length > 0) {
        const operations = pending.splice(0, size);
        await store.batch(operations, call);
        deleted += operations.length;
      }
      if (page.cursor === null) return { deleted, cursor: null };
      cursor = page.cursor;
    }
    return { deleted, cursor };
  } catch (error) {
    if (deleted === 0 || !(error instanceof KvError)) throw error;
    const detail = `${error.detail} clear stopped after ${deleted} keys. Call it again to delete the rest.`;
    throw new KvError({ ...error.problem, detail, outcome: "unknown" });
  }
}
