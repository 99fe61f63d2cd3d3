/**
 * @module
 * Combines the calls made in one tick into as few requests as the store's limits allow. A batch is not a transaction.
 *
 * Invariants:
 *
 * 1. A batch never spans Worker requests (`tick.ts`).
 * 2. Each call has its own result, error and timeout. A request is aborted only when none of its calls is waiting any
 *    more.
 * 3. The limit on open connections counts requests, not calls.
 * 4. The calls of a request settle in one tick, also when they time out, so their next steps share a request again.
 */
import type { Deadline } from "../deadline.ts";
import { type Dependency, UpstreamError } from "../errors.ts";
import type { StoreLink, Timeouts } from "../store-calls/store-link.ts";
import { StoreTimer } from "../store-calls/store-timer.ts";
import type { RequestSlots } from "../store-calls/store-traffic.ts";
import { after, TimedOut, type Timer } from "../time.ts";
import { collectInTick } from "./tick.ts";

/** Timeouts that are at most this far apart fire together. */
const TIMEOUT_SLACK_MS = 10;

export interface BatchedStore<Command, Reply> {
  readonly dependency: Dependency;
  readonly link: StoreLink;
  /** A cheap command without any effect. */
  readonly probe: Command;
  /** Returns the current limits for one request. A command that exceeds `sizeMax` is sent alone. */
  limits(): { readonly commandsMax: number; readonly sizeMax: number };
  /** Returns a command's size in the unit of `sizeMax`, or Infinity if the command must be sent alone. */
  sizeOf(command: Command): number;
  /**
   * Sends one request, and returns a reply or an error for each command, in order.
   *
   * @throws UpstreamError when the request fails as a whole
   */
  send(
    commands: readonly Command[],
    signal: AbortSignal | null,
  ): Promise<readonly (Reply | UpstreamError)[]>;
}

export interface CallScope {
  readonly traffic: RequestSlots;
  readonly deadline: Deadline;
  /**
   * The timeout, measured from when the request is sent. It is extended if the store's estimated response time is
   * longer (see `store-link.ts`).
   */
  readonly timeoutMs: number;
  /** Upper bound on the timeout, however slow the store is to respond. The deadline always applies as well. */
  readonly timeoutMaxMs?: number | undefined;
  /** Whether the caller fails open on a timeout (see `Timeouts`). */
  readonly failsOpen?: boolean | undefined;
}

