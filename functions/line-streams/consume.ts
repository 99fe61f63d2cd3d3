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
import { deadlineAfter } from "../../shared/kernel/deadline.ts";
import { isUpstreamSubrequestLimit, UpstreamError } from "../../shared/kernel/errors.ts";
import type { Waiter, Wake } from "../../shared/protocols/waiting/monitor.ts";
import { settle } from "./acknowledge.ts";
import type { GroupName, StreamsAccess } from "./context.ts";
import {
  type Delivery,
  type FetchOptions,
  type FetchResult,
  lookForMessages,
  lookUnlessIdle,
} from "./poll.ts";
import { withPlace } from "./reassignments.ts";

/** Deadline of a fetch after a wake-up. */
const LOOK_MS = 2_000;
/** Minimum deadline of a fetch. */
const LOOK_MS_MIN = 300;
/**
 * How long before the end of a wait the last fetch starts. Randomly increased to up to twice this value, so that polls
 * that started together do not fetch together, and capped at half of the wait.
 */
const LAST_LOOK_MS = 1_000;
/** Minimum duration of an empty wait after which a consumer becomes idle. */
const IDLE_MS_MIN = 5_000;
/** Maximum number of registrations per poll. A poll registers again when the monitor has lost track of it. */
const REGISTRATIONS_MAX = 10;

/** Minimum pause before fetching again. In an ordered group, a message can be due but blocked by an earlier message. */
const DUE_MS_MIN = 250;
/** Maximum number of fetches per poll. */
const LOOKS_MAX = 200;

export type Consumed = FetchResult | { readonly kind: "too_many_waiters" };

/**
 * Receives messages, waiting up to `options.waitMs` for them. The context's deadline must include the wait.
 *
 * @param signal aborted when the caller disconnects, which ends the wait and returns any fetched messages to the group
 */
export async function consume(
  access: StreamsAccess,
  look: FetchOptions,
  signal: AbortSignal,
): Promise<Consumed> {
  const found =
    look.waitMs === 0
      ? await lookFor(access, look, access.attempts)
      : await waitForMessages(access, look, signal);
  if (found.kind !== "messages" || found.messages.length === 0) return found;
  const { topic, group } = look;
  if (signal.aborted) giveBack(access, look, found.messages);
  else if (found.isAwaited) {
    access.afterReply(({ monitor }) => monitor.due(topic, group, found.visibilityMs));
  }
  return found;
}

/**
 * Returns messages that never reached their consumer to the group. They are due immediately, and the delivery does not
 * count.
 */
export function giveBack(
  access: StreamsAccess,
  { topic, group }: GroupName,
  messages: readonly Delivery[],
): void {
  access.afterReply((later) => settle(later, { topic, group }, messages, { kind: "return" }));
}

function lookFor(
  access: StreamsAccess,
  look: FetchOptions,
  attempts: Attempts,
  how = lookForMessages,
): Promise<FetchResult> {
  return withPlace(access, look, attempts, () => how(access, look, attempts));
}

async function waitForMessages(
  access: StreamsAccess,
  look: FetchOptions,
  signal: AbortSignal,
): Promise<Consumed> {
  const waiter = { topic: look.topic, group: look.group, waiter: access.newId() };
  const endsAtMs = access.attempts.clock() + look.waitMs;
  let found: Consumed | "unknown" = "unknown";
  try {
    for (let registrations = 0; registrations < REGISTRATIONS_MAX; registrations += 1) {
      const registered = await access.monitor.register(waiter, look.consumer);
      if (registered === "too_many_waiters") return { kind: registered };
      const hasWaited = registrations > 0;
      found = await lookUntil(access, look, { waiter, endsAtMs, signal, hasWaited });
      if (found !== "unknown") return found;
    }
    throw new UpstreamError({
      dependency: "durable-object",
      fault: "refused",
      outcome: "not_applied",
    });
  } finally {
    const last = found !== "unknown" && found.kind === "messages" ? found : null;
    const wakesNext = last?.hasMore === true || signal.aborted;
    access.afterReply(({ monitor }) => monitor.done(waiter, wakesNext), last?.rest === "goes_on");
  }
}

