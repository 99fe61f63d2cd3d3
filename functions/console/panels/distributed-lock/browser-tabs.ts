/**
 * @module
 * Every browser window that shows this demo competes for the same lock, and the holder sends heartbeats. A closed
 * window releases nothing, like a crashed process: its lease expires, and the next waiter gets the lock.
 */
import { signal } from "@preact/signals";
import { newId } from "../../../../shared/client/platform/new-id.ts";
import { isIdle } from "../../app/idle.ts";
import type { DemoContext } from "../../demo-runtime/demo-context.ts";
import { InvariantCheck } from "../../demo-runtime/invariant-check.ts";
import { Trace } from "../../demo-runtime/timeline-events.ts";
import { createLock } from "./locks.ts";

export const WINDOW_TTL_MS = 3_000;
/** The timeline's lanes: one for this window, and one for all other windows. */
export const WINDOW_LANES = ["this one", "another"] as const;
/**
 * How long one acquire request waits. It is short, because the local stack leaves a closed window in the queue until
 * its request ends.
 */
const WAIT_MS = 8_000;

interface ObservedLock {
  readonly holder: { readonly isMe: boolean; readonly fence: number } | null;
  /** When the lease ends without a further heartbeat. */
  readonly untilMs: number;
  /** The waiters in queue order, with true for this window. */
  readonly line: readonly boolean[];
}

export class Windows {
  readonly seen = signal<ObservedLock>({ holder: null, untilMs: 0, line: [] });
  /** The lease of this window. */
  readonly mine = signal<{ lease: string; fence: number; isInherited: boolean } | null>(null);
  /** Checks that each lease of this window has a higher token than any that it has seen before. */
  readonly rising = new InvariantCheck();
  readonly trace = new Trace();
  readonly #context: DemoContext;
  readonly #lock: ReturnType<typeof createLock>;
  /** The last lease of another window. Its expiry is tracked only while this window is waiting. */
  #otherLease = { fence: 0, untilMs: Number.POSITIVE_INFINITY };
  #shouldYield = false;

  /** @param isShown this window competes only while it returns true */
  constructor(context: DemoContext, isShown: () => boolean) {
    this.#context = context;
    this.#lock = createLock(context, "windows", "windows");
    // A request that reuses its id keeps its place in the queue.
    let requestId = newId();
    this.#every(20, isShown, async () => {
      if (this.mine.value !== null) return;
      const options = { ttlMs: WINDOW_TTL_MS, waitMs: WAIT_MS, requestId };
      const { data, error } = await this.#lock.acquire("window", options);
      if (error?.code !== "held") requestId = newId();
      if (error?.retryable === false) throw new Error(error.detail);
      if (data === undefined) return error.code === "held" ? undefined : context.pause(1_000);
      if (!isShown()) return void (await this.#lock.release(data.lease));
      const isInherited = this.#otherLease.untilMs < performance.now();
      if (this.#otherLease.fence > 0) this.rising.check(data.fence > this.#otherLease.fence);
      if (isInherited) this.trace.mark("lease expired", "good");
      this.#otherLease.untilMs = Number.POSITIVE_INFINITY;
      this.mine.value = { lease: data.lease, fence: data.fence, isInherited };
    });
    this.#every(700, isShown, async () => {
      const mine = this.mine.value;
      const result = mine && (await this.#lock.heartbeat(mine.lease));
      if (result?.error?.retryable === false && this.mine.value === mine) this.mine.value = null;
    });
    this.#every(250, isShown, () => this.#pollLock());
  }

  /** Opens this page in a second window, and hands the lock to that window so that the user can close it. */
  openAnother(): void {
    const left = screenX + outerWidth - 480;
    // The new window inherits the current tab's `sessionStorage`, which includes the API key.
    const opened = open(location.href, "_blank", `popup,width=480,height=860,left=${left}`);
    if (opened === null)
      throw new Error("The browser blocked the window. Allow pop-ups for this site.");
    this.#shouldYield = true;
  }

  async passOn(): Promise<void> {
    const mine = this.mine.value;
    if (mine === null) return;
    await this.#lock.release(mine.lease);
    if (this.mine.value === mine) this.mine.value = null;
  }

  async #pollLock(): Promise<void> {
    const sentAtMs = performance.now();
    const state = await this.#lock.state();
    if (state === undefined) return;
    const me = this.#lock.ownerOf("window");
    const untilMs = sentAtMs + (state.expiresInMs ?? 0);
    const holder = state.holder ? { isMe: state.holder === me, fence: state.fence ?? 0 } : null;
    this.seen.value = { holder, untilMs, line: state.waiters.map(({ owner }) => owner === me) };
    this.trace.bar(WINDOW_LANES[0], holder?.isMe ? "var(--c1)" : null);
    this.trace.bar(WINDOW_LANES[1], holder?.isMe === false ? "var(--c2)" : null);
    if (holder?.isMe === false) {
      this.#otherLease = { fence: holder.fence, untilMs };
      this.#shouldYield = false;
    } else if (this.#shouldYield && state.waiting > 0) await this.passOn();
  }

  #every(pauseMs: number, isShown: () => boolean, round: () => Promise<void>): void {
    const { pause, run, signal: closed } = this.#context;
    run(async () => {
      while (!closed.aborted) {
        if (isShown()) await round();
        else this.#otherLease.untilMs = Number.POSITIVE_INFINITY;
        // A hidden tab continues until it is idle, because only one of two tabs is visible.
        const keepsRunning = isShown() && !isIdle.peek();
        await (keepsRunning ? new Promise((resolve) => setTimeout(resolve, pauseMs)) : pause(250));
      }
    });
  }
}
