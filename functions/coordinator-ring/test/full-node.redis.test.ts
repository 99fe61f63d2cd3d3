import { afterEach, describe, it } from "vitest";
import { RingRows } from "../../../durable-objects/coordinator-ring/ring-rows.ts";
import { rejectingOnlyWrites } from "../../../local/testing/stores/direct-stores.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { useBareRedis } from "../../../local/testing/stores/use-test-stores.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { explainRingFault } from "../http/problems.ts";
import { RingFixture } from "./fixture.ts";

const [large, small] = [useBareRedis(), useBareRedis()];
const KEYS = Array.from({ length: 12 }, (_, at) => `key-${at}`);

const portOf = (key: unknown) => (String(key).includes("node-1") ? small : large).port;

/** Stores node-1 in the small database, and the other nodes in the large one. */
const databases: RedisPort = {
  command: (args) => portOf(args[1]).command(args),
  script: (script, keys, args) => portOf(keys[0]).script(script, keys, args),
};

afterEach(() => small.direct.config("SET", "maxmemory", 0));

it("a write that read-only nodes reject names their error", async ({ expect, onTestFinished }) => {
  const fixture = new RingFixture(large.port, () => new RingRows(memorySql()));
  await fixture.settle();
  await large.direct.config("SET", "min-replicas-to-write", 1);
  onTestFinished(async () => void (await large.direct.config("SET", "min-replicas-to-write", 0)));
  const op = { id: "op", body: "", nonce: "" };
  const write = { key: "key", content: null, op, condition: { kind: "none" } } as const;
  expect(await fixture.worker().send(write, 2_000).catch(explainRingFault)).toMatchObject({
    cause: { storeCode: "NOREPLICAS" },
    problem: { detail: expect.stringContaining("A node has fewer replicas") },
  });
});

describe("a full node", () => {
  it("is called full by the list of nodes, and by the operations that it holds up", async ({
    expect,
  }) => {
    const fixture = new RingFixture(databases, () => new RingRows(memorySql()));
    const { coordinator } = fixture;
    const blamed = { detail: expect.stringContaining("node-1 is full.") };
    await fixture.settle();
    await coordinator.join("node-4");
    await small.direct.config("SET", "maxmemory", 1);
    fixture.down.add("node-4");
    await fixture.settle();
    expect(fixture.rows.operations.last()).toMatchObject({ state: "running", ...blamed });
    expect(coordinator.state().nodes.map(({ detail }) => detail)).toEqual([
      "It is full.",
      undefined,
      undefined,
      "It does not respond.",
    ]);
    expect(coordinator.leave("node-4")).toMatchObject(blamed);
    fixture.down.clear();
    await fixture.settle();
    expect(await coordinator.bootstrap()).toMatchObject(blamed);
    coordinator.leave("node-1");
    await fixture.settle();
    expect(await coordinator.join("node-1")).toMatchObject(blamed);
  });

  const providers = [
    ["whole scripts", databases],
    ["only the writes of a script", rejectingOnlyWrites(databases)],
  ] as const;
  for (const [rejected, redis] of providers) {
    it(`that rejects ${rejected} stops leading, and can be replaced`, async ({ expect }) => {
      const fixture = new RingFixture(redis, () => new RingRows(memorySql()));
      const leaders = () => new Set(fixture.rows.partitions.map(({ current }) => current.leader));
      await fixture.settle();
      for (const key of KEYS) await fixture.worker().put(key, "1");
      expect(leaders()).toContain("node-1");

      await small.direct.config("SET", "maxmemory", 1);
      await fixture.settle();
      expect(leaders()).not.toContain("node-1");
      for (const key of KEYS) await fixture.worker().put(key, "2");

      expect(await fixture.coordinator.join("node-4")).toMatchObject({ kind: "begun" });
      await fixture.settle();
      expect(fixture.rows.operations.last()).toMatchObject({ kind: "join", state: "done" });
      fixture.coordinator.leave("node-1");
      await fixture.settle();
      expect(fixture.rows.operations.last()).toMatchObject({ kind: "leave", state: "done" });
      expect(await small.direct.keys("*key-*")).toEqual([]);
      expect(await fixture.worker().getAll(KEYS)).toEqual(KEYS.map(() => "2"));
    });
  }
});
