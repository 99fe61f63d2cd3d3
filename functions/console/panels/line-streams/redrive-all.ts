/**
 * @module
 * Redrives all dead letters that a group has now, which takes many requests. Their ids are listed before the first is
 * redriven, so none is redriven twice, even if it fails again meanwhile.
 */
import type { Client } from "../../../../shared/client/index.ts";
import { unwrap } from "../../view/unwrap.ts";
import { LETTERS, TOPIC } from "./queue-api.ts";

/** The most dead letters that a request can list or name. */
const BATCH_SIZE = 100;

export interface Progress {
  readonly step: "Listing" | "Redriving";
  readonly done: number;
  readonly total: number;
}

interface RedriveOptions {
  readonly path: { readonly topic: string; readonly group: string };
  readonly onProgress: (progress: Progress) => void;
}

/**
 * Returns a message that says how many were redriven.
 *
 * @throws Error if a request fails. Its message also has the count
 */
export async function redriveAll(kv: Client, options: RedriveOptions): Promise<string> {
  const { path, onProgress } = options;
  const ids = await listIds(kv, options);
  let redriven = 0;
  const counts = () =>
    `${redriven.toLocaleString("en")} of ${ids.length.toLocaleString("en")} dead letters`;
  for (let done = 0; done < ids.length; done += BATCH_SIZE) {
    onProgress({ step: "Redriving", done, total: ids.length });
    const body = { ids: ids.slice(done, done + BATCH_SIZE) };
    const { data, error } = await kv.request(`POST ${LETTERS}/redrive`, { path, body });
    if (error !== undefined)
      throw new Error(`Stopped after redriving ${counts()}. ${error.detail}`);
    redriven += data.redriven;
  }
  const rest = " The others were already gone, or their partition is full.";
  return `Redrove ${counts()}.${redriven < ids.length ? rest : ""}`;
}

/** Returns the ids of the dead letters that existed at the start, oldest message first. */
async function listIds(kv: Client, { path, onProgress }: RedriveOptions): Promise<string[]> {
  const { groups } = await unwrap(kv.request(`GET ${TOPIC}/stats`, { path }));
  const total = groups.find(({ group }) => group === path.group)?.dead ?? 0;
  // A page can repeat a letter, and more can die meanwhile, even faster than they are listed.
  const diedAtById = new Map<string, number>();
  let cursor: string | null = "";
  while (cursor !== null && diedAtById.size < 2 * total + BATCH_SIZE) {
    onProgress({ step: "Listing", done: Math.min(diedAtById.size, total), total });
    const query: { limit: number; cursor?: string } = {
      limit: BATCH_SIZE,
      ...(cursor && { cursor }),
    };
    const page = await unwrap(kv.request(`GET ${LETTERS}`, { path, query }));
    for (const { id, diedAt } of page.deadLetters) diedAtById.set(id, diedAt);
    cursor = page.cursor;
  }
  const firstToDie = new Set(
    [...diedAtById]
      .sort(([, a], [, b]) => a - b)
      .slice(0, total)
      .map(([id]) => id),
  );
  return [...diedAtById.keys()].filter((id) => firstToDie.has(id));
}