interface Wait {
  readonly waiter: Waiter;
  readonly endsAtMs: number;
  readonly signal: AbortSignal;
  /** Whether this poll already waited before the monitor lost track of it. */
  readonly hasWaited: boolean;
}

async function lookUntil(
  access: StreamsAccess,
  look: FetchOptions,
  { waiter, endsAtMs, signal, hasWaited }: Wait,
): Promise<FetchResult | "unknown"> {
  const leftMs = () => Math.max(0, endsAtMs - access.attempts.clock());
  const lastLookMs = Math.min(LAST_LOOK_MS * (1 + access.random()), look.waitMs / 2);
  let attempts = within(access, access.attempts.deadline.remainingMs() - look.waitMs);
  let isLast = false;
  let nothing: FetchResult | null = null;
  for (let looks = 1; ; looks += 1) {
    const options: FetchOptions = {
      ...look,
      waitMs: leftMs() + 1,
      mayRest: isLast && look.waitMs >= IDLE_MS_MIN,
    };
    const how = looks === 1 ? lookUnlessIdle : lookForMessages;
    const found: FetchResult = await lookFor(access, options, attempts, how).catch(
      (error: unknown) => {
        // The poll ran out of subrequests because other consumers kept taking the messages that woke it. The caller
        // will poll again.
        if (nothing !== null && isUpstreamSubrequestLimit(error)) return nothing;
        throw error;
      },
    );
    if (found === nothing) return found;
    nothing = found;
    if (found.kind !== "messages") return found;
    if (found.messages.length > 0 || looks === LOOKS_MAX) {
      return { ...found, hasWaited: hasWaited || looks > 1 };
    }
    // An idle consumer needs no last fetch, because the next poll's check finds anything that a wake-up missed.
    const isFinal: boolean = isLast || found.rest !== undefined;
    const waitMs: number = leftMs() - (isFinal ? 0 : lastLookMs);
    const dueInMs: number | null =
      found.dueInMs === null ? null : Math.max(DUE_MS_MIN, found.dueInMs);
    const wake: Wake =
      waitMs <= 0 ? "over" : await orDisconnected(signal, wakeOf(access, waiter, waitMs, dueInMs));
    if (signal.aborted || wake === "dismissed" || (wake === "over" && isFinal)) return found;
    if (wake === "unknown") return wake;
    isLast ||= wake === "over";
    attempts = within(access, wake === "over" ? leftMs() : LOOK_MS);
  }
}

function within({ attempts }: StreamsAccess, ms: number): Attempts {
  const boundMs = Math.max(LOOK_MS_MIN, Math.min(ms, attempts.deadline.remainingMs()));
  return { ...attempts, deadline: deadlineAfter(attempts.clock, boundMs) };
}

/** Waits for a wake-up. Also returns `unknown` if the Durable Object restarted during the wait. */
async function wakeOf(
  { monitor }: StreamsAccess,
  waiter: Waiter,
  waitMs: number,
  dueInMs: number | null,
): Promise<Wake> {
  try {
    return await monitor.next(waiter, waitMs, dueInMs);
  } catch (error) {
    if (error instanceof UpstreamError) return "unknown";
    throw error;
  }
}

/** Resolves with `wake`, or with `over` as soon as the caller disconnects. */
async function orDisconnected(signal: AbortSignal, wake: Promise<Wake>): Promise<Wake> {
  if (signal.aborted) return "over";
  let stop = () => {};
  const gone = new Promise<Wake>((resolve) => {
    stop = () => resolve("over");
    signal.addEventListener("abort", stop);
  });
  try {
    return await Promise.race([wake, gone]);
  } finally {
    signal.removeEventListener("abort", stop);
  }
}
