/**
 * @module
 * Builds multi-item responses as strings, so that each value is sent exactly as it was written.
 */
import { JSON_BODY_BYTES_MAX } from "../../http/request/body.ts";
import type { ReplySize } from "../../http/request/reply-memory.ts";
import type { ItemPage } from "../postgres/item-list.ts";
import type { BatchItemResult, BatchResults } from "../read-many.ts";

/** Upper bound on the length of an item's JSON, excluding its value. */
const ITEM_CHARACTERS = 256;

/** @param ids the requested ids. The response has one item for each, in the same order */
export function manyItemsText(ids: readonly string[], found: BatchResults): string {
  let left = JSON_BODY_BYTES_MAX - ids.length * ITEM_CHARACTERS;
  const items = ids.map((id) => {
    const { length } = textOf(found.get(id));
    const isFitting = length <= left;
    if (isFitting) left -= length;
    return itemText(id, found.get(id), isFitting);
  });
  return `{"items":[${items.join(",")}]}`;
}

function itemText(id: string, found: BatchItemResult | undefined, isFitting: boolean): string {
  const of = (status: number, rest = "") => `{"id":"${id}","status":${status}${rest}}`;
  if (found?.kind !== "item") return of(503);
  const { version, value } = found.entry;
  if (version === null) return of(404);
  const told = `,"version":"${version}"`;
  return isFitting ? of(200, `${told},"value":${value}`) : of(413, told);
}

function textOf(found: BatchItemResult | undefined): string {
  return found?.kind === "item" ? found.entry.value : "";
}

/**
 * Memory for a response. Each value is held four times: in the store's reply, in its entry, and in the response's text
 * and bytes.
 */
export const MGET_SIZE: ReplySize<BatchResults> = {
  copies: 4,
  sizeOf: (found) => [...found.values()].reduce((sum, one) => sum + textOf(one).length, 0),
};

export function pageText({ items, next }: ItemPage): string {
  const texts = items.map(
    ({ id, version, value }) => `{"id":"${id}","version":"${version}","value":${value}}`,
  );
  return `{"items":[${texts.join(",")}],"cursor":${JSON.stringify(next)}}`;
}

/** Memory for a page, estimated in the same way as `MGET_SIZE`. */
export const PAGE_SIZE: ReplySize<ItemPage> = {
  copies: 4,
  sizeOf: ({ items }) => items.reduce((sum, { value }) => sum + value.length, 0),
};
