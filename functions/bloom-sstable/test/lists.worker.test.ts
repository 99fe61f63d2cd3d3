import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { newStore } from "./new-store.ts";

interface Listed {
  readonly items: readonly { readonly key: string; readonly valueBase64: string }[];
  readonly cursor: string | null;
}

/** Measurements of two sensors, by time. */
const DAYS = ["01", "02", "03", "04", "05"];
const TIMES = ["attic", "cellar"].flatMap((sensor) =>
  DAYS.map((day) => `${sensor}/2026-05-${day}`),
);

async function filled() {
  const { call } = newStore(exports.default, inject("apiKey"));
  const operations = TIMES.map((key) => ({ put: { key, valueBase64: btoa(key) } }));
  await call("POST", "/batch", { body: { operations } });
  const list = async (query: Readonly<Record<string, string>>) => {
    const { status, body } = await call("GET", `/keys?${new URLSearchParams(query)}`);
    return status === 200 ? (body as Listed) : body.code;
  };
  const days = async (query: Readonly<Record<string, string>>) => {
    const { items } = await list({ prefix: "cellar/", reverse: "true", ...query });
    return items.map(({ key }: { key: string }) => key.slice(-2));
  };
  return { list, days };
}

describe("a list of measurements", () => {
  it("returns the latest first, page by page", async ({ expect }) => {
    const { list } = await filled();
    const found: string[] = [];
    let cursor: string | null = "";
    while (cursor !== null) {
      const page: Listed = await list({ prefix: "cellar/", reverse: "true", limit: "2", cursor });
      expect(page.items.length).toBeLessThanOrEqual(2);
      found.push(...page.items.map(({ key }) => key));
      cursor = page.cursor;
    }
    expect(found).toEqual(TIMES.slice(5).reverse());
  });

  it("has the same keys between start and end in both directions", async ({ expect }) => {
    const { days } = await filled();
    const [start, end] = ["cellar/2026-05-02", "cellar/2026-05-04"];
    expect(await days({ start, end, reverse: "false" })).toEqual(["02", "03"]);
    expect(await days({ start, end })).toEqual(["03", "02"]);
    expect(await days({ start })).toEqual(["05", "04", "03", "02"]);
    expect(await days({ end, limit: "1" })).toEqual(["03"]);
    expect(await days({ start: end, end: start })).toEqual([]);
  });

  it("rejects a cursor from the opposite direction", async ({ expect }) => {
    const { list } = await filled();
    for (const reverse of ["true", "false"]) {
      const { cursor } = await list({ reverse, limit: "3" });
      expect((await list({ reverse, limit: "3", cursor })).items).toHaveLength(3);
      const other = reverse === "true" ? "false" : "true";
      expect(await list({ reverse: other, cursor })).toBe("bad_cursor");
    }
    expect(await list({ reverse: "yes" })).toBe("bad_query");
  });

  it("finds the next key after thousands of deleted keys, in both directions", async ({
    expect,
  }) => {
    const { call } = newStore(exports.default, inject("apiKey"));
    const batch = (operations: readonly object[]) =>
      call("POST", "/batch", { body: { operations } });
    await batch(["a", "z"].map((key) => ({ put: { key, valueBase64: "" } })));
    for (let from = 0; from < 11_000; from += 1_000) {
      await batch(Array.from({ length: 1_000 }, (_, at) => ({ delete: { key: `m${from + at}` } })));
    }
    const fetchPage = async (query: string) => {
      const { items, cursor } = (await call("GET", `/keys?limit=1&${query}`)).body as Listed;
      return [items.map(({ key }) => key), cursor];
    };
    expect(await fetchPage("start=b")).toEqual([["z"], null]);
    expect(await fetchPage("end=z&reverse=true")).toEqual([["a"], null]);
    expect(await fetchPage("start=b&end=z")).toEqual([[], null]);
  });

  it("omits values on request", async ({ expect }) => {
    const { list } = await filled();
    const { items } = await list({ values: "false", limit: "1" });
    const version = expect.any(String);
    const contentType = "application/octet-stream";
    expect(items).toEqual([{ key: TIMES[0], version, contentType, valueBase64: "" }]);
  });
});
