/** @module Calls a local stack's control endpoint, which injects faults and controls processes (`docs/service.md`). */

import { CommandError } from "../../../local/command-support/command-error.ts";
import type { StackFile } from "../../../local/stack/stack-file.ts";

export interface ControlCall {
  /** Default: POST. */
  readonly method?: "GET" | "POST" | "DELETE";
  readonly path: string;
  readonly body?: unknown;
}

/** The control endpoint rejected a call or did not respond. The message includes its response, if any. */
export class ControlError extends CommandError {
  override readonly name = "ControlError";
}

/**
 * The timeout of a control call. It is longer than a process may take to start, because the endpoint responds only when
 * the action has finished.
 */
const TIMEOUT_MS = 90_000;

/** @throws ControlError */
export async function controlStack(
  { faults, key }: StackFile,
  { method = "POST", path, body }: ControlCall,
): Promise<Readonly<Record<string, unknown>>> {
  const { response, text } = await fetchText(`${faults.url}${path}`, {
    method,
    headers: { authorization: `Bearer ${key}` },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  if (!response.ok) {
    throw new ControlError(
      `The local stack rejected the control request ${method} ${path} with status ${response.status}. Restart the stack, then run again. It returned: ${text}`,
    );
  }
  return JSON.parse(text) as Readonly<Record<string, unknown>>;
}

async function fetchText(url: string, request: RequestInit) {
  try {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const response = await fetch(url, { ...request, signal });
    return { response, text: await response.text() };
  } catch (error) {
    const isLate = error instanceof Error && error.name === "TimeoutError";
    const reason = isLate ? `within ${TIMEOUT_MS / 1000} s` : "because it cannot be reached";
    throw new ControlError(
      `The local stack did not respond to ${request.method} ${url} ${reason}. If it has stopped, start the run again.`,
    );
  }
}
