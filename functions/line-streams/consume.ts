/**
 * @module
 * A poll: a single fetch (`poll.ts`), or with `waitMs`, repeated fetches until there are messages or the wait ends.
 *
 * Invariants:
 * 1. A long poll registers with the monitor before it fetches. It therefore either finds a message or is woken by it,
 *    and no wake-up is lost, even if the monitor restarts.
 * 2. A wait without messages costs two fetches: one at the start, and one shortly before the end, which also verifies
 *    that the store is reachable. After that the consumer is idle, and each wait costs one cheap check
 *    (`idle-poll.ts`).
 * 3. A poll notifies the monitor when it ends. The monitor then wakes another poll if there may be more messages.
 */

import type { Attempts } from "../../shared/kernel/attempts.ts";
import { deadlineAfter, WRITE_EXPIRY_MARGIN_MS } from "../../shared/kernel/deadline.ts";
import { isUpstreamSubrequestLimit, UpstreamError } from "../../shared/kernel/errors.ts";
import type { Waiter, WakeAction } from "../../shared/protocols/waiting/monitor.ts";
import { settle } from "./acknowledge.ts";
import type { GroupName, StreamsContext } from "./context.ts";
import { repeatWhileCutShort } from "./cut-short.ts";
import {
  type Delivery,
  type FetchOptions,
  type FetchResult,
  fetchMessages,
  fetchUnlessIdle,
} from "./poll.ts";
import { withConsumerSlot } from "./reassignments.ts";

/** Deadline of a fetch after a wake-up, unless the caller's own is longer. */
const FETCH_TIMEOUT_MS = 2_000;
/** Minimum deadline of a fetch. */
const FETCH_TIMEOUT_MS_MIN = 300;
/**
 * How long before the end of a wait the last fetch starts. Randomly increased to up to twice this value, so that polls
 * that started together do not fetch together, and capped at half of the wait.
 */
const LAST_FETCH_LEAD_MS = 1_000;
/** Minimum duration of an empty wait after which a consumer becomes idle. */
const IDLE_AFTER_MS = 5_000;
/** Maximum number of registrations per poll. A poll registers again when the monitor has lost track of it. */
const REGISTRATIONS_MAX = 10;

/** Minimum pause before fetching again. In an ordered group, a message can be due but blocked by an earlier message. */
const REFETCH_DELAY_MS_MIN = 250;
/** Maximum number of fetches per poll. */
const FETCHES_MAX = 200;

export type ConsumeResult = FetchResult | { readonly kind: "too_many_waiters" };

/**
 * Receives messages, waiting up to `options.waitMs` for them. The context's deadline must include the wait.
 *
 * @param signal aborted when the caller disconnects, which ends the wait and returns any fetched messages to the group
 */
export async function consume(
  context: StreamsContext,
  options: FetchOptions,
  signal: AbortSignal,
): Promise<ConsumeResult> {
  const result =
    options.waitMs === 0
      ? await fetchWithSlot(context, options, context.attempts)
      : await waitForMessages(context, options, signal);
  if (result.kind !== "messages" || result.messages.length === 0) return result;
  const { topic, group } = options;
  if (signal.aborted) returnUndelivered(context, options, result.messages);
  else if (result.isAwaited) {
    context.afterReply(({ monitor }) => monitor.due(topic, group, result.visibilityMs));
  }
  return result;
}

/**
 * Returns messages that never reached their consumer to the group. They are due immediately, and the delivery does not
 * count.
 */
export function returnUndelivered(
  context: StreamsContext,
  { topic, group }: GroupName,
  messages: readonly Delivery[],
): void {
  context.afterReply((backgroundContext) =>
    settle(backgroundContext, { topic, group }, messages, { kind: "return" }),
  );
}

function fetchWithSlot(
  context: StreamsContext,
  options: FetchOptions,
  attempts: Attempts,
  fetcher = fetchMessages,
): Promise<FetchResult> {
  return repeatWhileCutShort(
    { attempts, subrequestLimit: context.subrequestLimit },
    () => withConsumerSlot(context, options, attempts, () => fetcher(context, options, attempts)),
    (result) => result.kind === "messages" && !!result.isCutShort && result.messages.length === 0,
  );
}

async function waitForMessages(
  context: StreamsContext,
  options: FetchOptions,
  signal: AbortSignal,
): Promise<ConsumeResult> {
  const waiter = { topic: options.topic, group: options.group, waiter: context.newId() };
  const endsAtMs = context.attempts.clock() + options.waitMs;
  let result: ConsumeResult | "unknown" = "unknown";
  try {
    for (let registrations = 0; registrations < REGISTRATIONS_MAX; registrations += 1) {
      const registered = await context.monitor.register(waiter, options.consumer);
      if (registered === "too_many_waiters") return { kind: registered };
      const hasWaited = registrations > 0;
      result = await fetchUntil(context, options, { waiter, endsAtMs, signal, hasWaited });
      if (result !== "unknown") return result;
    }
    throw new UpstreamError({
      dependency: "durable-object",
      fault: "refused",
      outcome: "not_applied",
    });
  } finally {
    const lastResult = result !== "unknown" && result.kind === "messages" ? result : null;
    const wakesNext = lastResult?.hasMore === true || signal.aborted;
    context.afterReply(
      ({ monitor }) => monitor.done(waiter, wakesNext),
      lastResult?.idlePeriod === "ongoing",
    );
  }
}

