/**
 * @module
 * Detects values that were passed as a Worker's `env` by mistake. An `env` may be empty, because every setting is
 * optional or has a default. Without this check a request context would be accepted, and the caller would read and
 * write the data of another `INSTANCE`.
 */

import type { WorkerEnv } from "../../shared/config/read-binding.ts";
import { asRecord } from "../../shared/kernel/as-record.ts";
import { reportMistake } from "../../shared/kernel/report-mistake.ts";
import { warnOnce } from "../../shared/kernel/warnings.ts";

/** The properties under which frameworks store an object that contains `env`. */
const ENV_CONTAINER_KEYS = ["cloudflare", "platform", "runtime"];
/** The properties that frameworks store next to `env`. */
const ENV_SIBLING_KEYS = ["ctx", "context", "executionCtx", "cf", "caches", "request", "req"];
const OPTION_KEYS = ["tenant", "deadlineMs"];

/** @param usage the call to name in the error message, such as `patterns(env)` */
export function assertEnv(value: unknown, usage: string): asserts value is WorkerEnv {
  const mistake = describeMistake(value);
  if (mistake === null) return;
  throw reportMistake(
    new TypeError(
      `${usage} needs the Worker's env, but got ${mistake}. Import env from the module cloudflare:workers in SvelteKit 3, Astro and React Router. Otherwise pass c.env in Hono, getCloudflareContext().env in Next.js, or the second argument of your fetch handler. See docs/frameworks.md.`,
    ),
  );
}

/** Returns `c.env`. If it is missing, logs that, because the errors that follow blame single settings. */
export function honoEnv({ env }: { readonly env: unknown }): WorkerEnv {
  if (!env)
    warnOnce(
      "edge-kv-patterns: c.env is missing, so no setting can be read. Pass the Worker's env to Hono: app.fetch(request, env).",
    );
  return env ?? {};
}

function describeMistake(value: unknown): string | null {
  if (value === undefined || value === null) return String(value);
  if (typeof value !== "object") return `a ${typeof value}`;
  const field = (name: string): unknown => Reflect.get(value, name);
  if (hasSettings(value)) return null;
  if (isContext(value)) return "a request context";
  if (typeof field("waitUntil") === "function") return "an execution context";
  const names = Object.keys(value);
  if (names.length > 0 && names.every((name) => OPTION_KEYS.includes(name))) return "the options";
  // Catches a Request, a promise or a single binding. `env` is a plain object, or a proxy of one.
  const className = value.constructor?.name ?? "Object";
  return className === "Object" ? null : `an instance of ${className || "a class"}`;
}

/** Checks shapes as well as property names, because a variable or binding can have any name. */
function isContext(value: object): boolean {
  const env = getObjectProperty(value, "env");
  const isWrapper =
    Object.keys(value).length === 1 || ENV_SIBLING_KEYS.some((name) => name in value);
  return (
    (env !== undefined && (isWrapper || hasSettings(env))) ||
    ENV_CONTAINER_KEYS.some((name) => getObjectProperty(getObjectProperty(value, name), "env")) ||
    ["request", "req"].some((name) => {
      const request = getObjectProperty(value, name);
      return typeof asRecord(request)["url"] === "string" && getObjectProperty(request, "headers");
    })
  );
}

function hasSettings(value: object): boolean {
  return ["INSTANCE", "UPSTASH_REDIS_REST_URL"].some(
    (name) => typeof Reflect.get(value, name) === "string",
  );
}

function getObjectProperty(value: object | undefined, name: string): object | undefined {
  const field: unknown = value && Reflect.get(value, name);
  return typeof field === "object" && field !== null ? field : undefined;
}
