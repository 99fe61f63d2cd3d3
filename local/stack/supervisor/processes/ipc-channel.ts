/**
 * @module
 * The messages between the supervisor and its Node child processes (gateway, neon-http, worker-host), and the
 * supervisor's end of their IPC channel. `ipc-child.ts` is the other end.
 *
 * 1. A child sends `ready` once it is serving. If it cannot start, it sends `failed` with a user-facing message and
 *    exits.
 * 2. Every request has an `id`, and gets one reply with the same `type` and `id`.
 * 3. `faults` carries the whole list. A fault that the child already has keeps its hit count, and one that is not on
 *    the list is removed. The message can therefore be resent at any time, such as after the child restarts.
 */

import type { ChildProcess } from "node:child_process";
import type { Fault } from "../../faults/fault.ts";
import { afterUnstalled } from "../../unstalled-timer.ts";

/** A target's counters, by name, since the process started or was last reset. */
export type TargetCounters = Readonly<Record<string, number>>;

export type SupervisorRequest =
  | { readonly type: "faults"; readonly faults: readonly Fault[] }
  | { readonly type: "list-faults" | "counters" | "reset-counters" };

export type ChildReply =
  | { readonly type: "faults" }
  | {
      readonly type: "list-faults";
      readonly faults: readonly Fault[];
      /** IDs of the faults that have reached their `count` in this process. */
      readonly exhausted: readonly string[];
    }
  | { readonly type: "counters"; readonly counters: Readonly<Record<string, TargetCounters>> }
  | { readonly type: "reset-counters" };

export type ReplyTo<Request extends SupervisorRequest> = Extract<
  ChildReply,
  { readonly type: Request["type"] }
>;

export type ChildMessage =
  | (ChildReply & { readonly id: number })
  /**
   * `workerPid` is the process that does the work (workerd), if it is not the child itself. The message is sent again
   * when that process is replaced.
   */
  | { readonly type: "ready"; readonly workerPid?: number }
  | { readonly type: "failed"; readonly message: string };

const REPLY_TIMEOUT_MS = 2000;
/** The limit on pending requests, far more than the control endpoint should ever have. */
const PENDING_REQUESTS_MAX = 1000;

export class Channel {
  readonly #child: ChildProcess;
  readonly #pendingRequests = new Map<number, (outcome: ChildReply | Error) => void>();
  #lastId = 0;

  constructor(child: ChildProcess) {
    this.#child = child;
    child.on("message", (message: ChildMessage) => {
      if ("id" in message) this.#pendingRequests.get(message.id)?.(message);
    });
    child.once("exit", () => {
      for (const settle of this.#pendingRequests.values()) settle(new Error("the process died"));
    });
  }

  /** Sends a request and waits for the reply. Rejects on a timeout, or if the child dies. */
  sendRequest<Request extends SupervisorRequest>(request: Request): Promise<ReplyTo<Request>> {
    if (this.#pendingRequests.size >= PENDING_REQUESTS_MAX)
      return Promise.reject(
        new Error(`more than ${PENDING_REQUESTS_MAX} requests are waiting for a response`),
      );
    const id = ++this.#lastId;
    return new Promise((resolve, reject) => {
      const settle = (outcome: ChildReply | Error) => {
        this.#pendingRequests.delete(id);
        timer.cancel();
        if (outcome instanceof Error) reject(outcome);
        else resolve(outcome as ReplyTo<Request>);
      };
      const timer = afterUnstalled(REPLY_TIMEOUT_MS, () =>
        settle(new Error(`no response within ${REPLY_TIMEOUT_MS} ms`)),
      );
      this.#pendingRequests.set(id, settle);
      this.#child.send({ ...request, id }, (error) => error !== null && settle(error));
    });
  }
}
