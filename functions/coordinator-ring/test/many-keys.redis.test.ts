import { beforeAll, describe, it } from "vitest";
import { RingRows } from "../../../durable-objects/coordinator-ring/ring-rows.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { deadlineAfter } from "../../../shared/kernel/deadline.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { sleep } from "../../../shared/kernel/time.ts";
import { placeOf, RingFixture, type RingWorker } from "./fixture.ts";

const redis = useDirectRedis();
let fixture: RingFixture;
let worker: RingWorker;

const KEYS = Array.from({ length: 60 }, (_, at) => `key/${at}`);
const VALUES = KEYS.map((key) => `value of ${key}`);

beforeAll(async () => {
  fixture = new RingFixture(redis, () => new RingRows(memorySql()));
  await fixture.settle();
  worker = fixture.worker();
  for (const [at, key] of KEYS.entries()) await worker.put(key, VALUES[at] ?? "");
});

const leaderOf = (key: string) =>
  fixture.rows.partitions[placeOf(key).partition]?.current.leader ?? "";

describe("a read of many keys", () => {
  it("takes one request to each node, and finds what exists", async ({ expect }) => {
    const gone = ["never", "deleted"];
    await worker.put("deleted", "1");
    await worker.put("deleted", null);
    expect(await worker.getAll([...KEYS, ...gone])).toEqual([...VALUES, null, null]);
    expect(worker.traffic.spent()).toMatchObject({ trips: 1, requests: 3 });
  });

  it("waits for a ring that is just being created", async ({ expect }) => {
    const fresh = new RingFixture(redis, () => new RingRows(memorySql()));
    const found = fresh.worker().getAll(["a"]);
    await fresh.settle();
    expect(await found).toEqual([null]);
  });

  it("omits further values once a node's first values reach the size limit", async ({ expect }) => {
    const found = await worker.getAll(KEYS, 20);
    expect(found.filter((value) => value === "left out").length).toBeGreaterThan(40);
    expect(found[0]).toBe(VALUES[0]);
    expect(found).not.toContain(undefined);
  });

  it("never omits the first value, even if its node responds last", async ({ expect }) => {
    const keys = KEYS.slice(0, 20);
    const others = new Set(keys.slice(1));
    let end = () => {};
    const othersRead = new Promise<void>((resolve) => {
      end = resolve;
    });
    const slow = fixture.worker();
    slow.wrap = (nodes) => ({
      ...nodes,
      // This forces each key to be read individually.
      async readAll() {
        throw new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });
      },
      async read(node, request) {
        const key = request.keys[0]?.key ?? "";
        if (key === keys[0]) await othersRead;
        const reply = await nodes.read(node, request);
        others.delete(key);
        if (others.size === 0) end();
        return reply;
      },
    });
    const found = await slow.getAll(keys, 20);
    expect(found[0]).toBe(VALUES[0]);
    expect(found).toContain("left out");
  });

  it("finds everything while one node is down, even before the failure is detected", async ({
    expect,
  }) => {
    for (const node of ["node-1", "node-2", "node-3"]) {
      fixture.down.add(node);
      const other = fixture.worker();
      expect(await other.getAll(KEYS)).toEqual(VALUES);
      // One node fails to respond, then the two others respond.
      expect(other.traffic.spent().trips).toBe(2);
      await fixture.settle();
      expect(await fixture.worker().getAll(KEYS)).toEqual(VALUES);
      fixture.down.delete(node);
      await fixture.settle();
    }
  });

  it("reads no key separately after the leaders have changed", async ({ expect }) => {
    const outdated = fixture.worker();
    await outdated.getAll(KEYS);
    fixture.down.add("node-1");
    await fixture.settle();
    fixture.down.clear();
    await fixture.settle();
    expect(await outdated.getAll(KEYS)).toEqual(VALUES);
    expect(outdated.traffic.spent().requests).toBeLessThanOrEqual(6);
  });

  it.for([
    ["only once for all outdated partitions", 6_000, VALUES[1]],
    ["without losing the keys that it has read", 10_000, undefined],
  ] as const)("waits for a hanging coordinator %s", async ([, hangsMs, outdated], { expect }) => {
    const reader = fixture.worker();
    await reader.getAll(KEYS);
    let waitedMs = 0;
    const clock = () => Date.now() + waitedMs;
    const random = () => 0;
    reader.attempts = (ms) => ({ deadline: deadlineAfter(clock, ms), clock, random, sleep });
    reader.beforeMap = async () => {
      const untilMs = waitedMs + hangsMs;
      await sleep(1);
      waitedMs = untilMs;
      const dependency = "durable-object";
      throw new UpstreamError({ dependency, fault: "timeout", outcome: "unknown" });
    };
    const current = placeOf(KEYS[0] ?? "").partition;
    reader.wrap = (nodes) => ({
      ...nodes,
      async readAll(node, requests, bytesMax) {
        const replies = await nodes.readAll(node, requests, bytesMax);
        if (waitedMs > 0) return replies;
        return replies.map((reply, at) =>
          requests[at]?.partition === current ? reply : { kind: "stale", epoch: 1_000_000 },
        );
      },
    });
    expect((await reader.getAll(KEYS)).slice(0, 2)).toEqual([VALUES[0], outdated]);
  });

  it("returns no value that could still be lost", async ({ expect }) => {
    const alone = fixture.worker();
    alone.wrap = (nodes) => ({
      ...nodes,
      async accept() {
        throw new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });
      },
    });
    const [key = ""] = KEYS;
    await alone.send(writeOf(key, "new"), 600).catch(() => {});
    expect(await worker.getAll([key])).toEqual(["new"]);
    const leader = leaderOf(key);
    fixture.down.add(leader);
    await fixture.settle();
    expect(await fixture.worker().getAll([key])).toEqual(["new"]);
    fixture.down.delete(leader);
    await fixture.settle();
    await worker.put(key, VALUES[0] ?? "");
  });

  it("reports an expired value as missing, and no later read finds it", async ({ expect }) => {
    await worker.send({ ...writeOf("brief", "1"), ttlMs: 0 });
    expect(await worker.getAll(["brief", KEYS[1] ?? ""])).toEqual([null, VALUES[1]]);
    expect(await redis.command(["HEXISTS", recordOf("brief"), "value"])).toBe(0);
  });
});

