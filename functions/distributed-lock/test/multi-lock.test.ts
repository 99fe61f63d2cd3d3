import { describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { NODES, STORE_MODES } from "./simulated-space.ts";
import { createScenarioRunner, SPACE, type Space, TTL_MS } from "./space-fixture.ts";

const AB = { locks: ["a", "b"] };
const WAIT = { waitMs: 15_000 };
/** Messages take a few milliseconds. */
const TRAVEL_MS = 40;

const getState = ({ space }: Space, lock: string) => space.state(lock);

describe.for(STORE_MODES)("%s, several locks", (form) => {
  const tell = createScenarioRunner(memorySql, form);

  it("have one lease and one fencing token, which one call extends or releases", ({ expect }) =>
    tell(async (told) => {
      const { world, space, take, granted, beat, give } = told;
      const first = await granted(take("ann", { lock: "c" }));
      await world.sleep(1_000);
      const before = space.requests;
      const { lease, fence } = await granted(take("ann", { locks: ["b", "a", "b"] }));
      expect(fence).toBe(first.fence + 1);
      await world.sleep(1_000);
      expect(space.requests - before).toBe(form === "with Redis" ? NODES.length : 0);
      for (const lock of ["a", "b"]) {
        expect(await getState(told, lock)).toMatchObject({ holder: "ann", fence });
        expect(await beat(lease, 2 * TTL_MS, lock)).toMatchObject({ kind: "kept" });
      }
      await world.sleep(TTL_MS);
      expect(await take("bob", { lock: "b" })).toMatchObject({ kind: "held", holder: "ann" });
      expect(await give(lease, "b")).toBe("released");
      expect(await give(lease, "a")).toBe("not_held");
      for (const lock of ["a", "b"]) await granted(take("bob", { lock }));
    }));

  it("are all rejected when one is held, and the result names that lock", ({ expect }) =>
    tell(async ({ take, granted }) => {
      await granted(take("bob", { lock: "b" }));
      const rejected = { kind: "held", lock: "b", holder: "bob", position: 1 };
      expect(await take("ann", AB)).toMatchObject(rejected);
      expect(await take("ann", { ...AB, waitMs: 1_000 })).toMatchObject(rejected);
      await granted(take("cid", { lock: "a" }));
    }));

  it("are acquired by many owners in any order, without starvation", ({ expect }) =>
    tell(async ({ world, take, granted, give }) => {
      const locks = ["a", "b", "c", "d"];
      const holders = new Map<string, string>();
      const owners = Array.from({ length: 30 }, async (_, at) => {
        const owner = `w${at}`;
        for (let turn = 0; turn < 5; turn += 1) {
          const requested = locks.filter(() => world.chance(0.5));
          if (requested.length === 0) continue;
          if (world.chance(0.5)) requested.reverse();
          const { lease } = await granted(take(owner, { locks: requested, waitMs: 30_000 }));
          for (const lock of requested) {
            expect(holders.get(lock)).toBeUndefined();
            holders.set(lock, owner);
          }
          await world.sleep(world.between(0, 50));
          for (const lock of requested) holders.delete(lock);
          await give(lease, requested[0]);
        }
      });
      await Promise.all(owners);
    }));

  it("are replayed by `requestId`, which is scoped to these locks", ({ expect }) =>
    tell(async ({ world, space, take, granted, give }) => {
      const options = { ...AB, requestId: "r" };
      const first = await granted(take("ann", options));
      space.restart();
      const again = await granted(take("ann", { ...options, locks: ["b", "a"] }));
      expect(again).toMatchObject({ lease: first.lease, isReplayed: true });
      await granted(take("ann", { lock: "c", requestId: "r" }));
      expect((await take("ann", { locks: ["a", "d"], requestId: "r" })).kind).toBe("held");
      await give(first.lease);
      expect((await take("ann", options)).kind).toBe("request_finished");
      await granted(take("bob", AB));
      await world.sleep(1_000);
      expect((await take("ann", options)).kind).toBe("request_finished");
    }));

  it("are freed when their caller disconnects or the lease expires", () =>
    tell(async ({ world, take, granted, give }) => {
      for (const leavesAfterMs of [1, 3, 5, 7, 9, 11, 13, 1_000]) {
        const gone = new AbortController();
        const left = take("ann", { ...AB, ...WAIT }, gone.signal);
        world.after(leavesAfterMs, () => gone.abort());
        const result = await left;
        if (result.kind === "granted") await give(result.lease);
        await world.sleep(TRAVEL_MS);
        const { lease } = await granted(take("bob", AB));
        await give(lease);
      }
      await granted(take("ann", { ...AB, ttlMs: 500 }));
      await world.sleep(500);
      await granted(take("bob", AB));
    }));

  it("end together when an operator ends one", ({ expect }) =>
    tell(async ({ space, take, granted, beat }) => {
      const { lease } = await granted(take("ann", AB));
      const forcing = await space.callSpace((stub) => stub.force(SPACE, "b", "operator", 1_500));
      expect(forcing.kind).toBe("ended");
      expect((await beat(lease)).kind).toBe("not_held");
      await granted(take("bob", AB));
    }));
});

describe.for(STORE_MODES)("%s, a request that waits for several locks", (form) => {
  const tell = createScenarioRunner(memorySql, form);

  it("leaves the free locks to others while one lock is held for a long time", ({ expect }) =>
    tell(async ({ world, take, granted, give }) => {
      const job = await granted(take("job", { lock: "b" }));
      const both = take("ann", { ...AB, ...WAIT });
      for (let turn = 0; turn < 10; turn += 1) {
        await world.sleep(100);
        const startedMs = world.clock();
        const { lease } = await granted(take("bob", WAIT));
        expect(world.clock() - startedMs).toBeLessThan(TRAVEL_MS);
        await give(lease);
      }
      await give(job.lease, "b");
      await granted(both);
    }));

  it("does not starve although every lock always has other waiters", ({ expect }) =>
    tell(async ({ world, take, granted, give }) => {
      let isOver = false;
      const HOLD_MS = 100;
      const others = ["a", "b", "c"].flatMap((lock) =>
        [1, 2, 3].map(async (at) => {
          while (!isOver) {
            const { lease } = await granted(take(`${lock}${at}`, { lock, ...WAIT }));
            await world.sleep(HOLD_MS);
            await give(lease, lock);
          }
        }),
      );
      await world.sleep(1_000);
      const startedMs = world.clock();
      const { lease } = await granted(take("ann", { locks: ["a", "b", "c"], ...WAIT }));
      // At first, three waiters are ahead of the request in each queue. After that it is always next.
      expect(world.clock() - startedMs).toBeLessThan(10 * (HOLD_MS + TRAVEL_MS));
      await give(lease);
      isOver = true;
      await Promise.all(others);
    }));

  it("keeps its position in all queues when it is retried", ({ expect }) =>
    tell(async ({ world, take, granted, give }) => {
      const x = await granted(take("x", { lock: "a" }));
      const y = await granted(take("y", { lock: "b" }));
      const options = { ...AB, waitMs: 1_000, requestId: "r" };
      expect((await take("ann", options)).kind).toBe("held");
      const laterA = take("later-a", WAIT);
      const laterB = take("later-b", { lock: "b", ...WAIT });
      await world.sleep(TRAVEL_MS);
      const again = take("ann", { ...options, ...WAIT });
      await world.sleep(TRAVEL_MS);
      await give(x.lease);
      // The other lock is still held, so ann yields this one to the next waiter.
      await give((await granted(laterA)).lease);
      await give(y.lease, "b");
      const ann = await granted(again);
      await give(ann.lease);
      expect((await granted(laterB)).fence).toBeGreaterThan(ann.fence);
    }));

  it("yields to an owner that holds one of them and requests another", ({ expect }) =>
    tell(async (told) => {
      const { world, take, granted, give } = told;
      const x = await granted(take("x"));
      const y = await granted(take("y", { lock: "b" }));
      const both = take("ann", { ...AB, ...WAIT });
      await world.sleep(TRAVEL_MS);
      await give(x.lease);
      await world.sleep(TRAVEL_MS);
      const hal = await granted(take("hal"));
      await give(y.lease, "b");
      await world.sleep(TRAVEL_MS);
      // Both locks have been available to ann once, so b is reserved for her while she waits for a.
      expect(await getState(told, "b")).toMatchObject({
        state: "held",
        holder: "ann",
        fence: y.fence,
      });
      const second = await granted(take("hal", { lock: "b", ...WAIT }));
      await give(second.lease, "b");
      await give(hal.lease);
      await granted(both);
    }));
});

describe("on the nodes, a request for several locks", () => {
  const tell = createScenarioRunner(memorySql, "with Redis");

  it("acquires none of them when another Redlock client holds one", ({ expect }) =>
    tell(async ({ world, take, granted, give, foreign }) => {
      foreign("set");
      const both = take("ann", { ...AB, ...WAIT });
      await world.sleep(2_000);
      const bob = await granted(take("bob", { lock: "b", ...WAIT }));
      expect((await take("cid")).kind).toBe("held");
      foreign("delete");
      await give(bob.lease, "b");
      await granted(both);
    }));
});