interface Call<Command, Reply> {
  readonly command: Command;
  readonly scope: CallScope;
  /** Settles the call. Any later result or error is ignored. */
  readonly resolve: (reply: Reply) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Returns a function that sends a command without retrying, and rejects with an `UpstreamError` on failure. Concurrent
 * Worker requests can safely use the same function, because their commands are never batched together.
 */
export function batcher<Command, Reply>(
  store: BatchedStore<Command, Reply>,
): (command: Command, scope: CallScope) => Promise<Reply> {
  const collect = collectInTick<Call<Command, Reply>>((calls) => {
    for (const batch of splitIntoBatches(store, calls)) dispatch(store, batch);
  });
  return (command, scope) =>
    new Promise((resolve, reject) => {
      const fail = (error: unknown) => reject(store.link.outage.explain(error, scope.deadline));
      collect({ command, scope, resolve, reject: fail });
    });
}

function splitIntoBatches<Command, Reply>(
  store: BatchedStore<Command, Reply>,
  calls: readonly Call<Command, Reply>[],
): readonly (readonly Call<Command, Reply>[])[] {
  if (calls.length === 1) return [calls];
  const { commandsMax, sizeMax } = store.limits();
  const batches: Call<Command, Reply>[][] = [];
  let currentBatch: Call<Command, Reply>[] = [];
  let currentBatchSize = 0;
  for (const call of calls) {
    const size = store.sizeOf(call.command);
    if (size > sizeMax) {
      batches.push([call]);
      continue;
    }
    if (currentBatch.length >= commandsMax || currentBatchSize + size > sizeMax) {
      currentBatch = [];
      currentBatchSize = 0;
    }
    if (currentBatch.length === 0) batches.push(currentBatch);
    currentBatch.push(call);
    currentBatchSize += size;
  }
  return batches;
}

/**
 * Sends a batch. Each library call has its own traffic counters: the request is charged to the first call, and all
 * calls count the round trip.
 */
function dispatch<Command, Reply>(
  store: BatchedStore<Command, Reply>,
  calls: readonly Call<Command, Reply>[],
): void {
  const [chargedTraffic, ...otherTraffic] = new Set(calls.map(({ scope }) => scope.traffic));
  const sent = chargedTraffic?.run(store.dependency, () => {
    const completion = sendBatch(store, calls);
    for (const traffic of otherTraffic) traffic.join(store.dependency, completion);
    return completion;
  });
  sent?.catch((error: unknown) => {
    for (const call of calls) call.reject(error);
  });
}

interface TimedCall<Command, Reply> extends Timeouts {
  readonly call: Call<Command, Reply>;
}

/** Sends one request, with the longest timeout of its calls. Resolves when every call has settled. */
async function sendBatch<Command, Reply>(
  store: BatchedStore<Command, Reply>,
  batch: readonly Call<Command, Reply>[],
): Promise<void> {
  const { dependency, link } = store;
  const calls: TimedCall<Command, Reply>[] = [];
  for (const call of batch) {
    const timeoutMaxMs = Math.min(
      call.scope.timeoutMaxMs ?? Number.POSITIVE_INFINITY,
      call.scope.deadline.remainingMs(),
    );
    const { deadline, failsOpen } = call.scope;
    const baseMs = link.outage.readTimeoutMs(deadline) ?? call.scope.timeoutMs;
    const timeoutMs = link.resolveTimeout({ timeoutMs: baseMs, timeoutMaxMs });
    if (typeof timeoutMs === "number") calls.push({ call, timeoutMs, timeoutMaxMs, failsOpen });
    else call.reject(timeoutMs);
  }
  if (calls.length === 0) return;

  const toFailure = (error: unknown) => {
    if (error instanceof UpstreamError) return error;
    const fault = error instanceof TimedOut ? "timeout" : "unreachable";
    return new UpstreamError({ dependency, fault, outcome: "unknown" });
  };
  const longestTimeouts = {
    timeoutMs: Math.max(...calls.map((timed) => timed.timeoutMs)),
    timeoutMaxMs: Math.max(...calls.map((timed) => timed.timeoutMaxMs)),
    failsOpen: calls.some((timed) => timed.failsOpen),
  };
  const deadlines = calls.map(({ call }) => call.scope.deadline);
  const timers: Timer[] = [];
  const timeOutAfter = (ms: number, dueCalls: readonly TimedCall<Command, Reply>[]) => {
    const timer = new StoreTimer({ clock: link.clock, after, deadlines });
    timers.push(timer);
    timer.start(ms, () => {
      for (const timed of dueCalls) {
        const graceMs = link.graceMs({ ...timed, timeoutMs: ms });
        if (graceMs > 0) timeOutAfter(graceMs, [{ ...timed, failsOpen: false }]);
        else timed.call.reject(toFailure(new TimedOut()));
      }
    });
  };
  for (const [ms, dueCalls] of calls.length > 1 ? shorterTimeouts(calls, longestTimeouts) : []) {
    timeOutAfter(ms, dueCalls);
  }
  const commands = calls.map(({ call }) => call.command);
  try {
    const send = (signal: AbortSignal | null) => store.send(commands, signal);
    const probe = (signal: AbortSignal | null) => store.send([store.probe], signal);
    const results = await link.request({ ...longestTimeouts, deadlines, send, probe, toFailure });
    for (const [index, result] of results.entries()) {
      if (result instanceof UpstreamError) calls[index]?.call.reject(result);
      else calls[index]?.call.resolve(result);
    }
  } catch (error) {
    for (const { call } of calls) call.reject(error);
  } finally {
    for (const timer of timers) timer.cancel();
  }
}

/** Returns the calls that may time out before their request does, grouped by similar timeouts. */
function shorterTimeouts<Command, Reply>(
  calls: readonly TimedCall<Command, Reply>[],
  request: Timeouts,
): ReadonlyMap<number, readonly TimedCall<Command, Reply>[]> {
  const callTimeouts = calls.map((call) => {
    const { timeoutMs, timeoutMaxMs, failsOpen } = call;
    // The link extends the request's timeout while it waits for a connection, up to `timeoutMaxMs`. The link's grace
    // period applies only to calls that fail open.
    const isShorter =
      timeoutMs < request.timeoutMs - TIMEOUT_SLACK_MS || (request.failsOpen && !failsOpen);
    return { call, ms: isShorter ? timeoutMs : timeoutMaxMs };
  });
  const groups = new Map<number, TimedCall<Command, Reply>[]>();
  let groupMs = request.timeoutMaxMs;
  for (const { call, ms } of callTimeouts.sort((a, b) => b.ms - a.ms)) {
    if (ms < groupMs - TIMEOUT_SLACK_MS) {
      groupMs = ms;
      groups.set(groupMs, []);
    }
    groups.get(groupMs)?.push(call);
  }
  return groups;
}
