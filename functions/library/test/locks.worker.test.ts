import { env } from "cloudflare:workers";
import { describe, expect, it } from "vitest";
import type { HeldLock } from "../../../shared/client/patterns/distributed-lock/with-lock.ts";
import { inOtherIsolate } from "../../../shared/testing/other-isolate.ts";
import { clientOf, newName, TRANSPORTS } from "./transports.ts";

/** A barrier that resolves once `count` callers have arrived. */
function barrier(count: number) {
  let arrived = 0;
  let open = () => {};
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  return () => {
    arrived += 1;
    if (arrived === count) open();
    return opened;
  };
}

const codeOf = (error: unknown) => Object(error).code;

describe.for(Object.entries(TRANSPORTS))("`held.lock` %s", ([, transport]) => {
  const kv = transport();
  /** An undetected deadlock ends with `held`. */
  const bounded = { waitMs: 10_000 };

  it.for([2, 3])("rejects one of %i tasks that wait in a cycle", async (count, { expect }) => {
    const [space, allHold] = [newName(), barrier(count)];
    const task = (index: number) => {
      const work = async (held: HeldLock) => {
        await allHold();
        return await held.lock(`l${(index + 1) % count}`, () => "done", bounded);
      };
      return kv.lock(`l${index}`, work, { space }).catch(codeOf);
    };
    const results = await Promise.all(Array.from({ length: count }, (_, index) => task(index)));
    expect(results.sort()).toEqual(["deadlock", ...Array(count - 1).fill("done")]);
  });

  it("holds both locks until the body of a response has ended", async ({ expect }) => {
    const [names, hold] = [[newName(), newName()] as const, { holdUntilBodyEnds: true }];
    const { readable, writable } = new TransformStream();
    const work = (held: HeldLock) => held.lock(names[1], () => new Response(readable), hold);
    const body = (await kv.lock(names[0], work, hold)).text();
    const tryBoth = (waitMs: number) =>
      Promise.all(names.map((name) => kv.lock(name, () => "free", { waitMs }).catch(codeOf)));
    expect(await tryBoth(0)).toEqual(["held", "held"]);
    await new Response("whole").body?.pipeTo(writable);
    expect([await body, await tryBoth(5_000)]).toEqual(["whole", ["free", "free"]]);
  });

  it.for([1, 5])("is not reentrant, with %i holders", async (holders, { expect }) => {
    const name = newName();
    const again = (held: HeldLock) => held.lock(name, () => "twice", { ...bounded, holders });
    expect(await kv.lock(name, again, { holders }).catch(codeOf)).toBe("deadlock");
  });

  it("takes different locks in parallel, but not the same one", async ({ expect }) => {
    const allHold = barrier(2);
    const work = async ({ lock }: HeldLock) => {
      await Promise.all([lock("b", allHold, bounded), lock("c", allHold, bounded)]);
      const bothEnd = barrier(2);
      const take = () =>
        lock("b", bothEnd, bounded).then(
          () => "done",
          (error) => bothEnd().then(() => codeOf(error)),
        );
      return await Promise.all([take(), take()]);
    };
    expect((await kv.lock("a", work, { space: newName() })).sort()).toEqual(["deadlock", "done"]);
  });
});

describe.for(Object.entries(TRANSPORTS))("`kv.lock` %s", ([, transport]) => {
  const kv = transport();

  it("throws if its lease was forced just before the work returned", async ({ expect }) => {
    const path = { space: newName(), name: "a" };
    const force = () => kv.request("DELETE /distributed-lock/{space}/locks/{name}", { path });
    const running = kv.lock(path.name, force, { space: path.space, ttlMs: 300_000 });
    await expect(running).rejects.toMatchObject({ name: "LockLost" });
  });

  it("is no fence with several holders, even for one who is alone", async ({ expect }) => {
    const [key, store] = [newName(), kv.store(newName())];
    const writes = [
      (held: HeldLock) => store.increment(key, { held }),
      (held: HeldLock) => store.batch([], { increments: [{ key, by: 1 }], held }),
      ...[store, kv.ring, kv.quorum, kv.shards].map(
        (keys) => (held: HeldLock) => keys.set(key, 1, { held }),
      ),
    ];
    for (const write of writes)
      await expect(kv.lock<unknown>(key, write, { holders: 3 })).rejects.toThrow("several holders");
    expect(await store.get(key)).toBeNull();
  });
});

describe("LOCK_STORE", () => {
  const noRedis = { UPSTASH_REDIS_REST_URL: "", UPSTASH_REDIS_REST_TOKEN: "" };

  it.for<[settings: object, expected: unknown]>([
    [{}, ["main"]],
    [{ LOCK_STORE: "redis" }, ["main"]],
    [{ LOCK_STORE: "durable-objects" }, []],
    [{ LOCK_STORE: "durable-objects", REDIS_NODES: "[" }, []],
    [
      { LOCK_STORE: "redis", ...noRedis },
      expect.stringContaining("UPSTASH_REDIS_REST_URL is not set"),
    ],
    [{ LOCK_STORE: "objects" }, expect.stringContaining("LOCK_STORE is malformed")],
  ])("decides which nodes vote: %o", async ([settings, expected], { expect }) => {
    const { data, error } = await clientOf(inOtherIsolate({ ...env, ...settings })).request(
      "GET /distributed-lock/{space}/locks/{name}",
      { path: { space: newName(), name: "a" } },
    );
    expect(data?.redisNodes ?? error?.detail).toEqual(expected);
  });
});

describe.for(Object.entries(TRANSPORTS))("the `held` of several locks %s", ([, transport]) => {
  const kv = transport();
  const store = kv.store(newName());
  type Write = (key: string, held: HeldLock) => Promise<unknown>;

  it.for(
    Object.entries<Write>({
      "a store's set": (key, held) => store.set(key, 1, { held }),
      "a store's increment": (key, held) => store.increment(key, { held }),
      "a store's batch": (key, held) => store.batch([{ put: { key, value: 1 } }], { held }),
      "the ring's update": (key, held) => kv.ring.update(key, () => 1, { held }),
      "the quorum's set": (key, held) => kv.quorum.set(key, 1, { held }),
      "the shards' delete": (key, held) => kv.shards.delete(key, { held }),
    }),
  )("fences %s under each of them", async ([, write], { expect }) => {
    const [space, key] = [newName(), newName()];
    const writeUnder = (names: string[]) =>
      kv.lock(names, (held) => write(key, held).then(() => held), { space });
    const late = (held: HeldLock) => write(key, held).then(() => "written", codeOf);
    const [alone, firstPayer] = [await writeUnder(["shop"]), await writeUnder(["ann", "shop"])];
    expect(await late(alone)).toBe("stale_fence");
    const evicted = await writeUnder(["ann"]);
    await writeUnder(["ann"]);
    for (let payer = 0; payer < 10; payer += 1) await writeUnder([`payer ${payer}`, "shop"]);
    const lastPayer = await writeUnder(["zoe", "shop"]);
    await writeUnder(["shop"]);
    for (const held of [firstPayer, evicted, lastPayer])
      expect(await late(held)).toBe("stale_fence");
  });
});
