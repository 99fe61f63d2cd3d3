/**
 * @module
 * Sends the calls that one tick makes to a store in as few requests as its limits allow. A batch is not a transaction.
 *
 * Invariants:
 *
 * 1. A batch never spans Worker requests (`tick.ts`).
 * 2. Each call has its own result, error and timeout. A request is aborted only when none of its calls is waiting any more.
 * 3. The circuit breaker and the limit on open connections count requests, not calls.
 * 4. The calls of a request settle in one tick, also when they time out, so their next steps share a request again.
 */
import type { Breaker } from "./circuit-breaker.ts";
import type { Deadline } from "./deadline.ts";
import { type Dependency, SUBREQUESTS, UpstreamError, type UpstreamFault } from "./errors.ts";
import type { StoreTraffic } from "./store-call-counter.ts";
import { collectInTick } from "./tick.ts";
import { after, type Clock, type Timer } from "./time.ts";

/** Timeouts that are at most this far apart fire together. */
const TIMEOUT_SLACK_MS = 10;

export interface BatchedStore<Command, Reply> {
  readonly dependency: Dependency;
  readonly breaker: Breaker;
  readonly clock: Clock;
  /** The most that one request may carry now. A larger command is sent alone. */
  limits(): { readonly commandsMax: number; readonly sizeMax: number };
  /** In the unit of `sizeMax`. Infinity for a command that must not share a request. */
  sizeOf(command: Command): number;
  /**
   * Sends one request, and returns a reply or an error for each command, in order.
   *
   * @param signal creates the signal that fires when all calls have timed out
   * @throws UpstreamError when the request fails as a whole
   */
  send(
    commands: readonly Command[],
    signal: () => AbortSignal,
  ): Promise<readonly (Reply | UpstreamError)[]>;
}

export interface CallScope {
  readonly traffic: StoreTraffic;
  readonly deadline: Deadline;
  /** Starts when the request is sent. The deadline bounds it as well. */
  readonly timeoutMs: number;
}

interface Call<Command, Reply> extends CallScope {
  readonly command: Command;
  /** Only the first result counts. */
  readonly settle: (result: Reply | UpstreamError) => void;
  readonly reject: (error: unknown) => void;
}

/** Returns a function that sends one command once, and rejects with an `UpstreamError`. It can outlive requests. */
export function batcher<Command, Reply>(
  store: BatchedStore<Command, Reply>,
): (command: Command, scope: CallScope) => Promise<Reply> {
  const collect = collectInTick<Call<Command, Reply>>((calls) => {
    for (const batch of split(store, calls)) dispatch(store, batch);
  });
  return (command, { traffic, deadline, timeoutMs }) =>
    new Promise((resolve, reject) => {
      const settle = (result: Reply | UpstreamError) =>
        result instanceof UpstreamError ? reject(result) : resolve(result);
      collect({ command, traffic, deadline, timeoutMs, settle, reject });
    });
}

function split<Command, Reply>(
  store: BatchedStore<Command, Reply>,
  calls: readonly Call<Command, Reply>[],
): readonly (readonly Call<Command, Reply>[])[] {
  if (calls.length === 1) return [calls];
  const { commandsMax, sizeMax } = store.limits();
  const batches: Call<Command, Reply>[][] = [];
  let open: Call<Command, Reply>[] = [];
  let openSize = 0;
  for (const call of calls) {
    const size = store.sizeOf(call.command);
    if (size > sizeMax) {
      batches.push([call]);
      continue;
    }
    if (open.length >= commandsMax || openSize + size > sizeMax) {
      open = [];
      openSize = 0;
    }
    if (open.length === 0) batches.push(open);
    open.push(call);
    openSize += size;
  }
  return batches;
}

/** Each library call has a count of its own. The first one pays for the request, and all count the round trip. */
function dispatch<Command, Reply>(
  store: BatchedStore<Command, Reply>,
  calls: readonly Call<Command, Reply>[],
): void {
  const [payer, ...others] = new Set(calls.map(({ traffic }) => traffic));
  const sent = payer?.run(store.dependency, () => {
    const ended = exchange(store, calls);
    for (const traffic of others) traffic.join(store.dependency, ended);
    return ended;
  });
  sent?.catch((error: unknown) => {
    for (const call of calls) call.reject(error);
  });
}

/** Resolves when every call has settled. */
function exchange<Command, Reply>(
  store: BatchedStore<Command, Reply>,
  batch: readonly Call<Command, Reply>[],
): Promise<void> {
  const { dependency, breaker, clock } = store;
  const notSent = (fault: UpstreamFault) =>
    new UpstreamError({ dependency, fault, outcome: "not_applied" });
  const calls: Bounded<Command, Reply>[] = [];
  for (const call of batch) {
    const boundMs = Math.floor(Math.min(call.timeoutMs, call.deadline.remainingMs()));
    if (boundMs > 0) calls.push({ call, boundMs });
    else call.settle(notSent("timeout"));
  }
  if (calls.length > 0 && breaker.admits(clock())) return request(store, calls);
  for (const { call } of calls) call.settle(notSent("circuit_open"));
  return Promise.resolve();
}

interface Bounded<Command, Reply> {
  readonly call: Call<Command, Reply>;
  readonly boundMs: number;
}

async function request<Command, Reply>(
  store: BatchedStore<Command, Reply>,
  calls: readonly Bounded<Command, Reply>[],
): Promise<void> {
  const { dependency, breaker, clock } = store;
  const longestMs = Math.max(...calls.map(({ boundMs }) => boundMs));
  const timers: Timer[] = [];
  let controller: AbortController | undefined;
  const signal = () => {
    controller ??= new AbortController();
    return controller.signal;
  };
  try {
    const results = await new Promise<readonly (Reply | UpstreamError)[]>((resolve, reject) => {
      for (const [boundMs, due] of byTimeout(calls)) {
        const timeOut = () => {
          const error = new UpstreamError({ dependency, fault: "timeout", outcome: "unknown" });
          if (boundMs < longestMs) for (const call of due) call.settle(error);
          else {
            reject(error);
            controller?.abort();
          }
        };
        timers.push(after(boundMs, timeOut));
      }
      const commands = calls.map(({ call }) => call.command);
      store.send(commands, signal).then(resolve, reject);
    });
    breaker.succeeded();
    for (const [index, result] of results.entries()) calls[index]?.call.settle(result);
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    if (error.storeCode !== SUBREQUESTS) breaker.failed(error.fault, longestMs, clock());
    for (const { call } of calls) call.settle(error);
  } finally {
    for (const timer of timers) timer.cancel();
  }
}

/** Groups calls with similar timeouts under the longest of them. */
function byTimeout<Command, Reply>(
  calls: readonly Bounded<Command, Reply>[],
): ReadonlyMap<number, readonly Call<Command, Reply>[]> {
  const groups = new Map<number, Call<Command, Reply>[]>();
  let groupMs = Number.POSITIVE_INFINITY;
  for (const { call, boundMs } of [...calls].sort((a, b) => b.boundMs - a.boundMs)) {
    if (boundMs < groupMs - TIMEOUT_SLACK_MS) {
      groupMs = boundMs;
      groups.set(groupMs, []);
    }
    groups.get(groupMs)?.push(call);
  }
  return groups;
}
