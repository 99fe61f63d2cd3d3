/**
 * @module
 * Lets the writers of one key in an isolate take turns. This is not needed for safety: concurrent writers only
 * preempt each other, and with many of them some would reach their deadline.
 *
 * Each writer polls whether it is its turn, because on Workers a request must not await a promise of another request. A
 * writer that stops without releasing its turn is skipped after a timeout.
 */
import type { Attempts } from "../../shared/kernel/attempts.ts";

/** How often a waiting writer polls: short compared to a round trip. */
const LOOK_MS = 2;
/**
 * A writer that has not polled for so long is skipped. So one that is writing blocks the others no longer than this.
 */
const GONE_MS = 500;

interface Turn {
  seenAtMs: number;
}

export class KeyMutex {
  readonly #queues = new Map<string, Turn[]>();

  /** Runs `work` when it is the caller's turn. */
  async take<Result>(
    name: string,
    { clock, sleep, deadline }: Pick<Attempts, "clock" | "sleep" | "deadline">,
    work: () => Promise<Result>,
  ): Promise<Result> {
    const turn = { seenAtMs: clock() };
    const queue = this.#queues.get(name) ?? [];
    this.#queues.set(name, queue);
    queue.push(turn);
    try {
      // With three quarters of its time gone, it writes out of turn rather than not at all.
      const lastMs = deadline.remainingMs() / 4;
      while (!isFirst(queue, turn, clock()) && deadline.remainingMs() > lastMs) {
        await sleep(LOOK_MS);
        turn.seenAtMs = clock();
      }
      return await work();
    } finally {
      remove(queue, turn);
      if (queue.length === 0 && this.#queues.get(name) === queue) this.#queues.delete(name);
    }
  }
}

function isFirst(queue: Turn[], turn: Turn, nowMs: number): boolean {
  for (let first = queue[0]; first !== undefined && first !== turn; first = queue[0]) {
    if (Math.abs(nowMs - first.seenAtMs) < GONE_MS) return false;
    queue.shift();
  }
  return true;
}

function remove(queue: Turn[], turn: Turn): void {
  const place = queue.indexOf(turn);
  if (place >= 0) queue.splice(place, 1);
}
