import { once } from "node:events";
import { createServer } from "node:http";
import { describe, it, onTestFinished } from "vitest";
import { holdDelays } from "../../testing/faults/hold-delays.ts";
import { refuseConnection, replyWithFaults } from "./apply.ts";
import { FaultEngine } from "./engine.ts";
import type { FaultSpec } from "./fault.ts";

/** An HTTP server that counts the requests applied to its store. */
async function countingServer(...specs: readonly FaultSpec[]) {
  const faults = new FaultEngine();
  for (const spec of specs) faults.add(spec);
  const closing = new AbortController();
  const seen = { applied: 0, finished: 0 };
  const server = createServer((request, response) => {
    if (refuseConnection(faults, "main", request)) return;
    const apply = async () => {
      seen.applied += 1;
      return { status: 200, headers: {}, body: JSON.stringify({ result: seen.applied }) };
    };
    void replyWithFaults({
      faults,
      target: "main",
      label: "INCR",
      request,
      response,
      closing: closing.signal,
      apply,
      storeError: (status, message) => ({
        status,
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ error: message }),
      }),
    }).then(() => {
      seen.finished += 1;
    });
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(async () => {
    closing.abort();
    server.closeAllConnections();
    server.close();
    await once(server, "close");
  });
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("not listening");
  const url = `http://127.0.0.1:${address.port}/`;
  return { url, seen, faults, close: () => closing.abort() };
}

const until = async (done: () => boolean) => {
  while (!done()) await new Promise((resolve) => setImmediate(resolve));
};

describe("replyWithFaults", () => {
  it("responds normally when there is no fault", async ({ expect }) => {
    const { url, seen } = await countingServer();
    expect(await (await fetch(url)).json()).toEqual({ result: 1 });
    expect(seen.applied).toBe(1);
  });

  it("kills a refused connection without applying", async ({ expect }) => {
    const { url, seen } = await countingServer({ target: "main", kind: "refuse", count: 1 });
    await expect(fetch(url)).rejects.toThrow();
    expect(seen.applied).toBe(0);
    expect((await fetch(url)).status).toBe(200);
  });

  it("drops a request without applying it", async ({ expect }) => {
    const { url, seen } = await countingServer({ target: "main", kind: "drop-request" });
    await expect(fetch(url)).rejects.toThrow();
    expect(seen.applied).toBe(0);
  });

  it("leaves a request hanging until its client ends it", async ({ expect }) => {
    const { url, seen, faults } = await countingServer({ target: "main", kind: "hang", count: 1 });
    const client = new AbortController();
    const hanging = fetch(url, { signal: client.signal });
    await until(() => faults.hanging("main") === 1);
    expect(await (await fetch(url)).json()).toEqual({ result: 1 });
    expect(faults.hanging("main")).toBe(1);
    client.abort();
    await expect(hanging).rejects.toThrow("aborted");
    await until(() => faults.hanging("main") === 0);
    expect(seen.applied).toBe(1);
  });

  it("applies a request whose response it drops", async ({ expect }) => {
    const { url, seen } = await countingServer({ target: "main", kind: "drop-response" });
    await expect(fetch(url)).rejects.toThrow();
    expect(seen.applied).toBe(1);
  });

  it("responds with an error in the store's format, without applying the request", async ({
    expect,
  }) => {
    const { url, seen } = await countingServer({
      target: "main",
      kind: "error",
      status: 503,
      message: "ERR no",
    });
    const response = await fetch(url);
    expect(response.status).toBe(503);
    expect(await response.json()).toEqual({ error: "ERR no" });
    expect(seen.applied).toBe(0);
  });

  it("applies a request and responds with garbage", async ({ expect }) => {
    const { url, seen } = await countingServer({ target: "main", kind: "garbage" });
    const response = await fetch(url);
    expect(response.status).toBe(200);
    await expect(response.json()).rejects.toThrow();
    expect(seen.applied).toBe(1);
  });

  it("shows the first reply of a duplicated request and applies it again later", async ({
    expect,
  }) => {
    const { url, seen } = await countingServer({ target: "main", kind: "duplicate", delayMs: 30 });
    expect(await (await fetch(url)).json()).toEqual({ result: 1 });
    await until(() => seen.finished === 1);
    expect(seen.applied).toBe(2);
  });

  it("applies a delayed request even if its client has disconnected", async ({ expect }) => {
    const { url, seen, faults } = await countingServer({
      target: "main",
      kind: "delay",
      delayMs: 1,
    });
    const release = holdDelays(faults);
    const client = new AbortController();
    const reply = fetch(url, { signal: client.signal });
    await until(() => faults.list()[0]?.hits === 1);
    client.abort();
    await expect(reply).rejects.toThrow();
    expect(seen.applied).toBe(0);
    release();
    await until(() => seen.finished === 1);
    expect(seen.applied).toBe(1);
  });

  it("applies a request immediately and delays its response", async ({ expect }) => {
    const { url, seen } = await countingServer({
      target: "main",
      kind: "delay-response",
      delayMs: 40,
    });
    const startedMs = performance.now();
    const reply = fetch(url);
    await until(() => seen.applied === 1);
    await (await reply).text();
    expect(performance.now() - startedMs).toBeGreaterThanOrEqual(39);
  });

  it("applies nothing once the server closes", async ({ expect }) => {
    const { url, seen, faults, close } = await countingServer({
      target: "main",
      kind: "delay",
      delayMs: 60_000,
    });
    const client = new AbortController();
    const reply = fetch(url, { signal: client.signal });
    await until(() => faults.list()[0]?.hits === 1);
    close();
    await until(() => seen.finished === 1);
    expect(seen.applied).toBe(0);
    client.abort();
    await expect(reply).rejects.toThrow();
  });
});
