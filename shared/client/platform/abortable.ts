/**
 * @module
 * Pauses and requests that can be aborted, and that leave no timer or listener behind.
 */
import { exponentialDelayMs } from "../../kernel/backoff.ts";
import { type After, after } from "../../kernel/time.ts";

/** A timer with a longer delay fires at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;
const BACKOFF_MS_FIRST = 100;
const BACKOFF_MS_MAX = 10_000;

/**
 * Bypasses caches, because Next.js would otherwise bake the response into a prerendered page. A Worker with an old
 * compatibility date throws on this option, so it is set only where `Request` supports it.
 */
const NO_STORE_INIT: RequestInit = /* @__PURE__ */ buildNoStoreInit();

function buildNoStoreInit(): RequestInit {
  try {
    return { cache: new Request("http://a", { cache: "no-store" }).cache };
  } catch {
    return {};
  }
}

/** Returns the backoff after this many consecutive failures. */
export const backoffMs = (failures: number): number =>
  exponentialDelayMs(failures, { firstMs: BACKOFF_MS_FIRST, maxMs: BACKOFF_MS_MAX });

export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

export interface Timeout {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Sends one request and reads its response. It never hangs, whatever `fetch` does: it rejects after `timeoutMs`, or
 * with the reason of `signal`.
 *
 * @param isStream whether `signal` also aborts the body, which is read after this function returns
 */
export async function fetchWithTimeout<Result>(
  fetch: Fetch,
  url: string,
  init: RequestInit,
  read: (response: Response) => Promise<Result>,
  { timeoutMs, signal }: Timeout,
  isStream?: boolean,
): Promise<Result> {
  const request = new AbortController();
  // `AbortSignal.timeout` would not keep a Node process alive.
  const timer = setTimeout(
    () => request.abort(new Error(`no response within ${toTimerDelayMs(timeoutMs)} ms`)),
    toTimerDelayMs(timeoutMs),
  );
  const unlisten = onAbort(signal, () => request.abort(signal?.reason));
  const aborted = new Promise<never>((_, reject) =>
    onAbort(request.signal, () => reject(request.signal.reason)),
  );
  const fetchAndRead = async () =>
    read(await fetch(url, { ...NO_STORE_INIT, ...init, signal: request.signal }));
  try {
    return await Promise.race([fetchAndRead(), aborted]);
  } finally {
    clearTimeout(timer);
    if (!isStream) unlisten();
  }
}

/** Sleeps for `ms`. Resolves early, without an error, if the signal is aborted. */
export async function pause(
  ms: number,
  signal?: AbortSignal,
  startTimer: After = after,
): Promise<void> {
  if (signal?.aborted) return;
  await new Promise<void>((resolve) => {
    const end = () => {
      timer.cancel();
      unlisten();
      resolve();
    };
    const timer = startTimer(toTimerDelayMs(ms), end);
    const unlisten = onAbort(signal, end);
  });
}

/**
 * Calls `listener` once on abort, or immediately if the signal is already aborted. Returns a function that removes the
 * listener.
 */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): () => void {
  if (signal?.aborted) listener();
  else signal?.addEventListener("abort", listener, { once: true });
  return () => signal?.removeEventListener("abort", listener);
}

function toTimerDelayMs(ms: number): number {
  return Math.min(TIMER_MS_MAX, Math.max(0, Math.floor(ms))) || 0;
}
