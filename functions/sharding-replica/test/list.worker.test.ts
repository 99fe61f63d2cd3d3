import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { createHttpCalls } from "./http-calls.ts";

const { call, newKey } = createHttpCalls(exports.default, inject("apiKey"));

describe("a listing over HTTP", () => {
  async function filled(count: number, valueBase64 = "MQ==") {
    const prefix = `${newKey()}/`;
    const keys = Array.from({ length: count }, (_, index) => `${prefix}${index}`);
    for (let from = 0; from < count; from += 10) {
      const items = keys.slice(from, from + 10).map((key) => ({ key, valueBase64 }));
      await call("POST", "/mset", { body: { items } });
    }
    const headers = { "Kv-Deadline-Ms": "10000" };
    const page = (more = "") =>
      call("GET", `/keys?prefix=${encodeURIComponent(prefix)}${more && `&${more}`}`, { headers });
    return { prefix, keys, page };
  }

  it("returns the keys that start with the prefix, page by page", async ({ expect }) => {
    const { prefix, keys, page } = await filled(25);
    const found: string[] = [];
    let [cursor, pages]: [string | null, number] = ["", 0];
    for (; cursor !== null; pages += 1) {
      const { status, body } = await page(`limit=10&cursor=${encodeURIComponent(cursor)}`);
      expect(status).toBe(200);
      found.push(...body.items.map(({ key }: { key: string }) => key));
      cursor = body.cursor;
    }
    expect([found.sort(), pages]).toEqual([keys.sort(), 3]);
    await call("PUT", `/keys/${encodeURIComponent(`${prefix}x`)}?ttlMs=60000`, { body: "1" });
    const one = (await page("values=false")).body.items.find(
      ({ key }: { key: string }) => key === `${prefix}x`,
    );
    expect(one).toEqual({
      key: `${prefix}x`,
      version: expect.any(String),
      contentType: expect.any(String),
      expiresInMs: expect.any(Number),
    });
  });

  it("ends a page before the response is too large", async ({ expect }) => {
    const { keys, page } = await filled(8, btoa("x".repeat(250_000)));
    const found: string[] = [];
    for (let cursor: string | null = ""; cursor !== null;) {
      const { text, body } = await page(`cursor=${encodeURIComponent(cursor)}`);
      expect(text.length).toBeLessThanOrEqual(4 * 1024 * 1024);
      expect(body.items.length).toBeGreaterThan(0);
      found.push(...body.items.map(({ key }: { key: string }) => key));
      cursor = body.cursor;
    }
    expect(found.sort()).toEqual(keys.sort());
  });

  it("rejects a cursor of another listing, and impossible pages", async ({ expect }) => {
    const { page } = await filled(3);
    const { cursor } = (await page("limit=1")).body;
    const bad = [cursor.slice(0, -1), `${cursor}0`, "1", "NaN"];
    for (const text of bad) expect((await page(`cursor=${text}`)).body.code).toBe("bad_cursor");
    const other = await call("GET", `/keys?cursor=${cursor}`);
    expect([other.status, other.body.code]).toEqual([400, "bad_cursor"]);
    for (const query of ["limit=0", "limit=1001", "values=no", "read=none"]) {
      expect((await page(query)).body.code).toBe("bad_query");
    }
  });
});
