import { describe, it } from "vitest";
import { ASSUMPTIONS } from "../../../local/cli/costs/usage.ts";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { TestStore } from "./store.ts";

/** Rows that were inserted, changed or deleted: Cloudflare bills each of them. */
async function rowsOf(
  store: Pick<TestStore, "sql">,
  work: () => Promise<unknown>,
): Promise<number> {
  const count = () =>
    store.sql.all<{ rows: number }>("SELECT total_changes() AS rows")[0]?.rows ?? 0;
  const before = count();
  await work();
  return count() - before;
}

describe("the store's row writes", () => {
  it("are one per write or group of writes, plus one when the log is flushed", async ({
    expect,
  }) => {
    const store = new TestStore({ sql: nodeSql() });
    await store.put("a", "1");
    expect(await rowsOf(store, () => store.put("a", "2"))).toBe(1);
    expect(await rowsOf(store, () => store.put("a", null))).toBe(1);
    const rejected = { key: "b", text: "1", condition: { kind: "exists" } } as const;
    expect(await rowsOf(store, () => store.write(rejected))).toBe(1);
    const group = Array.from({ length: 8 }, (_, at) => `k${at}`);
    expect(await rowsOf(store, () => Promise.all(group.map((key) => store.put(key, "1"))))).toBe(1);
    const few = await rowsOf(store, () => store.lsm.flush());
    for (let at = 0; at < 100; at += 1) await store.put(`k${at}`, "2");
    const many = await rowsOf(store, () => store.lsm.flush());
    expect(many - few).toBeLessThanOrEqual(100);
    expect(await rowsOf(store, () => store.get("a"))).toBe(0);
  });

  it.for(["is awake", "wakes for each"])(
    "are about one per small write, with merges and a flush, if the store %s",
    async (mode, { expect }) => {
      let store = new TestStore({ sql: nodeSql() });
      const { sql } = store;
      const content = { type: "application/json", value: new Uint8Array(250) };
      const rows = await rowsOf({ sql }, async () => {
        for (let at = 0; at < 400; at += 1) {
          // As long as the IDs of the library's writes.
          const id = `${at}`.padStart(32, "0");
          const op = { id, body: id, nonce: id.slice(-22) };
          const expiresAtMs = Date.now() + 60_000;
          await store.lsm.write({
            key: `k${at}`,
            content,
            op,
            condition: { kind: "none" },
            expiresAtMs,
          });
          if (mode !== "is awake") store = store.restarted();
        }
        await store.lsm.flush();
      });
      expect(await store.list("", null, 500)).toHaveLength(400);
      expect(rows / 400).toBeLessThan(1.15);
    },
  );

  it("grow with the size of the values, as the costs command assumes", {
    timeout: 120_000,
  }, async ({ expect }) => {
    const store = new TestStore({ sql: nodeSql() });
    const [count, valueKb] = [300, 100];
    const rows = await rowsOf(store, async () => {
      for (let at = 0; at < count; at += 1) {
        await store.put(`k${(at * 77) % count}`, "x".repeat(valueKb * 1_000));
        await store.runUntilIdle();
      }
    });
    const assumed = 2 + ASSUMPTIONS.storeRowsPerKb * valueKb;
    expect(rows / count).toBeLessThan(assumed);
    expect(rows / count).toBeGreaterThan(assumed / 2);
  });
});
