/**
 * @module
 * Builds the per-key items in responses to `mget`, `mset` and listings. Each item reports the result of its own key
 * only.
 */
import type * as z from "zod";
import { stripTenant } from "../../../shared/redis/keys.ts";
import {
  type ListReply,
  type ReadItem,
  withinReply,
} from "../../http/key-value/mget-and-list-schema.ts";
import type { ListPosition, NamePage } from "../list.ts";
import type { ShardReadResult } from "../read.ts";
import type { Written } from "../write.ts";
import type { MsetReply } from "./schema.ts";

export type WrittenItem = z.output<typeof MsetReply>["items"][number];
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
  const found = members.map(({ member }) => toReadItem(stripTenant(member), reads.get(member)));
  const fitting = withinReply(found);
  const items: ListItem[] = [];
  for (const [index, { member, place }] of members.entries()) {
    const read = reads.get(member);
    if (read?.kind !== "read" || read.found === null) continue;
    if (hasValues && fitting[index]?.status === 413) return { items, next: place };
    const { valueBase64, ...record } = read.found;
    const value = valueBase64 === null ? {} : { valueBase64 };
    items.push({ key: stripTenant(member), ...record, ...value });
  }
  return { items, next };
}

export function toWrittenItem(key: string, written: Written | undefined): WrittenItem {
  switch (written?.kind) {
    case undefined:
      return { key, status: 503, outcome: "unknown" };
    case "lost":
    case "moving":
      return { key, status: 503, outcome: written.outcome };
    case "failed": {
      const { outcome } = written.error;
      return { key, status: 503, outcome: outcome === "not_applied" ? outcome : "unknown" };
    }
    case "judged":
      return toEvaluatedItem(key, written.written);
  }
}

function toEvaluatedItem(
  key: string,
  written: Extract<Written, { readonly kind: "judged" }>["written"],
): WrittenItem {
  if (written.kind === "written") {
    return { key, status: written.isCreated ? 201 : 200, version: written.version };
  }
  return { key, status: written.kind === "mismatch" ? 422 : 503, outcome: "not_applied" };
}
