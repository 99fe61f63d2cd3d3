/**
 * @module
 * What the parts of the built-in generator send each other: the lab and the generator's process, and that process's main
 * thread and the threads of its virtual users.
 */
import type { MessagePort } from "node:worker_threads";

/** Runs a script once, like `k6 run`. The script sees `env` as `__ENV`. */
export interface Job {
  readonly path: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** The lines that the script has printed since the last report. `end` is set in a job's last report. */
export interface Report {
  readonly lines: readonly string[];
  readonly end?: { readonly error: string | null };
}

export interface HttpRequest {
  readonly method: string;
  readonly url: string;
  readonly body: string | null;
  readonly headers: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
}

export interface HttpResult {
  /** 0 if there was no response. */
  readonly status: number;
  readonly body: string | null;
  /** Names are in Go's canonical form, as in k6: `Kv-Cost`, `Etag`. */
  readonly headers: Readonly<Record<string, string>>;
  /** k6's code for the failure, or 0. */
  readonly errorCode: number;
  /** Sending, waiting and receiving, but not connecting. */
  readonly durationMs: number;
}

export interface ThreadData {
  /** Receives the replies to `send` and `read`, which the thread takes without returning to its event loop. */
  readonly replies: MessagePort;
  readonly shared: Int32Array;
  /** The count of started iterations, which all threads share. */
  readonly iterations: Int32Array;
}

/** Positions in `ThreadData.shared`. The main thread sets `hasReply` to 1, and `never` stays 0, for sleeping on. */
export const SHARED = { hasReply: 0, never: 1 } as const;

export type Command =
  /** Evaluates the script again, and returns its options. Setup and teardown have the `id` 0. */
  | { readonly kind: "load"; readonly job: Job; readonly id: number }
  /** Calls an exported function with the result of the setup, as JSON. Returns the function's result. */
  | { readonly kind: "call"; readonly name: string; readonly data: string }
  | {
      readonly kind: "iterate";
      readonly name: string;
      readonly data: string;
      readonly startMs: number;
      readonly iterations: number;
      /** Whether `iterations` is the total of all users, rather than the count for each. */
      readonly isShared: boolean;
    };

export type ThreadRequest =
  | { readonly kind: "send"; readonly requests: readonly HttpRequest[] }
  /** Asks for the JavaScript of a module. */
  | { readonly kind: "read"; readonly url: string }
  | { readonly kind: "done"; readonly json: string; readonly failedChecks: number }
  | { readonly kind: "failed"; readonly error: string };

/** Printed lines travel with the next message, so that printing wakes no thread. */
export interface ThreadMessage {
  readonly request: ThreadRequest;
  readonly lines: readonly string[];
}

export type Reply<Value> = { readonly value: Value } | { readonly error: string };
