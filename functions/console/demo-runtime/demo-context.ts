/**
 * @module
 * A panel's environment: the client, fault injection, and loops that pause while the page is hidden.
 */
import { type ReadonlySignal, signal } from "@preact/signals";
import type { Client, Route } from "../../../shared/client/index.ts";
import { newId } from "../../../shared/client/new-id.ts";
import type { Input } from "../../../shared/client/request.ts";
import { type AnyCall, exactClient } from "../app/exact-client.ts";
import { type Faults, openFaults } from "../stack/faults.ts";
import { type Deletion, deleteLeftovers, keepDeletions } from "./cleanup.ts";
import { type Journal, journalOf } from "./request-log.ts";
import { paceWithin } from "./throttle.ts";
import { Trace } from "./timeline-events.ts";

export interface Stage {
  /** The service. Requests wait for their turn: at most 6 are in flight, and 50 start in a second. */
  readonly kv: Client;
  /** The same, as from another browser: it neither sends nor stores cookies. */
  readonly withoutCookies: Client;
  /** Breaks the stores of the local stack. Null on a deployment. */
  readonly faults: Faults | null;
  /** Begins the names of what this panel stores, so that two tabs do not meet. */
  readonly prefix: string;
  /** Aborted when the panel is closed. */
  readonly signal: AbortSignal;
  /** Waits, and goes on only while somebody looks at the page. Rejects when the panel is closed: that ends `run`. */
  pause(ms: number): Promise<void>;
  /** Runs something until it ends or the panel is closed. An unexpected error is shown to the user. */
  run(work: () => Promise<void>): void;
  /** Runs `round` again and again, with a pause after each. It gets its number, from 1. */
  every(pauseMs: number, round: (count: number) => Promise<unknown>): void;
  /** Sends a request until the service has answered it, or has refused it for good. */
  answered<Given extends Answer>(send: () => Promise<Given>): Promise<Given>;
  /** Calls `send` for each number below `count`, a few at a time: the panel's other requests still get their turn. */
  crowd(count: number, send: (index: number) => Promise<unknown>): Promise<void>;
  /** What the timeline shows. */
  readonly trace: Trace;
  /** A request that deletes what the panel stores. It is sent when the panel is closed, or else by the next page. */
  atEnd(...deletion: Deletion): void;
}

type Answer = { readonly error?: { readonly retryable: boolean } | undefined };

export interface OpenStage {
  readonly stage: Stage;
  readonly sent: Journal["sent"];
  /** What went wrong in the panel itself, for the user. */
  readonly trouble: ReadonlySignal<string | null>;
  close(): void;
}

const AGAIN_AFTER_MS = 300;
/** One less than the page sends at once. */
const CROWD_AT_ONCE = 5;
const DELETING_MAX_MS = 1_000;

const sleep = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));
const now = () => performance.now();

/** One for the whole page. */
const paced = paceWithin({ inFlightMax: 6, perSecondMax: 50 }, { now, sleep });

/** Ends when what closed panels have stored is deleted, or when that takes too long. */
let deleted: Promise<unknown> = Promise.resolve();

function deleting(work: Promise<void>): void {
  // Nobody is left to read what goes wrong here.
  deleted = Promise.race([work.catch(() => undefined), sleep(DELETING_MAX_MS)]);
}

/**
 * A client whose requests keep to the bounds of the page. When `closed` is aborted, those under way end: a write that is sent
 * again would bring back what the panel deletes. Later ones are sent at once: the page may end.
 *
 * Without `closed` it is the page's own client. It first deletes what panels have left, so that no list shows it.
 */
export function pacedClient(
  key: string,
  closed?: AbortSignal,
  credentials?: RequestCredentials,
): Client {
  const client = exactClient({ url: location.origin, key, closed, credentials });
  const send = client.request as AnyCall;
  if (closed === undefined) deleting(deleteLeftovers(send));
  const request = async (route: Route, input?: Input) => {
    if (closed === undefined) await deleted;
    if (closed?.aborted) return send(route, input);
    return paced(() => send(route, { signal: closed, ...input }));
  };
  return { ...client, request: request as Client["request"] };
}

export function openStage(key: string): OpenStage {
  const closing = new AbortController();
  const client = pacedClient(key, closing.signal);
  const { request, sent } = journalOf(client.request, now);
  const trouble = signal<string | null>(null);
  const prefix = `console-${newId().slice(0, 6)}`;
  const deletions = keepDeletions(prefix, closing.signal);
  const stage: Stage = {
    kv: { ...client, request },
    withoutCookies: pacedClient(key, closing.signal, "omit"),
    faults: LOCAL_STACK ? openFaults(key) : null,
    prefix,
    trace: new Trace(),
    atEnd: deletions.add,
    signal: closing.signal,
    async pause(ms) {
      await sleep(ms);
      await untilSeen();
      closing.signal.throwIfAborted();
    },
    run(work) {
      work().catch((error: unknown) => {
        if (!closing.signal.aborted) trouble.value = String(error);
      });
    },
    every: (pauseMs, round) =>
      stage.run(async () => {
        for (let count = 1; ; count += 1) await round(count).then(() => stage.pause(pauseMs));
      }),
    async answered(send) {
      const answer = await send();
      if (!answer.error?.retryable) return answer;
      await stage.pause(AGAIN_AFTER_MS);
      return stage.answered(send);
    },
    async crowd(count, send) {
      let next = 0;
      const sender = async () => {
        while (next < count) await send(next++).then(() => stage.pause(0));
      };
      await Promise.all(Array.from({ length: CROWD_AT_ONCE }, sender));
    },
  };
  const close = () => {
    closing.abort();
    deleting(deletions.sendAll(client.request as AnyCall));
  };
  return { stage, sent, trouble, close };
}

async function untilSeen(): Promise<void> {
  while (document.hidden) {
    await new Promise((resolve) => {
      document.addEventListener("visibilitychange", resolve, { once: true });
    });
  }
}
