/**
 * @module
 * What the log may show of a handler's error. Its message may contain user data, so that goes only to the dead letter.
 */
import { HandlerTimeout } from "../../../shared/client/consumer/watchdog.ts";
import { KvError } from "../../../shared/client/problem.ts";

const HINT = "The error's message is stored as lastError. To log it, set onError: console.error.";

/** The class and the stack frames. */
export function loggable(error: unknown): string {
  if (error instanceof HandlerTimeout) return error.message;
  if (!(error instanceof Error))
    return `The handler threw a value of type ${typeof error}. ${HINT}`;
  const { name, message, stack = "" } = error;
  // A stack begins with the message, whose lines may look like frames.
  const frames = stack.replace(message, "").match(/^ {4}at .*$/gm) ?? [];
  const code = error instanceof KvError ? ` (${error.code})` : "";
  return [`The handler threw ${name}${code}. ${HINT}`, ...frames].join("\n");
}
