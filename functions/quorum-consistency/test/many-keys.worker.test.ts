import { env } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { createTestService } from "../../http/test/app-fixture.ts";

const { call } = createTestService({ env, key: inject("apiKey") });

const PATTERN = "/quorum-consistency";
const put = (key: string, body: string) =>
  call(`${PATTERN}/keys/${encodeURIComponent(key)}`, {
    method: "PUT",
    body,
    headers: { "Content-Type": "text/plain", "Kv-Deadline-Ms": "10000" },
  });
const mget = async (keys: readonly unknown[], query = "") => {
  const answer = await call(`${PATTERN}/mget${query}`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ keys }),
  });
  return { answer, items: (answer.json() as { items?: readonly unknown[] }).items };
};

interface Page {
  readonly items: readonly { readonly key: string; readonly valueBase64?: string }[];
  readonly cursor: string | null;
}

const list = async (query: string) => {
  const answer = await call(`${PATTERN}/keys?${query}`);
  return { answer, ...(answer.json() as Page) };
};

describe("a shop that shows a basket", () => {
  it("reads its items with one request, also one that is sold out", async ({ expect }) => {
    await put("basket/cup", "3 €");
    await put("basket/pen?", "1 €");
    const keys = ["basket/pen?", "basket/hat", "basket/cup", "basket/pen?"];
    const { answer, items } = await mget(keys);
    const pen = { status: 200, version: expect.any(String), contentType: "text/plain" };
    const price = (text: string) => btoa(String.fromCharCode(...new TextEncoder().encode(text)));
    expect(items).toEqual([
      { key: "basket/pen?", ...pen, valueBase64: price("1 €") },
      { key: "basket/hat", status: 404 },
      { key: "basket/cup", ...pen, valueBase64: price("3 €") },
      { key: "basket/pen?", ...pen, valueBase64: price("1 €") },
    ]);
    expect(answer.headers.get("Kv-Consistency")).toBe("linearizable");
    const one = await mget(["basket/cup"], "?level=one");
    expect([one.answer.status, one.answer.headers.get("Kv-Consistency")]).toEqual([
      200,
      "eventual",
    ]);
  });

  it("lists all items, page by page, with or without their prices", async ({ expect }) => {
    const keys = ["shelf/a b", "shelf/c/d", "shelf/ü"];
    for (const key of keys) await put(key, "1 €");
    const found: string[] = [];
    let cursor: string | null = "";
    while (cursor !== null) {
      const page = await list(`prefix=shelf/&limit=2&cursor=${encodeURIComponent(cursor)}`);
      expect(page.items.every(({ valueBase64 }) => valueBase64 !== undefined)).toBe(true);
      found.push(...page.items.map(({ key }) => key));
      cursor = page.cursor;
    }
    expect(found.toSorted()).toEqual(keys);
    const { items } = await list("prefix=shelf/&values=false");
    expect(items.map((item) => Object.keys(item).sort())).toEqual(
      keys.map(() => ["contentType", "key", "version"]),
    );
  });

  it("clears a shelf by deleting what the first page shows until it is empty", async ({
    expect,
  }) => {
    const names = Array.from({ length: 12 }, (_, at) => `old/${at}`);
    for (const name of names) await put(name, "1");
    const deleted: string[] = [];
    for (;;) {
      const { items, cursor } = await list("prefix=old/&limit=2");
      if (items.length === 0) {
        expect(cursor).toBeNull();
        break;
      }
      for (const { key } of items) {
        deleted.push(key);
        await call(`${PATTERN}/keys/${encodeURIComponent(key)}`, { method: "DELETE" });
      }
    }
    expect(deleted.toSorted()).toEqual(names.toSorted());
  });

  it("gets an explanation of what is wrong with a request", async ({ expect }) => {
    for (const keys of [[], [""], Array(101).fill("k"), [1]]) {
      const { answer } = await mget(keys);
      expect([answer.status, answer.code]).toEqual([400, "bad_body"]);
    }
    for (const query of ["limit=0", "limit=1001", "values=no", "after=x"]) {
      expect((await list(query)).answer.code).toBe("bad_query");
    }
    await put("cursor/a", "1");
    await put("cursor/b", "1");
    const { cursor } = await list("prefix=cursor/&limit=1");
    const changed = `${cursor}x`;
    for (const query of [`cursor=${changed}`, "cursor=x", `cursor=${cursor}&prefix=other`]) {
      const { answer } = await list(query);
      expect([answer.status, answer.code]).toEqual([400, "bad_cursor"]);
    }
  });
});
