/**
 * @module
 * Builds multi-item responses as strings, so that each value is sent exactly as it was written.
 */
import { JSON_BODY_BYTES_MAX } from "../../http/request/body.ts";
import type { ReplySize } from "../../http/request/reply-memory.ts";
import type { ItemPage } from "../postgres/item-list.ts";
import type { BatchItemResult, BatchResults } from "../read-many.ts";

/** Upper bound on the length of an item's JSON, excluding its value. */
const ITEM_OVERHEAD_CHARACTERS = 256;

/** @param ids the requested ids. The response has one item for each, in the same order */
export function serializeItems(ids: readonly string[], found: BatchResults): string {
  let remainingLength = JSON_BODY_BYTES_MAX - ids.length * ITEM_OVERHEAD_CHARACTERS;
  const items = ids.map((id) => {
    const { length } = getValueText(found.get(id));
    const fitsResponse = length <= remainingLength;
    if (fitsResponse) remainingLength -= length;
    return serializeItem(id, found.get(id), fitsResponse);
  });
  return `{"items":[${items.join(",")}]}`;
}

function serializeItem(
  id: string,
  found: BatchItemResult | undefined,
  fitsResponse: boolean,
): string {
  const toJson = (status: number, extraFields = "") =>
    `{"id":"${id}","status":${status}${extraFields}}`;
  if (found?.kind !== "item") return toJson(503);
  const { version, value } = found.entry;
  if (version === null) return toJson(404);
  const versionField = `,"version":"${version}"`;
  return fitsResponse ? toJson(200, `${versionField},"value":${value}`) : toJson(413, versionField);
}

function getValueText(found: BatchItemResult | undefined): string {
  return found?.kind === "item" ? found.entry.value : "";
}

/**
 * Memory estimate for an `mget` response. Each value is held four times: in the store's reply, in its entry, and in the
 * response's text and bytes.
 */
export const MGET_MEMORY_ESTIMATE: ReplySize<BatchResults> = {
  copies: 4,
  sizeOf: (found) =>
    [...found.values()].reduce((sum, result) => sum + getValueText(result).length, 0),
};

export function serializePage({ items, next }: ItemPage): string {
  const texts = items.map(
    ({ id, version, value }) => `{"id":"${id}","version":"${version}","value":${value}}`,
  );
  return `{"items":[${texts.join(",")}],"cursor":${JSON.stringify(next)}}`;
}

/** Memory estimate for a page of items, calculated in the same way as `MGET_MEMORY_ESTIMATE`. */
export const PAGE_MEMORY_ESTIMATE: ReplySize<ItemPage> = {
  copies: 4,
  sizeOf: ({ items }) => items.reduce((sum, { value }) => sum + value.length, 0),
};
