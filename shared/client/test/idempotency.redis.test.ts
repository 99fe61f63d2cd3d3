import { afterAll, beforeAll, describe, inject, it } from "vitest";
import {
  startWorkerProcesses,
  type WorkerProcesses,
} from "../../../local/testing/processes/worker-processes.ts";
import { type Client, createClient } from "../index.ts";

const INSTANCE = `kept-${crypto.randomUUID()}`;
const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;
/** The longest deadline of a request. A stored result's retention starts when it ends. */
const DEADLINE_MS = 10_000;

let workers: WorkerProcesses;
beforeAll(async () => {
  workers = await startWorkerProcesses(inject("workerBindings"), [{ bindings: { INSTANCE } }]);
});
afterAll(() => workers?.stop());

async function redis(...command: readonly string[]): Promise<unknown> {
  const { url, token } = inject("redis");
  const headers = { Authorization: `Bearer ${token}` };
  const reply = await fetch(url, { method: "POST", headers, body: JSON.stringify(command) });
  return ((await reply.json()) as { readonly result: unknown }).result;
}

/** Returns the retention of each stored result, shortest first, and then deletes the results. */
async function takeKeptMs(to: "caller" | "worker"): Promise<number[]> {
  const keys = (await redis("KEYS", `${INSTANCE}:*:${to}-*`)) as readonly string[];
  const kept = await Promise.all(keys.map((key) => redis("PTTL", key)));
  await redis("DEL", ...keys, "none");
  return kept.map(Number).sort((a, b) => a - b);
}

/** A client with the cookie of the last session. `without`: a header that it does not send. */
function newClient(without = "X-None") {
  let cookie = "";
  const fetchWithCookie = async (url: string, init: RequestInit) => {
    const headers = new Headers(init.headers);
    headers.delete(without);
    headers.set("Kv-Deadline-Ms", `${DEADLINE_MS}`);
    headers.set("Cookie", cookie);
    headers.set("Origin", new URL(url).origin);
    const reply = await fetch(url, { ...init, headers });
    cookie = reply.headers.getSetCookie()[0]?.split(";")[0] ?? cookie;
    return reply;
  };
  return createClient({ url: workers.urls[0], key: inject("apiKey"), fetch: fetchWithCookie });
}

const SCORE = { member: "ann", score: 1 };
const MESSAGES = "POST /line-streams/topics/{topic}/messages";
const SETTLE = "POST /rate-limiting/policies/{policy}/settle";

/** Makes one write of each kind whose result a user may need for a day. */
async function writeAll({ request }: Client, idempotencyKey?: string): Promise<void> {
  const key = idempotencyKey ? { idempotencyKey } : {};
  const [board, topic, later] = [{ board: "a" }, { topic: "t" }, { topic: "later" }];
  const delayed = { payload: 1, delayMs: 1_000 };
  const scores = "POST /leaderboard/boards/{board}/scores";
  const answers = [
    await request("POST /session-store/sessions", { body: { userId: "ann" }, ...key }),
    await request("POST /session-store/session/cart/{sku}/add", {
      path: { sku: "cup" },
      body: { quantity: 1 },
      ...key,
    }),
    await request(scores, { path: board, body: SCORE, ...key }),
    await request(`${scores}/batch`, { path: board, body: { scores: [SCORE] }, ...key }),
    await request(MESSAGES, { path: topic, body: { payload: 1 }, ...key }),
    await request(MESSAGES, { path: later, body: delayed, ...key }),
    await request(SETTLE, { path: { policy: "p" }, body: { key: "k", units: 1 }, ...key }),
  ];
  const faults = answers.flatMap(({ error }) => error ?? []);
  if (faults.length > 0) throw new Error(JSON.stringify(faults));
}

describe("a stored result in Redis", () => {
  it("is retained for a minute for the client's own retries, and for a day for the user's", async ({
    expect,
  }) => {
    const kv = newClient();
    const board = { order: "desc", mode: "increment", tie: "earliest" } as const;
    await kv.request("PUT /leaderboard/boards/{board}", { path: { board: "a" }, body: board });
    const policy = { algorithm: "gcra", limit: 9, windowMs: 9_000, onError: "open" } as const;
    const path = { policy: "p" };
    await kv.request("PUT /rate-limiting/policies/{policy}", { path, body: policy });

    await writeAll(kv);
    const ofClient = await takeKeptMs("caller");
    expect(ofClient).toHaveLength(7);
    expect(ofClient[0]).toBeGreaterThan(MINUTE_MS - DEADLINE_MS);
    expect(ofClient.at(-1)).toBeLessThanOrEqual(MINUTE_MS + DEADLINE_MS);

    await writeAll(kv, "mine");
    const ofUser = await takeKeptMs("caller");
    expect(ofUser).toHaveLength(7);
    expect(ofUser[0]).toBeGreaterThan(DAY_MS - DEADLINE_MS);

    await writeAll(newClient("Idempotency-Key"));
    expect(await takeKeptMs("caller")).toEqual([]);
    expect((await takeKeptMs("worker")).at(-1)).toBeLessThanOrEqual(2 * DEADLINE_MS);
  });
});
