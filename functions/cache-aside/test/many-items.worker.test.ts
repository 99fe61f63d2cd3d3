import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { VALUE_BYTES_MAX } from "../../http/request/body.ts";
import { jsonCalls } from "../../http/test/json-calls.ts";
import { cacheAsideRoutes } from "../http/routes.ts";
import { MGET_IDS_MAX } from "../http/schema.ts";

const call = jsonCalls({
  worker: exports.default,
  key: inject("apiKey"),
  pattern: "cache-aside",
  routes: cacheAsideRoutes,
});

const newId = () => `many-${crypto.randomUUID()}`;

describe("many items over HTTP", () => {
  const mget = (ids: unknown) => call("POST", "/mget", { body: { ids } });
  const put = (id: string, body: string) => call("PUT", `/items/${id}`, { body });

  it("are read in the order of the ids, each exactly as it was written", async ({ expect }) => {
    const [a, b, none] = [newId(), newId(), newId()];
    await put(a, '{"n": 12345678901234567890}');
    const { version } = (await put(b, '[1.0, "\\ud800"]')).body;
    const { status, text, body, headers } = await mget([b, none, a, b]);
    expect([status, headers.get("Content-Type")]).toEqual([200, "application/json"]);
    expect(text).toContain(
      `{"id":"${b}","status":200,"version":"${version}","value":[1.0, "\\ud800"]}`,
    );
    expect(text).toContain('"value":{"n": 12345678901234567890}}');
    expect(body.items.map(({ id }: { id: string }) => id)).toEqual([b, none, a, b]);
    expect(body.items[1]).toEqual({ id: none, status: 404 });
  });

  it(`are limited to between 1 and ${MGET_IDS_MAX}`, async ({ expect }) => {
    const ids = Array.from({ length: MGET_IDS_MAX }, (_, n) => `none-${n}`);
    expect((await mget(ids)).status).toBe(200);
    for (const bad of [[], [...ids, "one-more"], ["a b"], "a"]) {
      expect((await mget(bad)).status).toBe(400);
    }
  });

  it("report which values do not fit into the response", async ({ expect }) => {
    const ids = Array.from({ length: 17 }, newId);
    const value = JSON.stringify("x".repeat(VALUE_BYTES_MAX - 2));
    for (const id of ids) await put(id, value);
    const { items } = (await mget(ids)).body;
    const statuses = items.map(({ status }: { status: number }) => status);
    expect(statuses).toEqual([...Array(15).fill(200), 413, 413]);
    expect(items[16]).toEqual({ id: ids[16], status: 413, version: expect.any(String) });
  });
});

describe("the list of items", () => {
  const start = `list-${crypto.randomUUID()}`;
  const list = (query: string) => call("GET", `/items?prefix=${start}${query}`);
  const idsOf = (body: { items: { id: string }[] }) =>
    body.items.map(({ id }) => id.slice(start.length));

  it("has each item once, by id, exactly as it was written", async ({ expect }) => {
    for (const name of ["c", "a", "e", "b", "d"]) {
      await call("PUT", `/items/${start}${name}`, { body: `{"n": 1.${name === "a" ? "0" : "5"}}` });
    }
    await call("DELETE", `/items/${start}d`);
    const first = await list("&limit=2");
    expect(idsOf(first.body)).toEqual(["a", "b"]);
    expect(first.text).toContain('"value":{"n": 1.0}');
    const second = await list(`&limit=2&cursor=${first.body.cursor}`);
    expect(idsOf(second.body)).toEqual(["c", "e"]);
    expect(second.body.cursor).toBeNull();
    expect((await call("GET", `/items/${start}a`)).headers.get("ETag")).toBe(
      `"${first.body.items[0].version}"`,
    );
    expect((await list("&limit=0")).body.code).toBe("bad_query");
    expect((await list("&cursor=a%20b")).body.code).toBe("bad_query");
  });

  it("has pages of 4 MiB at most", async ({ expect }) => {
    const value = JSON.stringify("x".repeat(VALUE_BYTES_MAX - 2));
    for (let n = 10; n < 28; n += 1) {
      await call("PUT", `/items/${start}-${n}`, { body: value });
    }
    const first = await list("-");
    expect(first.body.items).toHaveLength(16);
    const second = await list(`-&cursor=${first.body.cursor}`);
    expect(idsOf(second.body)).toEqual(["-26", "-27"]);
    expect(second.body.cursor).toBeNull();
  });
});
