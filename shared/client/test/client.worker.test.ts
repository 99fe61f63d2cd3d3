import { exports } from "cloudflare:workers";
import { describe, expect, inject, it } from "vitest";
import { createClient, Refused } from "../index.ts";

const SERVICE = {
  url: "http://x",
  key: inject("apiKey"),
  fetch: (url: string, init: RequestInit) => exports.default.fetch(url, init),
};
const kv = createClient(SERVICE);

const newName = () => `c-${crypto.randomUUID()}`;

/** Drops the response to the first request whose URL has this suffix, after the service has applied it. */
function losing(end: string) {
  const sent: string[] = [];
  const client = createClient({
    ...SERVICE,
    async fetch(url, init) {
      const response = await SERVICE.fetch(url, init);
      if (!url.endsWith(end) || !response.ok || init.signal?.aborted) return response;
      sent.push(url);
      if (sent.length > 1) return response;
      await response.text();
      throw new Error("connection lost");
    },
  });
  return { client, sent };
}

describe("the client of a real service", () => {
  it("counts a score once when the response is lost", async () => {
    const path = { board: newName() };
    const board = { order: "desc", mode: "increment", tie: "earliest" } as const;
    expect(
      (await kv.request("PUT /leaderboard/boards/{board}", { path, body: board })).error,
    ).toBeUndefined();
    const { client, sent } = losing("/scores");
    const body = { member: "ann", score: 5 };
    const { data, response } = await client.request("POST /leaderboard/boards/{board}/scores", {
      path,
      body,
    });
    expect(data).toMatchObject({ score: 5, rank: 1 });
    expect([response?.headers.get("Idempotency-Replayed"), sent.length]).toEqual(["true", 2]);
  });

  it("reads a value with its type and version", async () => {
    const path = { store: newName(), key: "a/b ä" };
    const headers = { "Content-Type": "application/json" };
    const body = JSON.stringify({ a: 1 });
    await kv.request("PUT /bloom-sstable/stores/{store}/keys/{key}", { path, headers, body });
    const { data } = await kv.request("GET /bloom-sstable/stores/{store}/keys/{key}", { path });
    expect(await data?.json()).toEqual({ a: 1 });
    expect(data?.headers.get("ETag")).toMatch(/^"/);
  });

  it("explains an invalid API key and an invalid body", async () => {
    const path = { board: newName() };
    const stranger = createClient({ ...SERVICE, key: "wrong" });
    const top = "GET /leaderboard/boards/{board}/top";
    expect((await stranger.request(top, { path })).error).toMatchObject({
      code: "unauthorized",
      status: 401,
      detail: expect.stringContaining("API key is not valid"),
    });
    const body = { member: "", score: 1 };
    const refused = await kv.request("POST /leaderboard/boards/{board}/scores", { path, body });
    expect(refused.error).toMatchObject({ code: "bad_name", errors: [{ at: "body.member" }] });
  });
});

describe("a cached value", () => {
  const never = () => Promise.reject(new Error("was loaded again"));

  it("is loaded once for all concurrent and later callers", async () => {
    const id = newName();
    let loads = 0;
    const load = async () => {
      loads += 1;
      return { title: "Dune" };
    };
    const all = await Promise.all(Array.from({ length: 20 }, () => kv.cached(id, load)));
    expect(all).toEqual(Array(20).fill({ title: "Dune" }));
    expect(await createClient(SERVICE).cached(id, load)).toEqual({ title: "Dune" });
    expect(loads).toBe(1);
  });

  it("is loaded by the next caller when the first one is gone", async () => {
    const id = newName();
    // Takes the grant, and sends no heartbeat.
    await kv.request("GET /cache-aside/loaded/{id}", { path: { id } });
    expect(await kv.cached(id, async () => 1)).toBe(1);
  });

  it("is invalidated, however many ids are passed with it", async () => {
    const id = newName();
    await kv.cached(id, async () => "old");
    await kv.forget([...Array.from({ length: 1_500 }, (_, at) => `${id}-${at}`), id]);
    expect(await kv.cached(id, async () => "new")).toBe("new");
  });

  it("is separate from the item with the same id", async () => {
    const path = { id: newName() };
    await kv.request("PUT /cache-aside/items/{id}", { path, body: "item" });
    expect(await kv.cached(path.id, async () => "loaded")).toBe("loaded");
    const { data } = await kv.request("GET /cache-aside/items/{id}", { path });
    expect(data).toBe("item");
  });

  const changes = {
    "a call of `forget`": (id: string) => kv.forget(id),
    "a write of the item": (id: string) =>
      kv.request("PUT /cache-aside/items/{id}", { path: { id }, body: 1 }),
    "a deletion of the item": (id: string) =>
      kv.request("DELETE /cache-aside/items/{id}", { path: { id } }),
    "an invalidation": (id: string) =>
      kv.request("POST /cache-aside/invalidate", { body: { ids: [id] } }),
  };
  it.each(Object.entries(changes))("is never one that was loaded before %s", async (_, change) => {
    const id = newName();
    await kv.cached(id, async () => "old");
    await change(id);
    let slow: Promise<string> | undefined;
    const finish = await new Promise<(value: string) => void>((begun) => {
      slow = kv.cached(id, () => new Promise<string>(begun));
    });
    await change(id);
    finish("old");
    expect(await slow).toBe("old");
    expect(await kv.cached(id, async () => "new")).toBe("new");
    expect(await kv.cached(id, never)).toBe("new");
  });

  it("is returned even if it is too large to store, without blocking other callers", async () => {
    const id = newName();
    const load = async () => "x".repeat(300_000);
    expect(await kv.cached(id, load)).toHaveLength(300_000);
    const { data } = await kv.request("GET /cache-aside/loaded/{id}", { path: { id } });
    expect(data).toEqual({ grant: null });
    expect(await kv.cached(id, load)).toHaveLength(300_000);
  });

  it("is loaded after one quick retry if the service does not respond", async () => {
    let asked = 0;
    const fetch = () => {
      asked += 1;
      return Promise.reject(new Error("no connection"));
    };
    const away = createClient({ ...SERVICE, fetch });
    expect(await away.cached(newName(), async () => 7)).toBe(7);
    expect(asked).toBe(2);
  });

  it("is not loaded if the service rejects the caller", async () => {
    const stranger = createClient({ ...SERVICE, key: "wrong" });
    await expect(stranger.cached("a", never)).rejects.toBeInstanceOf(Refused);
  });
});
