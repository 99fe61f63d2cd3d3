import { beforeEach, describe, it } from "vitest";
import { RingRows } from "../../../durable-objects/coordinator-ring/ring-rows.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { placeOf, RingFixture, type RingWorker } from "./fixture.ts";

const redis = useDirectRedis();

const EPOCH = 1_798_380_822;
const PARTITION = 7;
const VOTERS = ["node-1", "node-2", "node-3"];
const [VALUE, EXPIRING, DELETED] = ["value-52", "expiring-267", "deleted-29"] as const;
const KEYS = [VALUE, EXPIRING, DELETED];
const EXPIRES_AT_MS = 2_524_608_000_001;
const DAY_MS = 86_400_000;

/**
 * What version 0.3.0 (a12896a3) stored on each node for a value, a value that expires in 2050, and a deleted key. Only
 * the leader, node-1, has issued ballots and is marked complete.
 */
const PARTITION_OF_FORMAT_10 = `
redis.call('HSET', KEYS[1],
  'epoch', '1798380822', 'configuration', '1798380822 node-1 node-1,node-2,node-3 node-1,node-2,node-3',
  'counter', '0', 'digest_1', '120642265', 'digest_2', '159723597', 'marked_digest', '120642265',
  'mark t expiring-267', '1798380822487,2524608000001,0,0', 'mark t deleted-29', '1798380822490,0,1,0')
redis.call('ZADD', KEYS[2], 0, 't deleted-29', 0, 't expiring-267', 0, 't value-52')
redis.call('HSET', KEYS[3],
  'epoch', '1798380822', 'counter', '1', 'at', '1798380822482',
  'version', '1798380822-1-7', 'value', 'MTAw', 'type', 'text/plain',
  'ops', 'a,,,1798380853371,created,1798380822-1-7;')
redis.call('HSET', KEYS[4],
  'epoch', '1798380822', 'counter', '2', 'at', '1798380822487',
  'version', '1798380822-2-7', 'value', 'c29vbg==', 'type', 'text/plain',
  'ops', '/1798380822-2-7,,,9007199254740991,expires,2524608000001;b,,,1798380853386,created,1798380822-2-7;')
redis.call('HSET', KEYS[5],
  'epoch', '1798380822', 'counter', '4', 'at', '1798380822490',
  'ops', 'c,,,1798380853389,created,1798380822-3-7;d,,,1798380853390,deleted,;')
if ARGV[1] == 'node-1' then
  redis.call('HSET', KEYS[1], 'counter', '4', 'complete', '1798380822')
end`;

let ring: RingFixture;
let worker: RingWorker;

function redisKeys(node: string): readonly string[] {
  const { partition, index, record } = ring.keysOf(node);
  return [partition(PARTITION), index(PARTITION), ...KEYS.map((key) => record(placeOf(key).key))];
}

beforeEach(async () => {
  ring = new RingFixture(redis, () => new RingRows(memorySql()));
  // A ring's first epoch is the time in seconds, unless the coordinator has already issued a higher one.
  ring.rows.setMetadata({ epoch: EPOCH - 1 });
  ring.aheadMs = (EPOCH - 3_600) * 1_000 - Date.now();
  await ring.settle();
  ring.aheadMs = 0;
  for (const node of VOTERS) {
    const keys = redisKeys(node);
    await redis.command(["DEL", ...keys]);
    await redis.command(["EVAL", PARTITION_OF_FORMAT_10, keys.length, ...keys, node]);
  }
  worker = ring.worker();
});

const onAllNodes = <Reply>(read: (node: string) => Promise<Reply>) => Promise.all(VOTERS.map(read));
const thrice = <Item>(item: Item) => VOTERS.map(() => item);

const valuesOn = (node: string) =>
  Promise.all(
    KEYS.map((key) => redis.command(["HGET", ring.keysOf(node).record(placeOf(key).key), "value"])),
  );

