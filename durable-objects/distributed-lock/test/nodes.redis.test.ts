import { describe, it } from "vitest";
import { useBareRedis, useDirectRedis } from "../../../local/testing/stores/use-test-stores.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { spaceKeys } from "../../../shared/protocols/distributed-lock/redis-keys.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import type { Step } from "../lock-node.ts";
import { runStepsOnRedis } from "../redis-node.ts";
import { ModelNode } from "./model-node.ts";

const redis = useDirectRedis();
const small = useBareRedis();

let spaces = 0;
const keysOfNew = () =>
  spaceKeys({ instance: `locks-${Date.now()}`, tenant: "t", space: `${++spaces}` });

const buildStep = (verb: Step["verb"], fence: number, ttlMs = 60_000): Step => {
  return { verb, lock: "a", fence, value: `me.${fence}.x`, ttlMs };
};

/** Makes the store reject a write to this key, as Upstash does in the middle of a script when a database is full. */
function fullFor(fullKey: string): RedisPort {
  const shim = `
    local store, redis = redis, {}
    function redis.pcall(name, key, ...)
      if name == 'SET' and key == '${fullKey}' then return { err = 'ERR DB capacity quota exceeded' } end
      return store.pcall(name, key, ...)
    end
    function redis.call(...)
      local reply = redis.pcall(...)
      if type(reply) == 'table' and reply.err then error(reply) end
      return reply
    end
  `;
  return {
    command: redis.command,
    script: (script, ...rest) =>
      redis.script({ ...script, source: script.source.replace("\n", `\n${shim}`) }, ...rest),
  };
}

describe("locks on a node", () => {
  it("match the model over 6,000 random steps", async ({ expect }) => {
    const random = seededRandom(5);
    const pick = <Item>(items: readonly Item[]) =>
      items[Math.floor(random() * items.length)] as Item;
    const seen = new Set<string>();
    for (let scenario = 0; scenario < 60; scenario += 1) {
      const keys = keysOfNew();
      // No key expires during the test.
      const model = new ModelNode(() => 0);
      for (let turn = 0; turn < 25; turn += 1) {
        const object = pick(["me", "me", "you"]);
        const steps = Array.from({ length: 4 }, (): Step => {
          const fence = 1 + Math.floor(random() * 12);
          const ttlMs = pick([1_000_000, 2_000_000]);
          const verb = pick(["acquire", "acquire", "extend", "release", "evict", "probe"] as const);
          return { verb, lock: pick(["a", "b"]), fence, value: `${object}.${fence}.x`, ttlMs };
        });
        const results = await runStepsOnRedis(redis, { keys, object }, steps, 5_000);
        const inMegaMs = (ms: number | null) => (ms === null ? null : Math.ceil(ms / 1_000_000));
        const rounded = (all: typeof results) =>
          all.map((result) => ({ ...result, leftMs: inMegaMs(result?.leftMs ?? null) }));
        expect(rounded(results)).toEqual(rounded(model.run(object, steps)));
        steps.forEach(({ verb }, at) => {
          seen.add(`${verb} ${results[at]?.isDone}`);
        });
      }
    }
    expect([...seen].sort()).toEqual([
      "acquire false",
      "acquire true",
      "evict true",
      "extend false",
      "extend true",
      "probe false",
      "probe true",
      "release true",
    ]);
  });

  it("expire automatically, while the highest fencing token persists", async ({ expect }) => {
    const keys = keysOfNew();
    const run = (...steps: Step[]) => runStepsOnRedis(redis, { keys, object: "me" }, steps, 5_000);
    await run(buildStep("acquire", 7, 50));
    expect(await redis.command(["PTTL", keys.lock("a")])).toBeLessThanOrEqual(50);
    expect(await redis.command(["PTTL", keys.highest])).toBe(-1);
    while ((await redis.command(["EXISTS", keys.lock("a")])) === 1);
    expect(await run(buildStep("probe", 0))).toEqual([{ isDone: true, leftMs: null, highest: 7 }]);
  });

  it("work even alongside a key of another type", async ({ expect }) => {
    const keys = keysOfNew();
    await redis.command(["RPUSH", keys.lock("b"), "x"]);
    const steps = [{ ...buildStep("acquire", 1), lock: "b" }, buildStep("acquire", 2)];
    const results = await runStepsOnRedis(redis, { keys, object: "me" }, steps, 5_000);
    expect(results.map((result) => result?.isDone)).toEqual([false, true]);
  });

  it("can be extended and removed when the node has no room for new locks", async ({ expect }) => {
    const keys = keysOfNew();
    await runStepsOnRedis(
      redis,
      { keys, object: "me" },
      [{ ...buildStep("acquire", 1), lock: "b" }],
      5_000,
    );
    const steps = [
      buildStep("acquire", 2),
      { ...buildStep("extend", 1, 90_000), lock: "b" },
      { ...buildStep("release", 1), lock: "b" },
    ];
    const run = (fullKey: string) =>
      runStepsOnRedis(fullFor(fullKey), { keys, object: "me" }, steps, 5_000);
    const results = await run(keys.lock("a"));
    expect(results.map((result) => result?.isDone)).toEqual([undefined, true, true]);
    // A lock counts only on nodes that have also stored its fencing token.
    expect((await run(keys.highest))[0]).toBeNull();
  });

  it("renew and release on a full Redis, also in a batch with a rejected lease", async ({
    expect,
  }) => {
    const keys = keysOfNew();
    const run = (...steps: Step[]) =>
      runStepsOnRedis(small.port, { keys, object: "me" }, steps, 5_000);
    await run(buildStep("acquire", 1));
    await small.direct.config("SET", "maxmemory", 1);
    const acquire = { ...buildStep("acquire", 2), lock: "b" };
    await expect(run(acquire)).rejects.toMatchObject({ storeCode: "OOM" });
    expect(await run(buildStep("extend", 1))).toMatchObject([{ isDone: true }]);
    expect(await run(acquire, buildStep("release", 1))).toMatchObject([null, { isDone: true }]);
    expect(await small.direct.exists(keys.lock("a"), keys.lock("b"))).toBe(0);
  });

  it("interoperate with other Redlock clients", async ({ expect }) => {
    const keys = keysOfNew();
    const run = (...steps: Step[]) => runStepsOnRedis(redis, { keys, object: "me" }, steps, 5_000);
    const set = () => redis.command(["SET", keys.lock("a"), "f00", "NX", "PX", 60_000]);
    expect(await set()).toBe("OK");
    expect(
      (await run(buildStep("acquire", 1), buildStep("release", 9))).map((result) => result?.isDone),
    ).toEqual([false, true]);
    expect(await redis.command(["GET", keys.lock("a")])).toBe("f00");
    await redis.command(["DEL", keys.lock("a")]);
    expect((await run(buildStep("acquire", 2)))[0]?.isDone).toBe(true);
    expect(await set()).toBeNull();
  });
});
