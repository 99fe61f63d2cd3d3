/**
 * @module
 * Decides where a run sends its requests: to a deployment, to the running local stack, or to a stack that the lab starts.
 */

import { UsageError } from "../../local/command-support/command-error.ts";
import { readStack, type StackFile } from "../../local/stack/stack-file.ts";
import { trimEnd } from "../../shared/kernel/trim.ts";
import { controlStack } from "./stack/control-stack.ts";
import type { ExtraWorker } from "./stack/extra-workers.ts";
import { type OwnStack, startOwnStack } from "./stack/own-stack.ts";

export interface Target {
  readonly kind: "local" | "remote";
  /** Display name: `local stack`, or the host, port and path of any other target. */
  readonly name: string;
  readonly url: string;
  readonly key: string;
  /** The local stack behind `url`, if any. Its processes are sampled. */
  stack(): StackFile | null;
  /** Restarts the Worker. `null` for a deployment, and for a stack that the lab did not start. */
  readonly restartWorker: (() => Promise<void>) | null;
  /** Starts another Worker process with the same stores and key, but data of its own. Only the lab's stack has this. */
  readonly startWorker?: () => Promise<ExtraWorker>;
  /** May be called more than once. */
  close(): Promise<void>;
}

export interface TargetOptions {
  readonly url: string | null;
  readonly key: string | null;
  readonly dataDir: string;
}

/** The options conflict, or the target does not exist. The message explains what to change. */
export class TargetError extends UsageError {
  override readonly name = "TargetError";
}

export const LOCAL_STACK_NAME = "local stack";

const LOOPBACK = new Set(["localhost", "127.0.0.1", "[::1]"]);

export const isLoopback = (url: string): boolean => LOOPBACK.has(new URL(url).hostname);

/** A server on this machine has several host names, so only protocol and port are compared. */
function isSameServer(url: string, other: string): boolean {
  const [a, b] = [new URL(url), new URL(other)];
  if (!isLoopback(url) || !isLoopback(other)) return a.origin === b.origin;
  return a.protocol === b.protocol && a.port === b.port;
}

/** Returns the target given in the options, or `null` for the local stack. Does not start or send anything. */
export function getExplicitTarget(options: TargetOptions): Target | null {
  if (options.url !== null) return createUrlTarget(options.url, options);
  if (options.key === null) return null;
  throw new TargetError("--key needs --target: it is the API key of that deployment.");
}

/** Whether `resolveTarget` would start a stack for this run. */
export const needsOwnStack = ({ url, dataDir }: TargetOptions): boolean =>
  url === null && readStack(dataDir) === null;

export async function resolveTarget(
  options: TargetOptions,
  log: (line: string) => void,
  signal: AbortSignal,
): Promise<Target> {
  const target = getExplicitTarget(options);
  if (target !== null) return target;
  const running = readStack(options.dataDir);
  if (running !== null) {
    log(`Using the running local stack at ${running.url}.`);
    return createLocalTarget(
      () => readStack(options.dataDir) ?? running,
      async () => {},
      null,
    );
  }
  log("No local stack is running. Starting one for this run.");
  const ownStack = await startOwnStack(log, signal, { isEmptied: true });
  return { ...createOwnTarget(ownStack), startWorker: ownStack.startWorker };
}

export function createOwnTarget(ownStack: OwnStack): Target {
  return createLocalTarget(ownStack.stack, ownStack.stop, async () => {
    // Killing is quicker than a graceful restart, and no requests are in flight.
    await controlStack(ownStack.stack(), { path: "/processes/worker/kill", body: { hold: true } });
    await controlStack(ownStack.stack(), { path: "/processes/worker/start" });
  });
}

function createUrlTarget(url: string, options: TargetOptions): Target {
  const parsed = URL.parse(url);
  if (parsed === null || !/^https?:$/.test(parsed.protocol)) {
    throw new TargetError(
      `--target must be a URL, not "${url}". Example: --target https://kv.example.com`,
    );
  }
  const origin = parsed.origin;
  const stack = () => {
    const running = readStack(options.dataDir);
    return running !== null && isSameServer(running.url, origin) ? running : null;
  };
  const matchingStack = stack();
  // A gateway may serve the service below a path. The local stack never does.
  const path = matchingStack === null ? trimEnd(parsed.pathname, "/") : "";
  const key = options.key ?? matchingStack?.key;
  if (key === undefined) {
    throw new TargetError(
      "--target needs --key: an API key of that deployment with the read and write scopes (some patterns also need admin).",
    );
  }
  return {
    kind: isLoopback(url) ? "local" : "remote",
    name: matchingStack === null ? parsed.host + path : LOCAL_STACK_NAME,
    url: origin + path,
    key,
    stack,
    restartWorker: null,
    close: async () => {},
  };
}

function createLocalTarget(
  stack: () => StackFile,
  close: () => Promise<void>,
  restartWorker: Target["restartWorker"],
): Target {
  const { url, key } = stack();
  return { kind: "local", name: LOCAL_STACK_NAME, url, key, stack, restartWorker, close };
}
