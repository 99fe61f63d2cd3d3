/**
 * @module
 * Helpers that call the parts of a running stack as an outside client, using only `stack.json`.
 */
import { readStack, type StackFile, type StackRedis } from "../../stack/stack-file.ts";

const WORKER_TIMEOUT_MS = 1000;

export interface ControlResponse {
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;
}

/** Reads the current `stack.json`. Throws if no stack is running on the folder. */
export function requireStack(dataDir: string): StackFile {
  const stackFile = readStack(dataDir);
  if (stackFile === null) throw new Error("no stack runs");
  return stackFile;
}

/** Returns the result of one command, or `error: …` with Redis's error message. */
export async function callRedis(
  { url, token }: Pick<StackRedis, "url" | "token">,
  ...command: string[]
): Promise<unknown> {
  const response = await fetch(url, {
    method: "POST",
    headers: { authorization: `Bearer ${token}` },
    body: JSON.stringify(command),
  });
  const { result, error } = (await response.json()) as { result?: unknown; error?: string };
  return error === undefined ? result : `error: ${error}`;
}

/** Calls the control endpoint. A string body is sent unchanged, and any other body as JSON. */
export async function callControl(
  { faults, key }: StackFile,
  method: string,
  path: string,
  body?: unknown,
): Promise<ControlResponse> {
  const response = await fetch(`${faults.url}${path}`, {
    method,
    headers: { authorization: `Bearer ${key}` },
    ...(body === undefined ? {} : { body: typeof body === "string" ? body : JSON.stringify(body) }),
  });
  return { status: response.status, body: (await response.json()) as ControlResponse["body"] };
}

/** Runs a query, and returns its rows in Postgres's text format. */
export async function callSql(
  { postgres }: Pick<StackFile, "postgres">,
  query: string,
): Promise<unknown> {
  if (postgres === null) throw new Error("The stack has no Postgres.");
  const response = await fetch(postgres.sqlUrl, {
    method: "POST",
    headers: {
      "neon-connection-string": postgres.url,
      "neon-array-mode": "true",
      "neon-raw-text-output": "true",
    },
    body: JSON.stringify({ query, params: [] }),
  });
  return ((await response.json()) as { rows?: unknown }).rows;
}

/** Returns the HTTP status of the Worker's liveness check, or `null` if it does not respond. */
export async function fetchWorkerStatus({ url }: StackFile): Promise<number | null> {
  try {
    const signal = AbortSignal.timeout(WORKER_TIMEOUT_MS);
    return (await fetch(`${url}/health/live`, { signal })).status;
  } catch {
    return null;
  }
}
