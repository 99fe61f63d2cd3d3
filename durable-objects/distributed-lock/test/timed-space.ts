import type { After } from "../../../shared/kernel/time.ts";
import type { Sql } from "../../sql.ts";
import { ForcedReleaseLog } from "../forced-release-log.ts";
import type { SendSteps } from "../lock-node.ts";
import { LockRows } from "../lock-rows.ts";
import { LockSpace } from "../lock-space.ts";
import { BatchScheduler, NodeBatcher } from "../node-batcher.ts";
import type { AcquireRequest } from "../queue/lock-queue.ts";

interface Planned {
  readonly atMs: number;
  readonly work: () => void;
}

const START_MS = 1_000_000;
const TTL_MS = 60_000;

/** A space on real stores, with a manual clock. */
export class TimedSpace {
  readonly space: LockSpace;
  /** Requests to the nodes. */
  requests = 0;
  #nowMs = START_MS;
  #planned: Planned[] = [];
  #open = 0;
  #ids = 0;

  constructor(sql: Sql, sendTo: readonly ((object: string) => SendSteps)[]) {
    const clock = () => this.#nowMs;
    const newId = () => `id${++this.#ids}`;
    const rows = new LockRows(sql, newId);
    const after: After = (ms, work) => {
      const planned = { atMs: this.#nowMs + ms, work };
      this.#planned.push(planned);
      return {
        cancel: () => {
          this.#planned = this.#planned.filter((other) => other !== planned);
        },
      };
    };
    const gate = new BatchScheduler(after);
    const nodes = sendTo.map((send, at) => {
      return new NodeBatcher(`n${at}`, clock, this.#counted(send(rows.object)), gate);
    });
    const forceLog = new ForcedReleaseLog(sql);
    const deps = { rows, forceLog, nodes, clock, random: () => 0.5, newId, after };
    this.space = new LockSpace({ ...deps, turn: aMoment });
  }

  /** Timers that have not expired. */
  get timers(): number {
    return this.#planned.length;
  }

  acquire(owner: string, more: Partial<AcquireRequest> = {}) {
    const id = `${owner}${++this.#ids}`;
    const request = { lock: "a", owner, ttlMs: TTL_MS, waitMs: 0, maxHoldMs: 10 * TTL_MS };
    const call = { request: id, call: id, isRemembered: false, waitedMs: 0 };
    return this.space.acquire({ ...request, ...call, ...more });
  }

  async lease(owner: string, more: Partial<AcquireRequest> = {}): Promise<string> {
    const result = await this.acquire(owner, more);
    if (result.kind !== "granted") throw new Error(result.kind);
    return result.lease;
  }

  /** Advances the clock without firing timers, as when the machine freezes. They fire late, in the next `pass`. */
  stall(ms: number): void {
    this.#nowMs += ms;
  }

  /** Advances the clock, and waits for all work that starts in that time. */
  async pass(ms: number): Promise<void> {
    const untilMs = this.#nowMs + ms;
    await this.#rest();
    for (;;) {
      const [next] = this.#planned.filter(({ atMs }) => atMs <= untilMs).sort(byTime);
      if (next === undefined) break;
      this.#planned = this.#planned.filter((other) => other !== next);
      this.#nowMs = Math.max(this.#nowMs, next.atMs);
      next.work();
      await this.#rest();
    }
    this.#nowMs = untilMs;
  }

  async #rest(): Promise<void> {
    do await aMoment();
    while (this.#open > 0);
  }

  #counted(send: SendSteps): SendSteps {
    return async (...request) => {
      this.requests += 1;
      this.#open += 1;
      try {
        return await send(...request);
      } finally {
        this.#open -= 1;
      }
    };
  }
}

function aMoment(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 0));
}

function byTime(a: Planned, b: Planned): number {
  return a.atMs - b.atMs;
}
