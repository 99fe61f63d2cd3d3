/**
 * @module
 * Builds the responses to `mget`, `mset` and listings: the items, each of which reports the result of its own key
 * only, and the cursor of a listing.
 */

import type * as z from "zod";
import { SLOTS } from "../../../shared/protocols/sharding-replica/shard-map.ts";
import { stripTenant } from "../../../shared/redis/keys.ts";
import { keyCursor, parseKeyCursor } from "../../http/key-value/key-cursor.ts";
import {
  fitIntoResponse,
  type ListReply,
  type ReadItem,
} from "../../http/key-value/mget-and-list-schema.ts";
import type { KeyResult } from "../../http/key-value/mset.ts";
import { DataLost } from "../directory-calls.ts";
import type { ListPosition, NamePage } from "../list.ts";
import type { ShardReadResult } from "../read.ts";
import type { KeyWriteResult } from "../write.ts";
import { explainDataLost, problem } from "./problems.ts";

export type ListItem = z.output<typeof ListReply>["items"][number];

export function toReadItem(key: string, read: ShardReadResult | undefined): ReadItem {
  if (read?.kind !== "read") return { key, status: 503 };
  if (read.found === null) return { key, status: 404 };
  const { version, valueBase64, ...record } = read.found;
  if (valueBase64 === null) return { key, status: 413, version };
  return { key, status: 200, version, valueBase64, ...record };
}

/** Builds the items of a page, which ends before the first value that does not fit into the response. */
export function toListItems(
  { members, next }: NamePage,
  reads: ReadonlyMap<string, ShardReadResult>,
  hasValues: boolean,
): { readonly items: readonly ListItem[]; readonly next: ListPosition | null } {
  const readItems = members.map(({ member }) => toReadItem(stripTenant(member), reads.get(member)));
  const fittedItems = fitIntoResponse(readItems);
  const items: ListItem[] = [];
  for (const [index, { member, place }] of members.entries()) {
    const read = reads.get(member);
    if (read?.kind !== "read" || read.found === null) continue;
    if (hasValues && fittedItems[index]?.status === 413) return { items, next: place };
    const { valueBase64, ...record } = read.found;
    const value = valueBase64 === null ? {} : { valueBase64 };
    items.push({ key: stripTenant(member), ...record, ...value });
  }
  return { items, next };
}

export function toKeyResult(result: KeyWriteResult | undefined): KeyResult {
  switch (result?.kind) {
    case "decided":
      return result.written;
    case "failed":
      return { ...result, outcome: result.error.outcome };
    case "lost":
      return { ...result, kind: "failed", problem: explainDataLost(new DataLost(result.outcome)) };
    default:
      return {
        kind: "failed",
        outcome: result?.outcome ?? "unknown",
        problem: problem("stale_epoch"),
      };
  }
}

/**
 * The start of the next page, as `<slot>.<last listed member of the slot>`. It is wrapped in the cursor format that all
 * key listings share.
 */
const CURSOR_PATTERN = /^(\d{1,4})\.(.*)$/;

/** @param prefix the prefix of the listed members, including the tenant */
export function encodeCursor(prefix: string, { slot, after }: ListPosition): string {
  return keyCursor(listingName(prefix), `${slot}.${after}`);
}

/** Returns null if the text is not a cursor of this listing. */
export function decodeCursor(prefix: string, text: string): ListPosition | null {
  const [, slot, after = ""] =
    CURSOR_PATTERN.exec(parseKeyCursor(listingName(prefix), text) ?? "") ?? [];
  return slot !== undefined && Number(slot) < SLOTS ? { slot: Number(slot), after } : null;
}

const listingName = (prefix: string) => `sharding-replica/${prefix}`;
