/**
 * @module
 * A panel's environment: the client, fault injection, and loops that pause while the page is hidden or idle.
 */

import { type ReadonlySignal, signal } from "@preact/signals";
import type { Input } from "../../../shared/client/call/request.ts";
import type { Client, Route } from "../../../shared/client/index.ts";
import { newId } from "../../../shared/client/platform/new-id.ts";
import { forEachConcurrently } from "../../../shared/kernel/for-each-concurrently.ts";
import { type AnyCall, createExactClient } from "../app/exact-client.ts";
import { untilInUse } from "../app/idle.ts";
import { type Faults, openFaults } from "../stack/faults.ts";
import { isAllowed } from "../view/key-scopes.ts";
import { type Deletion, deleteLeftovers, persistDeletions } from "./cleanup.ts";
import { createRequestLog, type RequestLog } from "./request-log.ts";
import { createThrottle } from "./throttle.ts";
import { Trace } from "./timeline-events.ts";

export interface DemoContext {
  /** The client of the service. Requests are throttled to 6 in flight and 50 per second. */
  readonly kv: Client;
  /** A client that acts like another browser: it neither sends nor stores cookies. */
  readonly withoutCookies: Client;
  /** Injects faults into the stores of the local stack. Null on a deployment, and for a key that may not. */
  readonly faults: Faults | null;
  /** The prefix for all names that this panel stores, so that two tabs do not collide. */
  readonly prefix: string;
  /** Aborted when the panel is closed. */
  readonly signal: AbortSignal;
  /**
   * Waits for `ms`, and then until the page is in use. Rejects when the panel is closed, which ends the work passed to
   * `run`.
   */
  pause(ms: number): Promise<void>;
  /** Runs `work` until it ends or the panel is closed. An unexpected error is shown to the user. */
  run(work: () => Promise<void>): void;
  /** Runs `round` in a loop, with a pause after each run. `count` starts at 1. */
  every(pauseMs: number, round: (count: number) => Promise<unknown>): void;
  /** Retries a request until it succeeds or fails with an error that is not retryable. */
  withRetries<Result extends RequestResult>(send: () => Promise<Result>): Promise<Result>;
  /**
   * Calls `send` for each index below `count`, with limited concurrency, so that the panel's other requests are not
   * starved.
   */
  runConcurrently(count: number, send: (index: number) => Promise<unknown>): Promise<void>;
  /** The events that the timeline shows. */
  readonly trace: Trace;
  /**
   * Registers a request that deletes the panel's data. It is sent when the panel is closed, and resent until the
   * store responds.
   */
  addCleanup(...deletion: Deletion): void;
}

type RequestResult = { readonly error?: { readonly retryable: boolean } | undefined };

export interface DemoHandle {
  readonly context: DemoContext;
  readonly sent: RequestLog["sent"];
  /** An unexpected error in the panel itself, to show to the user. */
  readonly trouble: ReadonlySignal<string | null>;
  close(): void;
}

const RETRY_DELAY_MS = 300;
/** The concurrency of `runConcurrently`: one less than the page's limit on requests in flight. */
const CONCURRENCY = 5;
const CLEANUP_WAIT_MS_MAX = 1_000;

const sleep = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));
const now = () => performance.now();

/** The throttle that all clients of the page share. */
const throttle = createThrottle({ inFlightMax: 6, perSecondMax: 50 }, { now, sleep });

/** Resolves when the data of closed panels has been deleted, or after a timeout. */
let cleanupFinished: Promise<unknown> = Promise.resolve();

function trackCleanup(work: Promise<void>): void {
  // Errors are ignored, because the panel that would show them is closed.
  cleanupFinished = Promise.race([work.catch(() => undefined), sleep(CLEANUP_WAIT_MS_MAX)]);
}

/**
 * Creates a client that is subject to the page's throttle. When `closed` is aborted, requests in flight are cancelled,
 * because a retried write would restore data that the panel is deleting. Later requests bypass the throttle, because
 * the page may be about to unload.
 *
 * Without `closed`, this is the page's own client. It first deletes the data that panels have left behind, so that no
 * list shows it.
 */
export function throttledClient(
  key: string,
  closed?: AbortSignal,
  credentials?: RequestCredentials,
): Client {
  const client = createExactClient({ url: location.origin, key, closed, credentials });
  const send = client.request as AnyCall;
  if (closed === undefined) trackCleanup(deleteLeftovers(send));
  const request = async (route: Route, input?: Input) => {
    if (closed === undefined) await cleanupFinished;
    if (closed?.aborted) return send(route, input);
    return throttle(() => send(route, { signal: closed, ...input }));
  };
  return { ...client, request: request as Client["request"] };
}

/** Resends the cleanup requests that have failed. Sends nothing if there are none. */
export async function retryCleanup(key: string): Promise<void> {
  // A rejected request is forgotten, so leave them to a window whose key may send them.
  if (!isAllowed("write")) return;
  await deleteLeftovers(createExactClient({ url: location.origin, key }).request as AnyCall);
}

export function openDemo(key: string): DemoHandle {
  const closeController = new AbortController();
  const client = throttledClient(key, closeController.signal);
  const { request, sent } = createRequestLog(client.request, now);
  const trouble = signal<string | null>(null);
  const prefix = `console-${newId().slice(0, 6)}`;
  const deletions = persistDeletions(prefix, closeController.signal);
  const context: DemoContext = {
    kv: { ...client, request },
    withoutCookies: throttledClient(key, closeController.signal, "omit"),
    get faults() {
      return LOCAL_STACK ? openFaults(key) : null;
    },
    prefix,
    trace: new Trace(),
    addCleanup: deletions.add,
    signal: closeController.signal,
    async pause(ms) {
      await sleep(ms);
      await untilInUse();
      closeController.signal.throwIfAborted();
    },
    run(work) {
      work().catch((error: unknown) => {
        if (!closeController.signal.aborted)
          trouble.value = error instanceof Error ? error.message : String(error);
      });
    },
    every: (pauseMs, round) =>
      context.run(async () => {
        for (let count = 1; ; count += 1) await round(count).then(() => context.pause(pauseMs));
      }),
    async withRetries(send) {
      const result = await send();
      if (!result.error?.retryable) return result;
      await context.pause(RETRY_DELAY_MS);
      return context.withRetries(send);
    },
    runConcurrently: (count, send) =>
      forEachConcurrently(Array(count).keys(), CONCURRENCY, (index) =>
        send(index).then(() => context.pause(0)),
      ),
  };
  const close = () => {
    closeController.abort();
    trackCleanup(deletions.sendAll(client.request as AnyCall));
  };
  return { context, sent, trouble, close };
}
