/**
 * @module
 * Redrives or discards all dead letters of a group, which takes many requests. Their ids are listed before the operator
 * confirms, so those that die later are left alone, and none is redriven twice, even if it fails again meanwhile.
 */
import type { Client } from "../../../../shared/client/index.ts";
import { formatCount } from "../../../../shared/kernel/format-count.ts";
import type { Pages } from "../../view/data/data-loader.tsx";
import { unwrap } from "../../view/unwrap.ts";
import { LETTERS, TOPIC } from "./queue-api.ts";

/** The most dead letters that a request can list or name. */
const BATCH_SIZE = 100;

export const BULK_ACTIONS = {
  redrive: { doing: "Redriving", did: "Redrove", skipped: "gone, or their partition is full" },
  discard: { doing: "Discarding", did: "Discarded", skipped: "gone" },
} as const;

export type BulkAction = keyof typeof BULK_ACTIONS;

export interface Progress {
  readonly done: number;
  readonly total: number;
}

interface BulkOptions {
  readonly kv: Client;
  readonly path: { readonly topic: string; readonly group: string };
  readonly onProgress: (progress: Progress) => void;
}

/** Returns the ids of the dead letters that are shown, and of those on the pages that follow. */
export async function listIds(
  shown: Pick<Pages<{ readonly id: string }>, "rows" | "cursor">,
  { kv, path, onProgress }: BulkOptions,
): Promise<string[]> {
  // A page can repeat a letter.
  const ids = new Set(shown.rows.map(({ id }) => id));
  let { cursor } = shown;
  if (cursor === null) return [...ids];
  const { groups } = await unwrap(kv.request(`GET ${TOPIC}/stats`, { path }));
  const total = groups.find(({ group }) => group === path.group)?.dead ?? 0;
  // More can die meanwhile, even faster than they are listed.
  while (cursor !== null && ids.size < total + shown.rows.length) {
    onProgress({ done: Math.min(ids.size, total), total });
    const query: { limit: number; cursor: string } = { limit: BATCH_SIZE, cursor };
    const page = await unwrap(kv.request(`GET ${LETTERS}`, { path, query }));
    for (const { id } of page.deadLetters) ids.add(id);
    cursor = page.cursor;
  }
  return [...ids];
}

/**
 * Returns a message that says how many were redriven or discarded.
 *
 * @throws Error if a request fails. Its message also has the count
 */
export async function applyToIds(
  action: BulkAction,
  ids: readonly string[],
  { kv, path, onProgress }: BulkOptions,
): Promise<string> {
  const { doing, did, skipped } = BULK_ACTIONS[action];
  let applied = 0;
  const counts = () =>
    `${applied.toLocaleString("en")} of ${formatCount(ids.length, "dead letter")}`;
  for (let done = 0; done < ids.length; done += BATCH_SIZE) {
    onProgress({ done, total: ids.length });
    const body = { ids: ids.slice(done, done + BATCH_SIZE) };
    const { data, error } = await kv.request(`POST ${LETTERS}/${action}`, { path, body });
    if (error !== undefined)
      throw new Error(`Stopped after ${doing.toLowerCase()} ${counts()}. ${error.detail}`);
    applied += "redriven" in data ? data.redriven : data.discarded;
  }
  return `${did} ${counts()}.${applied < ids.length ? ` The others were already ${skipped}.` : ""}`;
}
