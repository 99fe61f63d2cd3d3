import { afterEach, beforeEach, describe, it } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useBareRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { createFixture, type Fixture, newSession } from "./fixture.ts";

const SHARDS = ["a", "b", "c", "d"].map((id) => ({ id, primary: id, replicas: [] }));
const KEYS = Array.from({ length: 40 }, (_, index) => `key-${index}`);

/** The database of the first three shards, and that of the one that joins. */
const [old, added] = [useBareRedis(), useBareRedis()];
let fixture: Fixture;
let nowMs = Date.now();

const fill = ({ direct }: typeof old) => direct.config("SET", "maxmemory", 1);
const keysIn = ({ direct }: typeof old) => direct.keys(`*${fixture.instance}*key-*`);
const status = () => fixture.directory.migration("latest");
const values = () => Promise.all(KEYS.map((key) => fixture.isolate().textOf(newSession(), key)));

async function finish(): Promise<void> {
  for (let waitMs: number | null = 0; waitMs !== null; nowMs += waitMs ?? 0) {
    waitMs = await fixture.directory.work();
  }
}

beforeEach(async () => {
  fixture = createFixture({
    sql: memorySql(),
    shards: SHARDS,
    redisNamed: (name) => (name === "d" ? added : old).port,
    clock: () => nowMs,
  });
  for (const key of KEYS) await fixture.isolate().put(newSession(), key, key);
  await fixture.directory.start("join", "d");
});

afterEach(async () => {
  for (const { direct } of [old, added]) await direct.config("SET", "maxmemory", 0);
});

describe("a migration", () => {
  it("moves keys away from a full shard", async ({ expect }) => {
    await fill(old);
    await finish();
    expect(status()).toMatchObject({ phase: "done", trouble: null });
    const moved = (await keysIn(added)).length;
    expect(moved).toBeGreaterThan(0);
    expect(await keysIn(old)).toHaveLength(KEYS.length - moved);
    expect(await values()).toEqual(KEYS);
  });

  it("stalls at a full target and says why", async ({ expect }) => {
    const warn = spyOnLog("warn");
    await fill(added);
    for (const _ of [1, 2]) await expect(finish()).rejects.toMatchObject({ storeCode: "OOM" });
    const reason = expect.stringContaining("The Redis database d is full");
    expect(status()).toMatchObject({ phase: "copying", trouble: reason });
    expect(warn.mock.calls).toEqual([[reason]]);
    fixture.directory.rollBack("latest");
    await finish();
    expect(status()).toMatchObject({ phase: "rolled_back", trouble: null });
  });

  it("is rolled back without leaving copies when both shards are full", async ({ expect }) => {
    await fixture.directory.work();
    expect(status()).toMatchObject({ movedSlots: 256 });
    await Promise.all([fill(old), fill(added)]);
    fixture.directory.rollBack("latest");
    await finish();
    expect(status()).toMatchObject({ phase: "rolled_back", trouble: null });
    expect(await keysIn(added)).toEqual([]);
    expect(await values()).toEqual(KEYS);
  });
});
