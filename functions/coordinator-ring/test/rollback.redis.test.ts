import { beforeEach, describe, it, vi } from "vitest";
import { RingRows } from "../../../durable-objects/coordinator-ring/ring-rows.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { nodesOf } from "../../../shared/protocols/coordinator-ring/configuration.ts";
import { LINEAGE_LENGTH_MAX } from "../../../shared/protocols/coordinator-ring/lineage.ts";
import { text } from "../../../shared/redis/reply.ts";
import { placeOf, RingFixture, type RingWorker } from "./fixture.ts";

const redis = useDirectRedis();

const KEY = "balance";
const AT = placeOf(KEY);

let ring: RingFixture;
let worker: RingWorker;
/** The key's nodes, the leader first. */
let nodes: readonly string[];

beforeEach(async () => {
  ring = new RingFixture(redis, () => new RingRows(memorySql()));
  await ring.settle();
  worker = ring.worker();
  nodes = ring.rows.partitions
    .slice(AT.partition)
    .flatMap(({ current }) => nodesOf(current))
    .slice(0, 3);
  await worker.put(KEY, "100");
});

const recordKey = (node = nodes[0] ?? "") => ring.keysOf(node).record(AT.key);

async function field(name: string, node?: string): Promise<string> {
  return text(await redis.command(["HGET", recordKey(node), name]));
}

const lineageLength = async () => (await field("lineage")).trim().split(" ").length - 1;

/** The leader loses the writes to the key's partition that it receives during `work`. */
async function undoOnLeader(work: () => Promise<unknown>): Promise<void> {
  const keys = [ring.keysOf(nodes[0] ?? "").partition(AT.partition), recordKey()];
  for (const key of keys) await redis.command(["COPY", key, `${key} saved`]);
  await work();
  // Ballots follow the clock, so a rollback that took less than a millisecond would issue the lost one again.
  const lostAtMs = Number(await field("counter")) / 10;
  await vi.waitUntil(() => Date.now() > lostAtMs, { interval: 1, timeout: 30_000 });
  for (const key of keys) await redis.command(["RENAME", `${key} saved`, key]);
}

/** A write that only the leader receives. Returns its reply. */
function orderOnLeader(value: string): Promise<unknown> {
  const writer = ring.worker();
  return new Promise((resolve, reject) => {
    writer.wrap = (real) => ({
      ...real,
      // The writer never gets the reply, as if its Worker had died.
      write: (node, request) => new Promise(() => real.write(node, request).then(resolve, reject)),
    });
    void writer.put(KEY, value);
  });
}

describe("a leader in Redis that has lost its last writes", () => {
  it("serves no old value, issues no version twice, and is overruled in the next epoch", async ({
    expect,
  }) => {
    await undoOnLeader(() => worker.put(KEY, "70"));
    expect(await field("value")).toBe("100");
    expect(await ring.worker().getAll([KEY])).toEqual(["70"]);
    await orderOnLeader("stale");
    expect(await field("version")).not.toBe(await field("version", nodes[1]));
    expect((await ring.worker().get(KEY))?.valueBase64).toBe("70");
    ring.coordinator.reported(AT.partition, nodes[0] ?? "", "rollback", {
      epoch: Number(await field("epoch")),
    });
    await ring.settle();
    expect(await Promise.all(nodes.map((node) => field("value", node)))).toEqual([
      "70",
      "70",
      "70",
    ]);
  });
});

describe("a record's lineage in Redis", () => {
  it("stays short while writes are acknowledged", async ({ expect }) => {
    for (let at = 0; at < 20; at += 1) await worker.put(KEY, `${at}`);
    expect(await lineageLength()).toBeLessThan(16);
  });

  it("is trimmed before it outgrows its limit", async ({ expect }) => {
    const [epoch, counter] = [await field("epoch"), Number(await field("counter"))];
    const counters = Array.from({ length: LINEAGE_LENGTH_MAX - 1 }, (_, at) => counter - at);
    await redis.command(["HSET", recordKey(), "lineage", `${epoch} ${counters.join(" ")} `]);
    expect(await orderOnLeader("last")).toMatchObject({ kind: "applied" });
    expect(await orderOnLeader("too many")).toEqual({ kind: "untrimmed" });
    expect(await worker.put(KEY, "70")).toMatchObject({ kind: "written" });
    expect(await lineageLength()).toBe(2);
  });

  it.for([
    ["that it has created", ["HDEL", "lineage"]],
    ["that it has replaced", ["HINCRBY", "counter", 1]],
  ] as const)(
    "continues from a record of an earlier release %s",
    async ([, [command, ...args]], { expect }) => {
      // Such a release neither writes nor removes the field, and increases the counter by one.
      for (const node of nodes) await redis.command([command, recordKey(node), ...args]);
      await redis.command([
        "HINCRBY",
        ring.keysOf(nodes[0] ?? "").partition(AT.partition),
        "counter",
        1,
      ]);
      expect((await worker.get(KEY))?.valueBase64).toBe("100");
      await undoOnLeader(async () => {
        await worker.put(KEY, "70");
        expect(worker.traffic.spent().trips).toBe(2);
      });
      await orderOnLeader("stale");
      expect((await worker.get(KEY))?.valueBase64).toBe("70");
    },
  );
});
