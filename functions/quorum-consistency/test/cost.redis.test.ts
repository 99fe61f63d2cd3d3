import { beforeAll, describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useTestNodes } from "../../../local/testing/stores/use-test-stores.ts";
import { storeTraffic } from "../../../shared/kernel/store-calls/store-traffic.ts";
import { sleep } from "../../../shared/kernel/time.ts";
import { COLLECTION_DELAY_MS } from "../../../shared/protocols/quorum-consistency/collect-tombstones.ts";
import { readMany } from "../../../shared/protocols/quorum-consistency/read-many.ts";
import { listKeys } from "../list.ts";
import { Fixture, NODES } from "./fixture.ts";

const nodes = useTestNodes(NODES);
let fixture: Fixture;

beforeAll(async () => {
  fixture = new Fixture(nodes.databases, memorySql());
  // Prevents a busy machine from making a node count as late.
  fixture.after = () => ({ cancel() {} });
  await fixture.settle();
});

/** Round trips and requests of a call, and the commands that the nodes ran, those inside scripts included. */
async function costOf(call: (traffic: ReturnType<typeof storeTraffic>) => Promise<unknown>) {
  const traffic = storeTraffic(() => performance.now());
  const before = await fixture.commands();
  await call(traffic);
  const { trips, requests } = traffic.spent();
  return { trips, requests, commands: (await fixture.commands()) - before };
}

/** The cost of a write soon after another one: the clocks of the nodes are known. */
async function write(key: string, value: string | null, options = {}) {
  await fixture.put("warm", "1");
  return await costOf(async (traffic) => {
    const { missed } = await fixture.write(key, value, options, traffic);
    await missed;
  });
}

describe("a call costs what docs/costs.md says:", () => {
  beforeAll(async () => {
    // This loads the scripts on the nodes.
    await fixture.put("warm", "1");
    await fixture.held("warm");
    for (const node of NODES) await fixture.promiseOnly(node, "warm");
  });

  it("a read, also of a missing key", async ({ expect }) => {
    const cost = { trips: 1, requests: 2, commands: 6 };
    expect(await costOf((traffic) => fixture.get("warm", traffic))).toEqual(cost);
    expect(await costOf((traffic) => fixture.get("never", traffic))).toEqual(cost);
  });

  it("a write", async ({ expect }) => {
    expect(await write("first", "1")).toEqual({ trips: 2, requests: 5, commands: 30 });
    expect(await write("first", "2")).toEqual({ trips: 2, requests: 5, commands: 23 });
  });

  it("a write with a condition", async ({ expect }) => {
    await fixture.put("conditional", "1");
    const condition = { kind: "exists" } as const;
    const cost = { trips: 2, requests: 5, commands: 23 };
    expect(await write("conditional", "2", { condition })).toEqual(cost);
    const rejected = { trips: 1, requests: 2, commands: 6 };
    expect(await write("never", "1", { condition })).toEqual(rejected);
  });

  it("a delete", async ({ expect }) => {
    await fixture.put("deleted", "1");
    expect(await write("deleted", null)).toEqual({ trips: 2, requests: 5, commands: 29 });
  });
});

describe("a value that expires costs", () => {
  beforeAll(async () => {
    // This loads the scripts on the nodes.
    await fixture.put("warm", "1", { ttlMs: 1 });
    await sleep(5);
    await fixture.get("warm");
  });

  it("a write, a read, and the first read after its expiry", async ({ expect }) => {
    await fixture.put("expiring", "1");
    const written = await write("expiring", "2", { ttlMs: 60_000 });
    expect(written).toEqual({ trips: 2, requests: 5, commands: 28 });
    const read = await costOf((traffic) => fixture.get("expiring", traffic));
    expect(read).toEqual({ trips: 1, requests: 2, commands: 8 });
    await write("expiring", "3", { ttlMs: 1 });
    await sleep(5);
    const first = await costOf((traffic) => fixture.get("expiring", traffic));
    expect(first).toEqual({ trips: 2, requests: 5, commands: 32 });
    const next = await costOf((traffic) => fixture.get("expiring", traffic));
    expect(next).toEqual({ trips: 1, requests: 2, commands: 6 });
  });
});

describe("many keys cost", () => {
  it("one request to each of two nodes, and two more for a page of a list", async ({ expect }) => {
    const names = Array.from({ length: 10 }, (_, at) => `t:${at}`);
    for (const name of names) await fixture.put(name, "1");
    const quorum = (traffic: ReturnType<typeof storeTraffic>) => fixture.quorum({ traffic });
    const request = { names, valueBytes: 1_000 };
    const read = () => costOf((traffic) => readMany(quorum(traffic), request));
    const all = { tenant: "t", prefix: "", after: null, limit: 100, valueBytes: 1_000 };
    const list = () => costOf((traffic) => listKeys(quorum(traffic), all));
    // This loads the scripts on the nodes.
    for (let at = 0; at < 20; at += 1) await list();
    expect(await read()).toMatchObject({ trips: 1, requests: 2, commands: 42 });
    expect(await list()).toMatchObject({ trips: 2, requests: 4, commands: 174 });
  });

  it("one more request to each node when some of the values have expired", async ({ expect }) => {
    const readExpired = async (names: readonly string[]) => {
      for (const name of names) await fixture.put(name, "1", { ttlMs: 1 });
      await sleep(5);
      const read = (traffic: ReturnType<typeof storeTraffic>) =>
        readMany(fixture.quorum({ traffic }), { names, valueBytes: 1_000 });
      return [await costOf(read), await costOf(read)];
    };
    // This loads the scripts on the nodes.
    for (let at = 0; at < 20; at += 1) await readExpired([`warm:${at}`]);
    const names = Array.from({ length: 10 }, (_, at) => `expired:${at}`);
    expect(await readExpired(names)).toMatchObject([
      { trips: 2, requests: 5 },
      { trips: 1, requests: 2 },
    ]);
  });
});

describe("the keeper", () => {
  /** Collects all tombstones, and counts the commands. */
  const clean = async () => {
    fixture.keeper.deleted(0, Date.now());
    fixture.laterMs = COLLECTION_DELAY_MS;
    const { commands } = await costOf(() => fixture.settle());
    fixture.laterMs = 0;
    return commands;
  };

  it("has nothing to do after a write", async ({ expect }) => {
    await clean();
    await fixture.put("kept", "1");
    expect(await fixture.keeper.round()).toEqual({ inMs: null, isBlocked: false });
  });

  it("removes a tombstone ten minutes later, with few commands, and then stays idle", async ({
    expect,
  }) => {
    await clean();
    await fixture.put("gone", "1");
    await fixture.put("gone", null);
    fixture.keeper.deleted(COLLECTION_DELAY_MS, Date.now());
    const early = await costOf(async () => {
      expect((await fixture.keeper.round()).inMs).toBeGreaterThan(COLLECTION_DELAY_MS / 2);
    });
    expect(early.commands).toBe(21);
    expect(await clean()).toBeLessThanOrEqual(81);
    expect(await fixture.keeper.round()).toEqual({ inMs: null, isBlocked: false });
  });
});
