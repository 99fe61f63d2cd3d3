/**
 * @module
 * Calls the pattern over HTTP.
 */
import { sleep } from "../../../shared/kernel/time.ts";

export interface TestResponse {
  readonly status: number;
  readonly text: string;
  /** How many nodes a read brought up to date. */
  readonly repaired: number;
  /** The error code of a problem response. */
  readonly code?: string;
  readonly outcome?: string;
}

export class Service {
  readonly #at: { readonly url: string; readonly key: string };

  constructor(at: { readonly url: string; readonly key: string }) {
    this.#at = at;
  }

  async call(
    method: string,
    path: string,
    body?: string,
    deadlineMs = 10_000,
  ): Promise<TestResponse> {
    const { url, key } = this.#at;
    const reply = await fetch(`${url}/quorum-consistency${path}`, {
      method,
      headers: {
        Authorization: `Bearer ${key}`,
        "Content-Type": method === "POST" ? "application/json" : "text/plain",
        "Kv-Deadline-Ms": String(deadlineMs),
      },
      ...(body === undefined ? {} : { body }),
    });
    const text = await reply.text();
    const isProblem = reply.headers.get("Content-Type")?.includes("problem") ?? false;
    const { code, outcome } = isProblem ? JSON.parse(text) : {};
    const repaired = Number(reply.headers.get("Kv-Repaired"));
    return { status: reply.status, text, repaired, code, outcome };
  }

  put(key: string, body: string, deadlineMs?: number): Promise<TestResponse> {
    return this.call("PUT", `/keys/${key}`, body, deadlineMs);
  }

  get(key: string, deadlineMs?: number): Promise<TestResponse> {
    return this.call("GET", `/keys/${key}`, undefined, deadlineMs);
  }

  /** Whether all nodes have the same record. */
  async isWhole(key: string): Promise<boolean> {
    const { text } = await this.call("GET", `/keys/${key}/replicas`);
    const { replicas } = JSON.parse(text) as { replicas: readonly { readonly state: string }[] };
    return replicas.every(({ state }) => state === "ok");
  }
}

const LOOK_EVERY_MS = 50;
const POLLS_MAX = 400;

/** Waits until the condition holds. */
export async function until(isSo: () => Promise<boolean>): Promise<void> {
  for (let poll = 0; poll < POLLS_MAX; poll += 1) {
    if (await isSo()) return;
    await sleep(LOOK_EVERY_MS);
  }
  throw new Error("the condition did not become true in time");
}
