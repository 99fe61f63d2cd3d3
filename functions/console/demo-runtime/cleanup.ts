/**
 * @module
 * Cleans up demo data. A closing page may have no time to do so, and a store may be down. So the browser keeps the
 * cleanup requests until they get a response, and any open page resends those that remain.
 */

import type { Input } from "../../../shared/client/call/request.ts";
import type { Problem, Route } from "../../../shared/client/index.ts";
import { forEachConcurrently } from "../../../shared/kernel/for-each-concurrently.ts";

export type Deletion = readonly [route: Extract<Route, `DELETE ${string}`>, input: Input];
type Send = (...deletion: Deletion) => Promise<{ readonly error?: Failure | undefined }>;
type Failure = Pick<Problem, "retryable" | "outcome">;

const STORAGE_PREFIX = "edge-kv-patterns.left.";

/** Persists a panel's cleanup requests. Other pages do not send them until `closed` is aborted or this page is gone. */
export function persistDeletions(prefix: string, closed: AbortSignal) {
  const name = STORAGE_PREFIX + prefix;
  const deletions: Deletion[] = [];
  const end = new Promise((resolve) => closed.addEventListener("abort", resolve));
  void navigator.locks?.request(name, () => end);
  return {
    add(...deletion: Deletion): void {
      deletions.push(deletion);
      localStorage.setItem(name, JSON.stringify(deletions));
    },
    /** Sends all requests at once, because the page may be about to unload. */
    sendAll: (send: Send) => sendAll(name, deletions, send, Math.max(1, deletions.length)),
  };
}

/**
 * Sends the cleanup requests of all panels that are no longer open in any window. Each panel's go one at a time, so
 * that a store that is still down does not take all of the browser's connections.
 */
export async function deleteLeftovers(send: Send): Promise<void> {
  // Without HTTPS there are no Web Locks, so the page cannot detect which panels are open.
  if (navigator.locks === undefined) return;
  const names = Object.keys(localStorage).filter((name) => name.startsWith(STORAGE_PREFIX));
  const sent = names.map((name) =>
    navigator.locks.request(name, { ifAvailable: true }, async (lock) => {
      if (lock !== null)
        await sendAll(name, JSON.parse(localStorage.getItem(name) ?? "[]"), send, 1);
    }),
  );
  await Promise.allSettled(sent);
}

async function sendAll(
  name: string,
  deletions: readonly Deletion[],
  send: Send,
  concurrency: number,
): Promise<void> {
  let isComplete = true;
  await forEachConcurrently(deletions, concurrency, async (deletion) => {
    const { error } = await send(...deletion);
    if (error?.retryable || error?.outcome === "unknown") isComplete = false;
  });
  if (isComplete) localStorage.removeItem(name);
}
