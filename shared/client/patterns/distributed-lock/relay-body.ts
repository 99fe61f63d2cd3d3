/**
 * @module
 * Relays the body of a response to its reader, so that a lock can be released when that body ends.
 */

import {
  BODY_CANCEL_GRACE_MS,
  BODY_DISCARD_MS,
  BODY_FIRST_READ_MS,
  BODY_IDLE_MS,
  BODY_RELEASE_WAIT_MS,
  DISCARD_BATCH,
} from "../../limits.ts";
import { onAbort, pause } from "../../platform/abortable.ts";

/** If one relay reads directly from another, the inner one learns at once that the reader is gone, even without `held.lock`. */
const abandonByBody = /* @__PURE__ */ new WeakMap<ReadableStream, AbortController>();

/** Also true where a framework has replaced the global `Response`, but `fetch` still returns the original. */
export function isResponse(value: unknown): value is Response {
  return value instanceof Response || Object.prototype.toString.call(value) === "[object Response]";
}

/** The two steps that end a body early. Either the relay or its caller can abort them. */
interface RelayControllers {
  /**
   * The reader is gone. The rest of the source is discarded, and the relayed body fails, so that a truncated body never
   * looks complete.
   */
  readonly abandon: AbortController;
  /** The source has had its time to end, and is canceled. */
  readonly cutOff: AbortController;
}

/**
 * Returns a stream with the chunks of `source`, and calls `release` once `source` has ended or failed. If it had to
 * be canceled, `release` follows after a grace period.
 *
 * @param lost if it is aborted, the returned stream fails instead of ending
 * @param release must not reject
 */
export function relayBody(
  source: ReadableStream,
  { abandon, cutOff, lost }: RelayControllers & { readonly lost: AbortSignal },
  release: () => Promise<void>,
): { readonly body: ReadableStream; readonly released: Promise<void> } {
  const reader = source.getReader();
  const abandoned = abandon.signal;
  const giveUp = (why: string) => abandon.abort(new DOMException(why, "AbortError"));
  let lastRead: Promise<ReadableStreamReadResult<unknown>> | undefined;
  let hasEnded = false;
  let grace: Promise<void> | undefined;
  const startIdleTimer = (idleMs: number) =>
    setTimeout(() => giveUp(`The response was not read for ${idleMs} ms.`), idleMs);
  let idleTimer = startIdleTimer(BODY_FIRST_READ_MS);
  const unlisten = onAbort(abandoned, () => {
    abandonByBody.get(source)?.abort(abandoned.reason);
    void discard(reader, lastRead, () => cutOff.abort(abandoned.reason));
  });
  onAbort(cutOff.signal, () => {
    abandon.abort(cutOff.signal.reason);
    grace = pause(BODY_CANCEL_GRACE_MS);
    reader.cancel(abandoned.reason).catch(() => undefined);
  });
  // The returned stream fails only after the grace period, so that an outer lock is held through it too.
  const ended = reader.closed.catch(() => undefined).then(() => grace);
  const released = ended.then(() => {
    hasEnded = true;
    clearTimeout(idleTimer);
    unlisten();
    return release();
  });
  /** A visitor who has seen the body end expects a free lock, but must not wait long for a store that is down. */
  const awaitRelease = async () => {
    await ended;
    const done = new AbortController();
    void released.then(() => done.abort());
    await pause(BODY_RELEASE_WAIT_MS, done.signal);
  };
  const pull = async (controller: ReadableStreamDefaultController) => {
    clearTimeout(idleTimer);
    try {
      abandoned.throwIfAborted();
      lastRead = reader.read();
      const { done, value } = await lastRead;
      abandoned.throwIfAborted();
      if (!done) {
        if (!hasEnded) idleTimer = startIdleTimer(BODY_IDLE_MS);
        return controller.enqueue(value);
      }
    } catch (error) {
      await awaitRelease();
      throw error;
    }
    await awaitRelease();
    lost.throwIfAborted();
    controller.close();
  };
  const cancel = () => giveUp("The response was canceled.");
  // Without a buffer, each `pull` means that the reader is waiting.
  const body = new ReadableStream({ pull, cancel }, { highWaterMark: 0 });
  abandonByBody.set(body, abandon);
  return { body, released };
}

/** Reads to the end, so that the stream's writer can finish, and calls `cancel` if that takes too long. Never rejects. */
async function discard(
  reader: ReadableStreamDefaultReader,
  lastRead: Promise<unknown> | undefined,
  cancel: () => void,
): Promise<void> {
  const timer = setTimeout(cancel, BODY_DISCARD_MS);
  try {
    // workerd's own streams allow only one read at a time.
    await lastRead;
    for (let chunks = 1; !(await reader.read()).done; chunks += 1) {
      if (chunks % DISCARD_BATCH === 0) await pause(1);
    }
  } catch {
    // A body that fails has ended too.
  } finally {
    clearTimeout(timer);
  }
}
