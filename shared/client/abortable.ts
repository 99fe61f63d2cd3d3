/**
 * @module
 * Pauses and requests that can be aborted, and that leave no timer or listener behind.
 */
import { exponentialDelayMs } from "../kernel/backoff.ts";

/** A timer with a longer delay fires at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;
const BACKOFF_MS_FIRST = 100;
const BACKOFF_MS_MAX = 10_000;

/**
 * No cache may answer: Next.js would write what it has read into a built page. A Worker with an old compatibility date
 * throws on this option, so it is only given where a `Request` has it.
 */
const UNCACHED: RequestInit = /* @__PURE__ */ uncached();

function uncached(): RequestInit {
  try {
    return { cache: new Request("http://a", { cache: "no-store" }).cache };
  } catch {
    return {};
  }
}

/** The pause after so many failures in a row. */
export const backoffMs = (failures: number): number =>
  exponentialDelayMs(failures, { firstMs: BACKOFF_MS_FIRST, maxMs: BACKOFF_MS_MAX });

export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

export interface Timeout {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Sends one request and reads its answer. Never hangs, whatever `fetch` does: it rejects after `timeoutMs`, and with the
 * reason of `signal`.
 *
 * @param isStream the signal also ends what is read after the answer
 */
export async function exchange<Result>(
  fetch: Fetch,
  url: string,
  init: RequestInit,
  read: (response: Response) => Promise<Result>,
  { timeoutMs, signal }: Timeout,
  isStream?: boolean,
): Promise<Result> {
  const request = new AbortController();
  // `AbortSignal.timeout` would let a Node process end that waits for nothing else.
  const timer = setTimeout(
    () => request.abort(new Error(`no response within ${wholeMs(timeoutMs)} ms`)),
    wholeMs(timeoutMs),
  );
  const unlisten = onAbort(signal, () => request.abort(signal?.reason));
  const stopped = new Promise<never>((_, reject) =>
    onAbort(request.signal, () => reject(request.signal.reason)),
  );
  const answer = async () =>
    read(await fetch(url, { ...UNCACHED, ...init, signal: request.signal }));
  try {
    return await Promise.race([answer(), stopped]);
  } finally {
    clearTimeout(timer);
    if (!isStream) unlisten();
  }
}

/** Ends early, and without an error, when the signal is aborted. */
export async function pause(ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return;
  await new Promise<void>((resolve) => {
    const end = () => {
      clearTimeout(timer);
      unlisten();
      resolve();
    };
    const timer = setTimeout(end, wholeMs(ms));
    const unlisten = onAbort(signal, end);
  });
}

/** Calls `listener` once, at once if the signal is aborted already. Returns what removes the listener. */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): () => void {
  if (signal?.aborted) listener();
  else signal?.addEventListener("abort", listener, { once: true });
  return () => signal?.removeEventListener("abort", listener);
}

function wholeMs(ms: number): number {
  return Math.min(TIMER_MS_MAX, Math.max(0, Math.floor(ms))) || 0;
}