interface Wait {
  readonly waiter: Waiter;
  readonly endsAtMs: number;
  readonly signal: AbortSignal;
  /** Whether this poll already waited before the monitor lost track of it. */
  readonly hasWaited: boolean;
}

async function fetchUntil(
  context: StreamsContext,
  options: FetchOptions,
  { waiter, endsAtMs, signal, hasWaited }: Wait,
): Promise<FetchResult | "unknown"> {
  const remainingWaitMs = () => Math.max(0, endsAtMs - context.attempts.clock());
  const lastFetchLeadMs = Math.min(LAST_FETCH_LEAD_MS * (1 + context.random()), options.waitMs / 2);
  // What the caller allows in addition to the wait.
  const ownTimeoutMs = context.attempts.deadline.expiresAtMs - endsAtMs;
  let timeoutMs = ownTimeoutMs;
  let isLastFetch = false;
  let emptyResult: FetchResult | null = null;
  for (let fetches = 1; ; fetches += 1) {
    const fetchOptions: FetchOptions = {
      ...options,
      waitMs: remainingWaitMs() + 1,
      mayBecomeIdle: isLastFetch && options.waitMs >= IDLE_AFTER_MS,
    };
    const fetcher = fetches === 1 ? fetchUnlessIdle : fetchMessages;
    const result: FetchResult = await fetchWithin(context, timeoutMs, (attempts) =>
      fetchWithSlot(context, fetchOptions, attempts, fetcher),
    ).catch((error: unknown) => {
      // The poll ran out of subrequests because other consumers kept taking the messages that woke it. The caller
      // will poll again.
      if (emptyResult !== null && isUpstreamSubrequestLimit(error)) return emptyResult;
      throw error;
    });
    if (result === emptyResult) return result;
    emptyResult = result;
    if (result.kind !== "messages") return result;
    if (result.messages.length > 0 || fetches === FETCHES_MAX) {
      return { ...result, hasWaited: hasWaited || fetches > 1 };
    }
    // An idle consumer needs no last fetch, because the next poll's check finds anything that a wake-up missed.
    const isFinalWait: boolean = isLastFetch || result.idlePeriod !== undefined;
    const waitMs: number = remainingWaitMs() - (isFinalWait ? 0 : lastFetchLeadMs);
    const dueInMs: number | null =
      result.dueInMs === null ? null : Math.max(REFETCH_DELAY_MS_MIN, result.dueInMs);
    const wake: WakeAction =
      waitMs <= 0
        ? "over"
        : await raceWithDisconnect(signal, waitForWakeup(context, waiter, waitMs, dueInMs));
    if (signal.aborted || wake === "dismissed" || (wake === "over" && isFinalWait)) return result;
    if (wake === "unknown") return wake;
    isLastFetch ||= wake === "over";
    // The last fetch may use all the time that the caller has left.
    timeoutMs = wake === "over" ? Infinity : Math.max(ownTimeoutMs, FETCH_TIMEOUT_MS);
  }
}

/**
 * Gives a fetch its own deadline, so that a poll reports an unavailable store early. A fetch that expires without any
 * effect, as it does when the machine stalls, starts over. It does so only once, because a read from a hanging store
 * expires in the same way.
 */
async function fetchWithin(
  { attempts }: StreamsContext,
  ms: number,
  fetcher: (attempts: Attempts) => Promise<FetchResult>,
): Promise<FetchResult> {
  const { clock, deadline: pollDeadline } = attempts;
  for (let isRetry = false; ; isRetry = true) {
    const timeoutMs = Math.min(ms, pollDeadline.expiresAtMs - clock());
    const deadline = deadlineAfter(clock, Math.max(FETCH_TIMEOUT_MS_MIN, timeoutMs));
    try {
      return await fetcher({ ...attempts, deadline });
    } catch (error) {
      const hasExpiredUnused =
        error instanceof UpstreamError &&
        error.fault === "timeout" &&
        error.outcome === "not_applied" &&
        deadline.remainingMs() <= WRITE_EXPIRY_MARGIN_MS;
      if (isRetry || !hasExpiredUnused || pollDeadline.expiresAtMs - clock() < FETCH_TIMEOUT_MS_MIN)
        throw error;
    }
  }
}

/**
 * Waits for a wake-up from the monitor. Returns `unknown` if the monitor has lost track of this poll, or if its Durable
 * Object restarted during the wait.
 */
async function waitForWakeup(
  { monitor }: StreamsContext,
  waiter: Waiter,
  waitMs: number,
  dueInMs: number | null,
): Promise<WakeAction> {
  try {
    return await monitor.next(waiter, waitMs, dueInMs);
  } catch (error) {
    if (error instanceof UpstreamError) return "unknown";
    throw error;
  }
}

/** Resolves with `wake`, or with `over` as soon as the caller disconnects. */
async function raceWithDisconnect(
  signal: AbortSignal,
  wake: Promise<WakeAction>,
): Promise<WakeAction> {
  if (signal.aborted) return "over";
  let stop = () => {};
  const disconnected = new Promise<WakeAction>((resolve) => {
    stop = () => resolve("over");
    signal.addEventListener("abort", stop);
  });
  try {
    return await Promise.race([wake, disconnected]);
  } finally {
    signal.removeEventListener("abort", stop);
  }
}