describe("a listing of keys", () => {
  it("includes each key once, even if nodes fail and data moves between pages", async ({
    expect,
  }) => {
    const trouble = [
      () => fixture.down.add("node-2"),
      () => fixture.settle(),
      () => fixture.down.delete("node-2"),
      () => fixture.settle(),
      () => fixture.coordinator.join("node-4"),
      () => fixture.coordinator.round(),
      () => fixture.settle(),
      () => fixture.coordinator.leave("node-1"),
      () => fixture.coordinator.round(),
      () => fixture.settle(),
    ];
    const listed: string[] = [];
    let after: string | null = null;
    for (let isLast = false; !isLast;) {
      const page = await worker.list({ prefix: "key/", after, limit: 5 });
      expect(page.keys.length).toBeLessThanOrEqual(5);
      listed.push(...page.keys);
      after = page.keys.at(-1) ?? null;
      isLast = page.isLast;
      await trouble.shift()?.();
    }
    expect(trouble).toEqual([]);
    expect(listed.toSorted()).toEqual(KEYS.toSorted());
  });
});

const recordOf = (key: string) => fixture.keysOf(leaderOf(key)).record(placeOf(key).key);

function writeOf(key: string, valueBase64: string) {
  const content = { valueBase64, contentType: "" };
  const op = { id: `many-${key.replace("/", "-")}`, body: "", nonce: "" };
  return { key, content, op, condition: { kind: "none" } } as const;
}
