/** @module Finds what the stores have yet to send to a topic: committed messages, and the timers of keys. */
import type { Invoke } from "../../../shared/client/methods/invoke.ts";
import { allEntries } from "../../../shared/client/methods/pages.ts";
import { KvError } from "../../../shared/client/problem.ts";

export const STORE = "/bloom-sstable/stores/{store}";

export interface PendingTimer {
  /** The stored name. */
  readonly store: string;
  readonly key: string;
  readonly at: number;
}

export interface StoreBacklog {
  /** A sentence for each store that has unsent messages. */
  readonly unsent: readonly string[];
  /** Soonest first, whether they were sent or not. It omits those whose keys expire first, which are never sent. */
  readonly timers: readonly PendingTimer[];
}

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

/** Reads all the tenant's stores. `topic` is a stored name. */
export async function readBacklog(invoke: Invoke, topic: string): Promise<StoreBacklog> {
  const unsent: string[] = [];
  const timers: PendingTimer[] = [];
  const readStore = async ({ store }: { readonly store: string }) => {
    const path = { store };
    const stats = await invoke(`GET ${STORE}/stats`, { path }).catch(unlessNoStats);
    const pending = stats?.outbox?.find((entry) => entry.topic === topic);
    if (pending !== undefined) {
      const cause = pending.error === null ? "" : ` (${pending.error})`;
      unsent.push(`The store "${store}" has ${pending.messages} unsent messages${cause}.`);
    }
    if (!stats?.timers?.count) return;
    // The stats do not count timers by topic.
    const read = (cursor?: string) =>
      invoke(`GET ${STORE}/keys`, { path, query: { cursor, limit: 1_000 } });
    // Unlike `Date`, this is not affected by a test's fake timers.
    const readAtMs = Math.floor(performance.timeOrigin + performance.now());
    for await (const item of allEntries(read, (page) => page.items)) {
      const { key, timer, expiresInMs = Number.POSITIVE_INFINITY } = item;
      if (timer?.topic === topic && timer.at < readAtMs + expiresInMs)
        timers.push({ store, key, at: timer.at });
    }
  };
  let cursor: string | undefined;
  do {
    const page = await invoke("GET /bloom-sstable/stores", { query: { cursor } }).catch(
      unlessNoStats,
    );
    await Promise.all((page?.stores ?? []).map(readStore));
    cursor = page?.cursor ?? undefined;
  } while (cursor !== undefined);
  return { unsent: unsent.sort(), timers: timers.sort((a, b) => a.at - b.at) };
}
