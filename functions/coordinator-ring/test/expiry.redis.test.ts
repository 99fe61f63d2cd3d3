import { beforeAll, describe, it } from "vitest";
import { RingRows } from "../../../durable-objects/coordinator-ring/ring-rows.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import type { Precondition } from "../../../shared/protocols/records/write-types.ts";
import { placeOf, RingFixture, type RingWorker } from "./fixture.ts";

const redis = useDirectRedis();
let fixture: RingFixture;
let worker: RingWorker;

beforeAll(async () => {
  fixture = new RingFixture(redis, () => new RingRows(memorySql()));
  await fixture.settle();
  worker = fixture.worker();
});

const HOUR_MS = 3_600_000;
const ANY: Precondition = { kind: "none" };
let ids = 0;

/** Writes a value that expires, immediately if `ttlMs` is 0. Returns its version. */
async function putFor(key: string, ttlMs: number): Promise<string> {
  const content = { valueBase64: "MQ==", contentType: "a/b" };
  const op = { id: `expiring${++ids}`, body: "", nonce: "" };
  const written = await worker.send({ key, content, ttlMs, op, condition: ANY });
  return written.kind === "written" ? written.version : "";
}

describe("a value that has expired", () => {
  it("does not exist for readers and conditional writes", async ({ expect }) => {
    const version = await putFor("gone", 0);
    const absent = { kind: "refused", version: null, isReplayed: false };
    expect(await worker.put("gone", "2", { kind: "version", version })).toEqual(absent);
    await putFor("gone", 0);
    expect(await worker.put("gone", "2", { kind: "exists" })).toEqual(absent);
    await putFor("gone", 0);
    expect(await worker.get("gone")).toBeNull();
    await putFor("gone", 0);
    const created = { kind: "written", isCreated: true };
    expect(await worker.put("gone", "2", { kind: "absent" })).toMatchObject(created);
    expect(await worker.get("gone")).toMatchObject({ valueBase64: "2" });
  });

  it("does not affect the value that is written after it", async ({ expect }) => {
    await putFor("replaced", HOUR_MS);
    expect((await worker.get("replaced"))?.expiresInMs).toBeGreaterThan(HOUR_MS - 60_000);
    await worker.put("replaced", "2");
    expect(await worker.get("replaced")).not.toHaveProperty("expiresInMs");
  });

  it("does not affect a value that an earlier version of the code writes after it", async ({
    expect,
  }) => {
    await putFor("rollback", 0);
    // Earlier versions keep the expiry entry among the remembered writes.
    for (const node of ["node-1", "node-2", "node-3"]) {
      const record = fixture.keysOf(node).record(placeOf("rollback").key);
      await redis.command(["HSET", record, "version", "0-9-9", "value", "old"]);
    }
    expect(await worker.get("rollback")).toMatchObject({ version: "0-9-9", valueBase64: "old" });
  });
});

describe("the expiry time of a value", () => {
  it("is the same after a new leader, a repaired node and a node that joins", async ({
    expect,
  }) => {
    const keys = Array.from({ length: 12 }, (_, at) => `moved-${at}`);
    for (const key of keys) await putFor(key, HOUR_MS);
    const endsOf = async () => {
      const now = Date.now();
      const found = await Promise.all(keys.map((key) => worker.get(key)));
      return found.map((value) => now + (value?.expiresInMs ?? Number.NaN));
    };
    const before = await endsOf();
    const expectSame = async () => {
      for (const [at, endsMs] of (await endsOf()).entries()) {
        expect(Math.abs(endsMs - (before[at] ?? 0))).toBeLessThan(5_000);
      }
    };
    fixture.down.add("node-1");
    await fixture.settle();
    await expectSame();
    fixture.down.delete("node-1");
    await fixture.settle();
    await fixture.coordinator.join("node-4");
    await fixture.settle();
    await fixture.coordinator.leave("node-2");
    await fixture.settle();
    await expectSame();
  });
});
