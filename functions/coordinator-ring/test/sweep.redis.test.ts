import { describe, it } from "vitest";
import { RingRows } from "../../../durable-objects/coordinator-ring/ring-rows.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { countCommands } from "../../../local/testing/stores/store-costs.ts";
import { useDirectRedis, useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { placeOf, RingFixture } from "./fixture.ts";

const { redis: server, direct: counter } = useTestStores("redis");
const redis = useDirectRedis(server);

const PARTITION = 7;
const VOTERS = ["node-1", "node-2", "node-3"];
const CONTENT = { valueBase64: "MQ==", contentType: "" };

/** A ring with the keys that one partition holds when the whole ring has `total`. */
async function ringOf(total: number) {
  const fixture = new RingFixture(redis, () => new RingRows(memorySql()));
  await fixture.settle();
  const worker = fixture.worker();
  const keys = Array.from({ length: total }, (_, at) => `key-${at}`).filter(
    (key) => placeOf(key).partition === PARTITION,
  );
  for (const key of keys) await worker.put(key, "1");
  const hashes = VOTERS.map((node) => fixture.keysOf(node).partition(PARTITION));
  const fieldsOf = async (hash: string) => (await redis.command(["HKEYS", hash])) as string[];
  return {
    keys,
    worker,
    expire: (key: string, ttlMs: number) => {
      const op = { id: `expire-${key}`, body: "", nonce: "" };
      return worker.send({ key, content: CONTENT, ttlMs, op, condition: { kind: "none" } });
    },
    /** Runs the sweep that a Worker's report schedules, and returns its commands. */
    async sweep() {
      const row = fixture.rows.partitions[PARTITION];
      if (row !== undefined) fixture.rows.savePartition({ ...row, sweepsAtMs: [0] });
      // Records are removable after 21 s, and nodes accept a call for 8 s after the coordinator's time.
      fixture.aheadMs = 90_000;
      return await countCommands(counter, async () => {
        const isDue = () => fixture.rows.partitions[PARTITION]?.sweepsAtMs[0] === 0;
        for (let round = 0; round < 40 && isDue(); round += 1) await fixture.coordinator.round();
      });
    },
    nextSweeps: () => fixture.rows.partitions[PARTITION]?.sweepsAtMs,
    records: () =>
      Promise.all(
        VOTERS.map((node) => redis.command(["ZCARD", fixture.keysOf(node).index(PARTITION)])),
      ),
    marks: async () =>
      (await Promise.all(hashes.map(fieldsOf))).flat().filter((one) => one.startsWith("mark ")),
    /** Leaves the partition as format 9 stored it. */
    async removeMarks() {
      for (const hash of hashes) {
        const added = (await fieldsOf(hash)).filter((field) => field.startsWith("mark"));
        await redis.command(["HDEL", hash, ...added]);
      }
    },
  };
}

describe("the sweep", () => {
  it("costs the same for five deletions among 10,000 and 100,000 keys", async ({ expect }) => {
    const commands: number[] = [];
    for (const total of [10_000, 10_000, 100_000]) {
      const ring = await ringOf(total);
      for (const key of ring.keys.slice(0, 5)) await ring.worker.put(key, null);
      commands.push(await ring.sweep());
      expect(await ring.records()).toEqual(VOTERS.map(() => ring.keys.length - 5));
      expect([await ring.marks(), ring.nextSweeps()]).toEqual([[], []]);
    }
    // The first sweep also loads its scripts.
    expect(commands.slice(1)).toEqual([94, 94]);
  });

  it("keeps a key that was written again, and waits for a value that has not expired", async ({
    expect,
  }) => {
    const ring = await ringOf(10_000);
    const [rewritten = "", expired = "", expiring = ""] = ring.keys;
    await ring.worker.put(rewritten, null);
    await ring.worker.put(rewritten, "2");
    await ring.expire(expired, 1);
    await ring.expire(expiring, 3_600_000);
    await ring.sweep();
    expect(await ring.records()).toEqual(VOTERS.map(() => ring.keys.length - 1));
    expect((await ring.worker.get(rewritten))?.valueBase64).toBe("2");
    expect(await ring.marks()).toEqual(VOTERS.map(() => `mark t ${expiring}`));
    expect(ring.nextSweeps()?.[0]).toBeGreaterThan(Date.now() + 3_600_000);
  });

  it("frees expired values on full nodes", async ({ expect, onTestFinished }) => {
    const ring = await ringOf(2_000);
    const [expired = ""] = ring.keys;
    await ring.expire(expired, 1);
    await ring.removeMarks();
    await counter.config("SET", "maxmemory", 1);
    onTestFinished(async () => void (await counter.config("SET", "maxmemory", 0)));
    await expect(counter.set("probe", 1)).rejects.toThrow("OOM");
    await ring.sweep();
    expect(await ring.records()).toEqual(VOTERS.map(() => ring.keys.length - 1));
  });

  it("lists the keys once to find what an earlier release deleted", async ({ expect }) => {
    const ring = await ringOf(60_000);
    expect(ring.keys.length).toBeGreaterThan(200);
    const [first = "", expiring = "", later = ""] = ring.keys.toSorted();
    const last = ring.keys.toSorted().at(-1) ?? "";
    for (const key of [first, last]) await ring.worker.put(key, null);
    await ring.expire(expiring, 3_600_000);
    await ring.removeMarks();
    await ring.worker.put(ring.keys.toSorted()[3] ?? "", "written by this release");
    expect(await ring.sweep()).toBeGreaterThan(ring.keys.length);
    expect(await ring.records()).toEqual(VOTERS.map(() => ring.keys.length - 2));
    expect(await ring.marks()).toEqual(VOTERS.map(() => `mark t ${expiring}`));
    await ring.worker.put(later, null);
    expect(await ring.sweep()).toBeLessThan(100);
    expect(await ring.records()).toEqual(VOTERS.map(() => ring.keys.length - 3));
  });
});