const indexOn = (node: string) =>
  redis.command(["ZRANGE", ring.keysOf(node).index(PARTITION), 0, -1]);

const digestOn = (node: string) =>
  redis.command(["HMGET", ring.keysOf(node).partition(PARTITION), "digest_1", "digest_2"]);

async function sweepAt(nowMs: number): Promise<void> {
  const row = ring.rows.partitions[PARTITION];
  if (row !== undefined) ring.rows.savePartition({ ...row, sweepsAtMs: [0] });
  ring.aheadMs = Math.max(0, nowMs - Date.now());
  const isDue = () => ring.rows.partitions[PARTITION]?.sweepsAtMs[0] === 0;
  for (let round = 0; round < 40 && isDue(); round += 1) await ring.coordinator.round();
}

describe("a partition that version 0.3.0 wrote", () => {
  it("is read intact", async ({ expect }) => {
    expect(await worker.get(VALUE)).toEqual({
      version: "1798380822-1-7",
      valueBase64: "MTAw",
      contentType: "text/plain",
    });
    expect(worker.traffic.spent().trips).toBe(1);
    const { expiresInMs = 0 } = (await worker.get(EXPIRING)) ?? {};
    expect(Math.abs(Date.now() + expiresInMs - EXPIRES_AT_MS)).toBeLessThan(60_000);
    expect(await worker.getAll(KEYS)).toEqual(["MTAw", "c29vbg==", null]);
  });

  it("checks conditions against its versions, and replicates the updates", async ({ expect }) => {
    const first = { kind: "version", version: "1798380822-1-7" } as const;
    expect(await worker.put(VALUE, "NzA=", first)).toMatchObject({ kind: "written" });
    expect(worker.traffic.spent().trips).toBe(2);
    expect(await worker.put(VALUE, "MA==", first)).toMatchObject({ kind: "refused" });
    expect(
      await worker.put(EXPIRING, "a2VwdA==", { kind: "version", version: "1798380822-2-7" }),
    ).toMatchObject({ kind: "written", isCreated: false });
    expect(await worker.get(EXPIRING)).not.toHaveProperty("expiresInMs");
    expect(
      await worker.put(DELETED, "MA==", { kind: "version", version: "1798380822-3-7" }),
    ).toMatchObject({ kind: "refused", version: null });
    expect(await worker.put(DELETED, "bmV3", { kind: "absent" })).toMatchObject({
      kind: "written",
      isCreated: true,
    });
    // A write returns before the third node has replied.
    await expect
      .poll(() => onAllNodes(valuesOn), { timeout: 20_000 })
      .toEqual(thrice(["NzA=", "a2VwdA==", "bmV3"]));
    expect(await onAllNodes(digestOn)).toEqual(thrice(await digestOn("node-1")));
  });

  it("is copied to a node that has lost it", async ({ expect }) => {
    await redis.command(["DEL", ...redisKeys("node-3")]);
    ring.coordinator.reported(PARTITION, "node-3", "absent");
    await ring.settle();
    expect(await onAllNodes(valuesOn)).toEqual(thrice(["MTAw", "c29vbg==", null]));
    expect(await onAllNodes(digestOn)).toEqual(thrice(await digestOn("node-1")));
    ring.down.add("node-1");
    expect(await worker.get(EXPIRING)).toMatchObject({
      version: "1798380822-2-7",
      expiresInMs: expect.any(Number),
    });
  });

  it("is swept of its tombstone, and later of its expired value", async ({ expect }) => {
    await sweepAt(EPOCH * 1_000 + DAY_MS);
    expect(await onAllNodes(indexOn)).toEqual(thrice([`t ${EXPIRING}`, `t ${VALUE}`]));
    await sweepAt(EXPIRES_AT_MS + 2 * DAY_MS);
    expect(await onAllNodes(indexOn)).toEqual(thrice([`t ${VALUE}`]));
    expect(await worker.getAll(KEYS)).toEqual(["MTAw", null, null]);
  });
});
