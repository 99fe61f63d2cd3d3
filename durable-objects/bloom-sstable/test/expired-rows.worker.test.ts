import { runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { describe, it, vi } from "vitest";
import { objectSql } from "../rows/sql.ts";
import type { BatchOperation } from "../write-types.ts";
import { TestStore } from "./store.ts";

const DAY_LATER_MS = 25 * 60 * 60_000;
const names = (count: number, prefix = "k") =>
  Array.from({ length: count }, (_, at) => `${prefix}${10_000 + at}`);
const fenced = (number: number) => ({ kind: "none", fence: { lock: "jobs/a", number } }) as const;
const fencedDelete = (key: string) => ({ key, content: null, condition: fenced(9) });

class Fixture {
  nowMs = 1_000_000;
  store: TestStore;
  readonly #storage: DurableObjectStorage;

  constructor(storage: DurableObjectStorage) {
    this.#storage = storage;
    this.store = new TestStore({ sql: objectSql(storage), clock: () => this.nowMs });
  }

  batch(id: string, operations: readonly BatchOperation[] = [{ key: "a", content: null }]) {
    const op = { id, body: "body", nonce: "" };
    return this.store.lsm.writeBatch({ operations, op, expiresAtMs: this.nowMs + 1_000 });
  }

  count(table: string): number {
    return this.store.sql.all(`SELECT 1 FROM ${table}`).length;
  }

  async billedRows(work: () => Promise<unknown>) {
    const exec = vi.spyOn(this.#storage.sql, "exec");
    await work();
    const total = (count: string) =>
      exec.mock.results.reduce((sum, { value }) => sum + value[count], 0);
    const rows = { read: total("rowsRead"), written: total("rowsWritten") };
    exec.mockRestore();
    return rows;
  }
}

function withStore(use: (app: Fixture) => Promise<void>): Promise<void> {
  const stub = env.SSTABLE_STORE.getByName(`expired ${crypto.randomUUID()}`);
  return runInDurableObject(stub, (_, { storage }) => use(new Fixture(storage)));
}

describe("a day's expired rows", () => {
  it.for(["batches", "fences"])(
    "of %s are deleted in steps, by later writes",
    (table, { expect }) =>
      withStore(async (app) => {
        if (table === "fences") await app.batch("all", names(1_500).map(fencedDelete));
        else await Promise.all(names(1_500).map((id) => app.batch(id)));
        app.nowMs += DAY_LATER_MS;
        for (let left = 2_800; left >= 0; left -= 200) {
          const { read } = await app.billedRows(() => app.store.put("b", "1"));
          expect(app.count(table)).toBe(left);
          expect(read).toBeLessThan(1_500);
          expect((await app.store.verify()).corrupt).toEqual([]);
          expect(app.store.lsm.prepareWork()).toBe(false);
        }
      }),
  );

  it("of fences are deleted faster than large batches add new ones", ({ expect }) =>
    withStore(async (app) => {
      for (const day of ["monday", "tuesday"]) {
        await app.batch(day, names(500, day).map(fencedDelete));
        expect(app.count("fences")).toBe(1_000);
        app.nowMs += DAY_LATER_MS;
      }
    }));
});

describe("an expired row that awaits deletion", () => {
  it("does not hide a newer rejection with the same idempotency key", ({ expect }) =>
    withStore(async (app) => {
      await Promise.all([...names(500), "reused"].map((id) => app.batch(id)));
      app.nowMs += DAY_LATER_MS;
      const send = () =>
        app.batch("reused", [{ key: "b", content: null, condition: { kind: "exists" } }]);
      expect((await send()).kind).toBe("refused");
      await app.store.put("b", "1");
      expect(await send()).toMatchObject({ kind: "refused" });
      expect(app.count("batches WHERE name = 'reused'")).toBe(2);
    }));

  it("is not revived by a write to its key, and fences nobody", ({ expect }) =>
    withStore(async (app) => {
      await app.batch("all", [...names(500), "last"].map(fencedDelete));
      app.nowMs += DAY_LATER_MS;
      await app.store.put("last", "1");
      expect(app.count("fences WHERE name = 'last'")).toBe(2);
      const write = (token: number) =>
        app.store.write({ key: "last", text: "2", condition: fenced(token) });
      expect((await write(5)).kind).toBe("written");
      for (const key of names(5)) await app.store.put(key, "1");
      expect(app.count("fences")).toBe(2);
      expect(await write(4)).toEqual({ kind: "stale_fence", highest: 5 });
    }));
});

it("a batch's idempotency key bills four rows, and two more when it expires", ({ expect }) =>
  withStore(async (app) => {
    const { written: plain } = await app.billedRows(() => app.store.put("a", "1"));
    expect((await app.billedRows(() => app.batch("order"))).written - plain).toBe(4);
    app.nowMs += DAY_LATER_MS;
    expect((await app.billedRows(() => app.store.put("a", "1"))).written - plain).toBe(2);
  }));
