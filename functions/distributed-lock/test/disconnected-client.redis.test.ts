import { createHash } from "node:crypto";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import type { Miniflare } from "miniflare";
import { afterAll, beforeAll, describe, inject, it, vi } from "vitest";
import { bundleSource } from "../../../local/testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../../local/testing/processes/miniflare.ts";

const KEY = "key";
const HEADERS = {
  Authorization: `Bearer ${KEY}`,
  "Content-Type": "application/json",
  "Kv-Deadline-Ms": "10000",
};
const LONG = { ttlMs: 300_000, waitMs: 30_000 };
const PATIENT = { timeout: 20_000, interval: 5 };
let worker: Miniflare;
let address: URL;

beforeAll(async () => {
  const { url, token } = inject("redis");
  const sha256 = createHash("sha256").update(KEY).digest("hex");
  const source = 'export { app as default, LockServer } from "./observed-app.ts";';
  const app = {
    ...moduleWorker(await bundleSource(source, { dir: import.meta.dirname })),
    bindings: {
      INSTANCE: `gone-lock-${Date.now()}`,
      UPSTASH_REDIS_REST_URL: url,
      UPSTASH_REDIS_REST_TOKEN: token,
      API_KEYS: [{ id: "k", sha256, tenant: "main", scopes: ["read", "write"] }],
    },
    durableObjects: { LOCK_SERVER: { className: "LockServer", useSQLite: true } },
    unsafeDirectSockets: [{ port: 0 }],
  };
  worker = startMiniflare([app], QUIET);
  address = await worker.unsafeGetDirectURL(app.name);
});

afterAll(() => worker?.dispose());

async function call(method: string, path: string, body?: object) {
  const init = { method, headers: HEADERS, ...(body && { body: JSON.stringify(body) }) };
  const reply = await fetch(new URL(path, address), init);
  return { status: reply.status, body: Object(await reply.json()) };
}

/** A lock in a new space, which Ann holds. */
async function heldLock() {
  const path = `/${crypto.randomUUID()}/locks/a`;
  const post = (verb: string, body: object) => call("POST", `${path}/${verb}`, body);
  const { lease } = (await post("acquire", { owner: "ann", ...LONG })).body;
  await call("DELETE", "/events");
  const events: string[] = [];
  return {
    post,
    events,
    release: () => post("release", { lease }),
    state: async () => (await call("GET", path)).body,
    until: (event: string, times = 1) =>
      vi.waitUntil(async () => {
        events.push(...(await call("DELETE", "/events")).body);
        return events.filter((one) => one === event).length >= times;
      }, PATIENT),
    /** Sends a request without waiting for its response. */
    async send(verb: string, body: object): Promise<Socket> {
      const socket = connect(Number(address.port), address.hostname);
      await once(socket, "connect");
      const text = JSON.stringify(body);
      const headers = { ...HEADERS, Host: "worker", "Content-Length": text.length };
      const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
      socket.write(`POST ${path}/${verb} HTTP/1.1\r\n${lines.join("")}\r\n${text}`);
      return socket;
    },
  };
}

// The runtime notices a closed connection only when it writes the response, so the client is granted the lock first.
describe("a client whose process dies while waiting for a lock", () => {
  it("does not block the next waiter", async ({ expect }) => {
    const { post, release, state, send, until, events } = await heldLock();
    const socket = await send("acquire", { owner: "dead", ...LONG });
    await until("dead acquires");
    await once(socket.destroy(), "close");
    const bob = post("acquire", { owner: "bob", ...LONG });
    await until("bob acquires");
    expect(events).not.toContain("dead has left");
    await release();
    expect((await bob).status).toBe(200);
    expect(await state()).toMatchObject({ state: "held", holder: "bob", waiting: 0 });
  });

  it("does not end a lease that a retry of its request also received", async ({ expect }) => {
    const { post, release, send, until, events } = await heldLock();
    const options = { owner: "bob", requestId: "r", ...LONG };
    const socket = await send("acquire", options);
    await until("bob acquires");
    await once(socket.destroy(), "close");
    const retry = post("acquire", options);
    await until("bob acquires", 2);
    expect(events).not.toContain("bob has left");
    await release();
    const { lease } = (await retry).body;
    await until("bob has left");
    expect((await post("heartbeat", { lease })).status).toBe(200);
  });
});

describe("`kv.lock` with the request's signal", () => {
  it("leaves the queue with its visitor, and never starts the work", async ({ expect }) => {
    const { post, release, state, send, until, events } = await heldLock();
    const socket = await send("visit", {});
    await until("visitor acquires");
    // A reset aborts the signal at once, as any disconnect does on Cloudflare.
    socket.resetAndDestroy();
    await until("visitor has left");
    expect(await state()).toMatchObject({ holder: "ann", waiting: 0 });
    await release();
    expect((await post("acquire", { owner: "bob", ...LONG })).status).toBe(200);
    await until("bob acquires");
    expect(events).not.toContain("visitor works");
  });
});
