/** @module Finds the messages that batches have committed, and that their stores have not sent yet. */
import type { Invoke } from "../../../shared/client/methods/invoke.ts";
import { KvError } from "../../../shared/client/problem.ts";

/** The tooling mount does not serve stores, the Worker has none, or this one is too damaged to open. */
const NO_STATS_CODES: readonly string[] = [
  "no_such_endpoint",
  "not_found",
  "not_configured",
  "corrupt",
];

function unlessNoStats(error: unknown): null {
  if (error instanceof KvError && NO_STATS_CODES.includes(error.code)) return null;
  throw error;
}

/** Returns a sentence for each of the tenant's stores that has messages for the topic with this stored name. */
export async function findUnsent(invoke: Invoke, topic: string): Promise<string[]> {
  const describe = async (path: { readonly store: string }) => {
    const route = "GET /bloom-sstable/stores/{store}/stats";
    const stats = await invoke(route, { path }).catch(unlessNoStats);
    const pending = stats?.outbox?.find((entry) => entry.topic === topic);
    if (pending === undefined) return [];
    const cause = pending.error === null ? "" : ` (${pending.error})`;
    return [`The store "${path.store}" has ${pending.messages} unsent messages${cause}.`];
  };
  const sentences: string[] = [];
  let cursor: string | undefined;
  do {
    const page = await invoke("GET /bloom-sstable/stores", { query: { cursor } }).catch(
      unlessNoStats,
    );
    sentences.push(...(await Promise.all((page?.stores ?? []).map(describe))).flat());
    cursor = page?.cursor ?? undefined;
  } while (cursor !== undefined);
  return sentences;
}
