import { runInDurableObject } from "cloudflare:test";
import { env, exports } from "cloudflare:workers";
import { describe, inject, it, vi } from "vitest";
import { SstableStore } from "../../../durable-objects/bloom-sstable/sstable-store.ts";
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
  const { call, name } = newStore(exports.default, inject("apiKey"));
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
  return { call, name, list, days };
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

  it.for([
    ["false", { start: "cellar/2026-05-04" }, ["04", "05"]],
    ["true", { end: "attic/2026-05-03" }, ["02", "01"]],
    ["false", { end: "attic/2026-05-01" }, []],
    ["true", { start: "d" }, []],
  ] as const)(
    "stays in its range with the cursor of another list (reverse=%s, %o)",
    async ([reverse, range, expected], { expect }) => {
      const { list, days } = await filled();
      const { cursor } = await list({ reverse, limit: "1" });
      expect(await days({ prefix: "", reverse, ...range, cursor })).toEqual(expected);
    },
  );

  it("compares a cursor with its range by UTF-8 bytes", async ({ expect }) => {
    const { call } = newStore(exports.default, inject("apiKey"));
    // JavaScript sorts the emoji first.
    const operations = ["Ａ", "Ｂ", "😀"].map((key) => ({ put: { key, value: 1 } }));
    await call("POST", "/batch", { body: { operations } });
    const { cursor } = (await call("GET", "/keys?limit=1")).body;
    const { body } = await call("GET", `/keys?${new URLSearchParams({ start: "😀", cursor })}`);
    expect(body.items).toMatchObject([{ key: "😀" }]);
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

  it("shows all or none of a batch that is written while it skips deleted keys", async ({
    expect,
    onTestFinished,
  }) => {
    const { call } = newStore(exports.default, inject("apiKey"));
    const batch = (operations: readonly object[]) =>
      call("POST", "/batch", { body: { operations } });
    for (let from = 0; from < 11_000; from += 1_000) {
      await batch(Array.from({ length: 1_000 }, (_, at) => ({ delete: { key: `m${from + at}` } })));
    }
    // After each scan, a batch puts a key on either side of the deleted ones.
    const { scan } = SstableStore.prototype;
    const spy = vi.spyOn(SstableStore.prototype, "scan");
    onTestFinished(() => spy.mockRestore());
    spy.mockImplementation(async function (this: SstableStore, query) {
      const page = await scan.call(this, query);
      const content = { type: "text/plain", value: new Uint8Array() };
      await this.applyBatch({
        operations: ["a", "z"].map((key) => ({ key, content })),
        op: { id: crypto.randomUUID(), body: "", nonce: "" },
        expiresAtMs: Date.now() + 10_000,
      });
      return page;
    });
    const { items } = (await call("GET", "/keys")).body as Listed;
    expect(items[0]?.key).toBe("a");
  });

  it("omits values on request", async ({ expect }) => {
    const { list } = await filled();
    const { items } = await list({ values: "false", limit: "1" });
    const version = expect.any(String);
    const contentType = "application/octet-stream";
    expect(items).toEqual([{ key: TIMES[0], version, contentType, valueBase64: "" }]);
  });
});

describe("a list with a snapshot", () => {
  /** Reads the first key from a new snapshot, and deletes the last. `next` reads the remaining keys. */
  async function started() {
    const { call, list, name } = await filled();
    await call("POST", "/flush");
    const { cursor, snapshot } = await list({ snapshot: "new", limit: "1" });
    await call("POST", "/batch", { body: { operations: [{ delete: { key: TIMES.at(-1) } }] } });
    const stub = env.SSTABLE_STORE.getByName(`${env.INSTANCE}/test/${name}`);
    return { call, stub, snapshot, next: () => list({ cursor, snapshot }) };
  }

  it("keeps its tables through a compaction, with an alarm to delete them", async ({ expect }) => {
    const { call, stub, snapshot, next } = await started();
    await call("POST", "/compact");
    const alarmInMs = () =>
      runInDurableObject(
        stub,
        async (_, { storage }) => ((await storage.getAlarm()) ?? 0) - Date.now(),
      );
    await expect.poll(alarmInMs).toBeGreaterThan(5_000);
    expect(await next()).toMatchObject({ items: TIMES.slice(1).map((key) => ({ key })), snapshot });
  });

  it("fails if the snapshot is lost after a page of deleted keys", async ({
    expect,
    onTestFinished,
  }) => {
    const { snapshot, next } = await started();
    const list = vi
      .spyOn(SstableStore.prototype, "scan")
      .mockResolvedValueOnce({ kind: "answered", answer: { items: [], next: "b", snapshot } })
      .mockResolvedValueOnce({ kind: "answered", answer: null });
    onTestFinished(() => list.mockRestore());
    expect([await next(), list.mock.calls.length]).toEqual(["bad_cursor", 2]);
  });
});
