import { describe, it } from "vitest";
import { recordCommands } from "../../../../local/testing/stores/direct-stores.ts";
import { useDirectRedis } from "../../../../local/testing/stores/use-test-stores.ts";
import { nodeKeys } from "../redis/node-keys.ts";
import { redisMaintenance } from "../redis/redis-maintenance.ts";

const redis = useDirectRedis();

const NODE = "n1";
const KEYS = ["x", "y/ü", " z"].map((key) => ({ tenant: "t", key }));

describe("a node in Redis", () => {
  it("serves all calls for elections and copies from its primary, never from a replica", async ({
    expect,
  }) => {
    const { port, commands } = recordCommands(redis);
    const node = redisMaintenance({ keysOf: nodeKeys(`plain-${Date.now()}`), redisOf: () => port });
    const at = { partition: 0, epoch: 1 };
    await node.identity(NODE);
    await node.partitionStatus(NODE, [0]);
    await node.read(NODE, { ...at, keys: KEYS, withValues: true });
    await node.list(NODE, { ...at, after: "", limit: 10 });
    await node.forget(NODE, at);
    expect(commands).toEqual([]);
  });

  it("is not admitted by an old message after it has lost its data again", async ({ expect }) => {
    const keys = nodeKeys(`lost-${Date.now()}`);
    const node = redisMaintenance({ keysOf: keys, redisOf: () => redis });
    const configuration = { epoch: 3, leader: "a", holders: ["a", "b"], members: ["a", "b", NODE] };
    const { identity } = await node.identify(NODE, "first");
    const admission = {
      partitions: [{ partition: 0, configuration }],
      identity,
      expiresAtMs: Date.now() + 60_000,
    };
    expect(await node.admit(NODE, admission)).toBe("admitted");
    await redis.command(["DEL", keys(NODE).identity, keys(NODE).partition(0)]);
    expect(await node.admit(NODE, admission)).toBe("refused");
    // The call that made the first identity may also arrive late.
    const again = await node.identify(NODE, "first");
    expect(again.identity).not.toEqual(identity);
    expect(await node.admit(NODE, admission)).toBe("refused");
    expect(await node.partitionStatus(NODE, [0])).toEqual([null]);
  });

  /** A node that leads partition 0. */
  async function leader(name: string) {
    const keys = nodeKeys(`${name}-${Date.now()}`);
    const node = redisMaintenance({ keysOf: keys, redisOf: () => redis });
    const configuration = { epoch: 1, leader: NODE, holders: [NODE], members: [NODE] };
    const { identity } = await node.identify(NODE, "nonce");
    const expiresAtMs = Date.now() + 60_000;
    const partitions = [{ partition: 0, configuration }];
    await node.admit(NODE, { partitions, identity, expiresAtMs });
    const at = { partition: 0, epoch: 1 };
    await node.complete(NODE, [at]);
    const key = { tenant: "t", key: "k" };
    const write = (id: string, kind: "none" | "exists", valueBase64: string | null) =>
      node.write(NODE, {
        ...at,
        key,
        expiresAtMs,
        op: { id, body: "", nonce: id },
        condition: { kind },
        content: valueBase64 === null ? null : { valueBase64, contentType: "" },
      });
    return { keys: keys(NODE), node, at, expiresAtMs, key, write };
  }

  it("accepts a late copy only of a record that it has, because others may have been removed", async ({
    expect,
  }) => {
    const { node, at, key, write } = await leader("late");
    await write("create", "none", "bmV3");
    const record = { ballot: { epoch: 1, counter: 9e13 }, value: null, ops: "", atMs: 5 };
    const late = { ...at, expiresAtMs: Date.now() - 60_000 };
    const gone = { key: { tenant: "t", key: "gone" }, record };
    const reply = await node.accept(NODE, { ...late, records: [{ key, record }, gone] });
    expect(reply).toMatchObject({ kind: "expired" });
    expect(await node.accept(NODE, { ...late, records: [{ key, record }] })).toEqual({
      kind: "held",
    });
    const read = await node.read(NODE, { ...at, keys: [key, gone.key], withValues: true });
    expect(read).toMatchObject({ records: [record, { ballot: { epoch: 0 } }] });
  });

  it("stores no record when its index accepts no more keys", async ({ expect }) => {
    const { keys, key, write } = await leader("full");
    await redis.command(["SET", keys.index(0), "no index"]);
    await expect(write("create", "none", "bmV3")).rejects.toThrow();
    expect(await redis.command(["EXISTS", keys.record(key)])).toBe(0);
    await redis.command(["DEL", keys.index(0)]);
    expect(await write("create", "none", "bmV3")).toMatchObject({ isCreated: true });
    expect(await redis.command(["ZCARD", keys.index(0)])).toBe(1);
  });

  it("keeps a value that is written after a recovered tombstone was removed", async ({
    expect,
  }) => {
    const { keys, node, at, expiresAtMs, key, write } = await leader("recovered");
    const stored = async () => {
      const reply = await node.read(NODE, { ...at, keys: [key], withValues: true });
      const records = reply.kind === "read" ? reply.records : [];
      return { ...at, expiresAtMs, records: records.map((record) => ({ key, record })) };
    };
    await node.settle(NODE, await stored());
    await node.collect(NODE, await stored());
    expect(await redis.command(["PTTL", keys.record(key)])).toBeGreaterThan(0);
    await write("create", "none", "bmV3");
    expect(await redis.command(["PTTL", keys.record(key)])).toBe(-1);
  });

  it("does not take back a tombstone that it has just removed", async ({ expect }) => {
    const { node, at, expiresAtMs, key, write } = await leader("removed");
    const deleted = await write("delete", "none", null);
    const record = deleted.kind === "applied" ? deleted.record : expect.unreachable();
    const request = { ...at, expiresAtMs, records: [{ key, record }] };
    await node.collect(NODE, request);
    expect(await node.accept(NODE, request)).toEqual({ kind: "held" });
    expect(await node.list(NODE, { ...at, after: "", limit: 9 })).toMatchObject({ entries: [] });
  });

  it("remembers a rejected write after the tombstone has been removed", async ({ expect }) => {
    const { keys, node, at, expiresAtMs, key, write } = await leader("refused");
    const ttlMs = () => redis.command(["PTTL", keys.record(key)]);
    await write("early", "exists", "b2xk");
    expect(await ttlMs()).toBeGreaterThan(100_000);
    const deleted = await write("delete", "none", null);
    expect(await ttlMs()).toBe(-1);
    const rejected = await write("late", "exists", "b2xk");
    expect(rejected).toMatchObject({ written: { kind: "refused" } });
    const records = deleted.kind === "applied" ? [{ key, record: deleted.record }] : [];
    await node.collect(NODE, { ...at, expiresAtMs, records });
    expect(await node.list(NODE, { ...at, after: "", limit: 9 })).toMatchObject({ entries: [] });
    expect(await ttlMs()).toBeGreaterThan(100_000);
    expect(await write("create", "none", "bmV3")).toMatchObject({ isCreated: true });
    expect(await ttlMs()).toBe(-1);
    // A late copy of the message.
    expect(await write("late", "exists", "b2xk")).toEqual(rejected);
  });
});
