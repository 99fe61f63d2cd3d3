/**
 * @module
 * The settings of a journey, such as where it sends its requests. The lab passes them in environment variables, because
 * command-line arguments are visible to every user of the machine. When k6 runs without the lab, the journey finds the
 * running local stack itself.
 */
import type { Task } from "../../protocol/tasks.ts";

const STACK_FILE = "../../../.local/stack.json";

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
  const { KV_LAB_URL, KV_LAB_KEY, KV_LAB_RUN, KV_LAB_SEED, KV_LAB_TASK } = __ENV;
  const { url, key } =
    KV_LAB_URL && KV_LAB_KEY ? { url: KV_LAB_URL, key: KV_LAB_KEY } : runningStack();
  return {
    url,
    key,
    accessHeaders: readAccessHeaders(),
    isRemote: __ENV["KV_LAB_REMOTE"] === "true",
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

function runningStack(): { readonly url: string; readonly key: string } {
  try {
    return JSON.parse(open(import.meta.resolve(STACK_FILE)));
  } catch {
    throw new Error(
      "This scenario needs a service. Start the local stack with `npm start`, or pass a deployment: KV_LAB_URL=https://kv.example.com KV_LAB_KEY=<API key> k6 run <this file>",
    );
  }
}
