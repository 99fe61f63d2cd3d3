import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { newStore } from "./new-store.ts";

const opened = () => newStore(exports.default, inject("apiKey")).call;

describe("several keys of a store", () => {
  it("are read in the order of the request", async ({ expect }) => {
    const call = opened();
    const [low, high] = [btoa("low"), btoa("high")];
    const puts = [
      { put: { key: "oak", valueBase64: high, contentType: "text/plain" } },
      { put: { key: "fern", valueBase64: low } },
    ];
    const { version } = (await call("POST", "/batch", { body: { operations: puts } })).body;
    await call("POST", "/flush");
    await call("DELETE", "/keys/fern");
    const read = await call("POST", "/mget", { body: { keys: ["fern", "oak", "a/ü", "oak"] } });
    const oak = { key: "oak", status: 200, version, contentType: "text/plain", valueBase64: high };
    const items = [{ key: "fern", status: 404 }, oak, { key: "a/ü", status: 404 }, oak];
    expect(read.body).toEqual({ items });
  });

  it("omit the values that do not fit into the response", async ({ expect }) => {
    const call = opened();
    const keys = Array.from({ length: 14 }, (_, at) => `large-${at}`);
    const body = JSON.stringify("x".repeat(256 * 1_024 - 2));
    for (const key of keys) expect((await call("PUT", `/keys/${key}`, { body })).status).toBe(201);
    const read = await call("POST", "/mget", { body: { keys: [...keys, "nothing"] } });
    expect(read.text.length).toBeLessThanOrEqual(4 * 1_024 * 1_024);
    const { items } = read.body;
    const statuses = items.map(({ status }: { status: number }) => status);
    expect(statuses).toEqual([...Array(11).fill(200), 413, 413, 413, 404]);
    expect(items[11]).toEqual({ key: "large-11", status: 413, version: expect.any(String) });
  });

  it.for([
    ["no key", []],
    ["more than 100 keys", Array(101).fill("a")],
    ["a key that has no UTF-8", ["\ud800"]],
  ] as const)("are rejected with %s", async ([, keys], { expect }) => {
    const rejected = await opened()("POST", "/mget", { body: { keys } });
    expect([rejected.status, rejected.body.code]).toEqual([400, "bad_body"]);
  });
});
