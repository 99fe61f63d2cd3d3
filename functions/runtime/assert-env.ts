/**
 * @module
 * Tells a Worker's `env` from what is passed for it by mistake. An `env` may be empty, because every setting has a default or
 * is optional. So a request context would pass for one, and the caller would read and write the data of another `INSTANCE`.
 */
import type { WorkerEnv } from "../../shared/config/read-binding.ts";

/** Under these names, frameworks keep `env`, or the request beside it. */
const CONTEXT_FIELDS = ["env", "cloudflare", "platform", "request", "req"];

/** @param usage the call, for the message: `patterns(env)` */
export function assertEnv(value: unknown, usage: string): asserts value is WorkerEnv {
  const mistake = mistakeOf(value);
  if (mistake === null) return;
  throw new TypeError(
    `${usage} needs the Worker's env, but got ${mistake}. Pass c.env in Hono, platform.env in SvelteKit, getCloudflareContext().env in Next.js, or the second argument of your fetch handler.`,
  );
}

function mistakeOf(value: unknown): string | null {
  if (value === undefined || value === null) return String(value);
  if (typeof value !== "object") return `a ${typeof value}`;
  const field = (name: string): unknown => Reflect.get(value, name);
  const hasString = (name: string) => typeof field(name) === "string";
  if (hasString("INSTANCE") || hasString("UPSTASH_REDIS_REST_URL")) return null;
  if (CONTEXT_FIELDS.some((name) => typeof field(name) === "object")) return "a request context";
  if (typeof field("waitUntil") === "function") return "an execution context";
  if (hasString("tenant") || typeof field("deadlineMs") === "number") return "the options";
  // A Request, a promise, a single binding. `env` is a plain object, or a proxy of one.
  const className = value.constructor?.name ?? "Object";
  return className === "Object" ? null : `an instance of ${className || "a class"}`;
}
