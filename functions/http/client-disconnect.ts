/**
 * @module
 * Detects that a long-polling client has disconnected, so that messages or a lock are not handed to it and lost.
 *
 * Who closes a connection in the usual way only says that they will send no more. Cloudflare's network then aborts the signal
 * of the request, but a runtime on the other end of the socket notices it only when it writes. So a reply to somebody who has
 * waited begins with bytes that mean nothing, and what it waited for follows a moment later. There are several, because who
 * leaves after one of them is noticed with the next.
 */
import { sleep } from "../../shared/kernel/time.ts";
import type { Deps } from "../runtime/deps.ts";
import type { LateReply } from "./reply.ts";

/** For a caller who is ready to wait, an answer that took so long counts as a wait, whatever the time was spent on. */
const SLOW_MS = 100;
/** How many bytes that mean nothing are written, one after the other. */
export const PROBES = 3;

/**
 * Whether the client may have gone unnoticed. Who had to wait for something to happen may, however short the wait was: a
 * deployment stops consumers at any moment. Who was served at once is taken to be there.
 */
export function mayHaveGone({
  hasWaited,
  tookMs,
}: {
  hasWaited: boolean;
  tookMs: number;
}): boolean {
  return hasWaited || tookMs >= SLOW_MS;
}

/** Whether the client is still there. Call it after each of the `PROBES`. */
export async function isStillThere(signal: AbortSignal): Promise<boolean> {
  // The runtime hears of it in one turn of its event loop, and tells it in the next. Longer waits make a lock that many wait
  // for slow, and give clients more time to leave.
  await sleep(0);
  await sleep(0);
  return !signal.aborted;
}

/** Work that goes on when the client leaves. The platform ends all other work of the request at once. */
export function outliving<Result>(
  { waitUntil }: Pick<Deps, "waitUntil">,
  work: Promise<Result>,
): Promise<Result> {
  waitUntil(work.catch(() => undefined));
  return work;
}

const ENCODER = new TextEncoder();
const SPACE = 0x20;

/** The body of a late reply: JSON after some spaces, unless the client has gone. */
export function sendUnlessGone(
  { json, giveBack }: LateReply,
  signal: AbortSignal,
  { waitUntil }: Pick<Deps, "waitUntil">,
): ReadableStream {
  const announced = json();
  const bytes = ENCODER.encode(" ".repeat(PROBES) + announced);
  const { readable, writable } = new FixedLengthStream(bytes.length);
  const writer = writable.getWriter();
  const isThere = (probe: number) =>
    writer.write(bytes.subarray(probe, probe + 1)).then(
      () => isStillThere(signal),
      () => false,
    );
  const send = async () => {
    for (let probe = 0; probe < PROBES; probe += 1) {
      if (await isThere(probe)) continue;
      giveBack();
      return await writer.abort();
    }
    const rest = bytes.subarray(PROBES);
    const text = json();
    if (text !== announced) ENCODER.encodeInto(text, rest.fill(SPACE));
    await writer.write(rest);
    await writer.close();
  };
  waitUntil(send().catch(() => undefined));
  return readable;
}
