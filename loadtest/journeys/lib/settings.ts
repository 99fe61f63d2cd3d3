/**
 * @module
 * The settings of a journey, such as where it sends its requests. The lab passes them in environment variables, because
 * command-line arguments are visible to every user of the machine. When k6 runs without the lab, the journey finds the
 * running local stack itself.
 */
import type { Task } from "../../protocol/tasks.ts";

const STACK_FILE = "../../../.local/stack.json";
/** k6 has no `URL` class. */
const LOOPBACK_HOST = /^https?:\/\/(?:localhost|127\.0\.0\.1|\[::1\])(?=[:/]|$)/i;

export interface Settings {
  readonly url: string;
  readonly key: string;
  /** The Cloudflare Access service token, if there is one. */
  readonly accessHeaders: Readonly<Record<string, string>>;
  /** Whether the target is a deployment, whose edge may lose a request or its response. */
  readonly isRemote: boolean;
  /** Unique ID of the run, included in the name of everything that a journey creates. */
  readonly runId: string;
  readonly seed: number;
  /** The numbers of callers and requests, used only when k6 runs without the lab. */
  readonly callers: number;
  readonly requests: number;
  /** The lab's task, or `null` when k6 runs without the lab. */
  readonly task: Task | null;
}

export function readSettings(): Settings {
  const { KV_LAB_REMOTE, KV_LAB_RUN, KV_LAB_SEED, KV_LAB_TASK } = __ENV;
  const { url, key } = readTarget();
  return {
    url,
    key,
    accessHeaders: readAccessHeaders(),
    isRemote: KV_LAB_REMOTE ? KV_LAB_REMOTE === "true" : !LOOPBACK_HOST.test(url),
    runId: KV_LAB_RUN || `k6-${Date.now().toString(36)}`,
    seed: Number(KV_LAB_SEED || 1),
    callers: Number(__ENV["KV_LAB_VUS"] || 16),
    requests: Number(__ENV["KV_LAB_REQUESTS"] || 1_000),
    task: KV_LAB_TASK ? JSON.parse(open(KV_LAB_TASK)) : null,
  };
}

/** Reads the same variables as `local/command-support/target-fetch.ts`, which k6 cannot run. */
function readAccessHeaders(): Record<string, string> {
  const id = __ENV["CLOUDFLARE_ACCESS_CLIENT_ID"]?.trim();
  const secret = __ENV["CLOUDFLARE_ACCESS_CLIENT_SECRET"]?.trim();
  return id && secret ? { "CF-Access-Client-Id": id, "CF-Access-Client-Secret": secret } : {};
}

type Target = Pick<Settings, "url" | "key">;

function readTarget(): Target {
  const url = __ENV["KV_LAB_URL"]?.replace(/\/+$/, "");
  const key = __ENV["KV_LAB_KEY"];
  if (url && key) return { url, key };
  if (url === "" && key)
    throw new Error("KV_LAB_URL is empty. Set it to the service that KV_LAB_KEY belongs to.");
  const stack = runningStack();
  if (stack !== null && (!url || isSameServer(url, stack.url))) return stack;
  throw new Error(
    url
      ? `KV_LAB_URL needs KV_LAB_KEY. Set it to an API key of ${url}.`
      : "This scenario needs a service. Start the local stack with `npm start`, or pass a deployment: KV_LAB_URL=https://kv.example.com KV_LAB_KEY=<API key> k6 run <this file>",
  );
}

const isSameServer = (url: string, other: string): boolean =>
  url.replace(LOOPBACK_HOST, "") === other.replace(LOOPBACK_HOST, "");

function runningStack(): Target | null {
  try {
    return JSON.parse(open(import.meta.resolve(STACK_FILE)));
  } catch {
    return null;
  }
}
