import { describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { QUEUE_POSITION_TTL_MS } from "../../../shared/protocols/distributed-lock/limits.ts";
import { STORE_MODES } from "./simulated-space.ts";
import { createScenarioRunner, type Space } from "./space-fixture.ts";

/** How long a free lock is held back for a request whose wait has just ended. */
const EXPECTED_MS = 250;
/** Messages take a few milliseconds. */
const TRAVEL_MS = 40;

const BOB = { waitMs: 2_000, requestId: "bob's" };
const CID = { waitMs: 25_000, requestId: "cid's" };

/** Ann holds the lock. Bob times out after waiting 2 s, and cid starts waiting 1 s after bob. */
async function bobHasWaited({ world, take, granted }: Space, bob: object = BOB) {
  const ann = await granted(take("ann"));
  const wait = take("bob", bob);
  await world.sleep(1_000);
  const cid = take("cid", CID);
  return { ann, cid, told: await wait };
}

async function waitersOf({ space }: Space): Promise<readonly string[]> {
  const state = await space.state("a");
  return (state?.waiters ?? []).map(({ owner }) => owner);
}

describe.for(STORE_MODES)("%s, a request whose wait has ended", (form) => {
  const tell = createScenarioRunner(memorySql, form);

  it("gets its position back when it is retried immediately", ({ expect }) =>
    tell(async (space) => {
      const { world, take, granted, give } = space;
      const { ann, cid, told } = await bobHasWaited(space);
      expect(told).toMatchObject({ kind: "held", holder: "ann", position: 1, retryAfterMs: 1 });
      const again = take("bob", BOB);
      await world.sleep(500);
      expect(await waitersOf(space)).toEqual(["bob", "cid"]);
      await give(ann.lease);
      const bob = await granted(again);
      await give(bob.lease);
      expect((await granted(cid)).fence).toBeGreaterThan(bob.fence);
    }));

  it("gets its position back after any advised retry delay, but not much later", async ({
    expect,
  }) => {
    const waitersAfter = async (pauseMs: number) => {
      let waiters: readonly string[] = [];
      await tell(async (space) => {
        await bobHasWaited(space);
        await space.world.sleep(pauseMs);
        void space.take("bob", BOB);
        await space.world.sleep(TRAVEL_MS);
        waiters = await waitersOf(space);
      });
      return waiters;
    };
    expect(await waitersAfter(10_000)).toEqual(["bob", "cid"]);
    expect(await waitersAfter(QUEUE_POSITION_TTL_MS)).toEqual(["cid", "bob"]);
  });

  it("gets a lock that becomes free just before it is retried", ({ expect }) =>
    tell(async (space) => {
      const { world, take, granted, give } = space;
      const { ann, cid } = await bobHasWaited(space);
      await give(ann.lease);
      await world.sleep(EXPECTED_MS - 2 * TRAVEL_MS);
      const bob = await granted(take("bob", BOB));
      expect(bob.fence).toBe(ann.fence + 1);
      await give(bob.lease);
      await granted(cid);
    }));

  it("delays the next owner only briefly if it is not retried", ({ expect }) =>
    tell(async (space) => {
      const { world, granted, give } = space;
      const { ann, cid } = await bobHasWaited(space);
      const endedMs = world.clock();
      await give(ann.lease);
      await granted(cid);
      const tookMs = world.clock() - endedMs;
      expect(tookMs).toBeGreaterThan(EXPECTED_MS - TRAVEL_MS);
      expect(tookMs).toBeLessThan(EXPECTED_MS + TRAVEL_MS);
    }));

  it("delays others only once, even if their waits end one after another", ({ expect }) =>
    tell(async ({ world, take, granted, give }) => {
      const ann = await granted(take("ann"));
      const bob = take("bob", BOB);
      const others: ReturnType<typeof take>[] = [];
      for (const at of [1, 2, 3, 4]) {
        await world.sleep(TRAVEL_MS);
        others.push(take(`dan-${at}`, { waitMs: BOB.waitMs + at * 100, requestId: `${at}` }));
      }
      expect((await bob).kind).toBe("held");
      await give(ann.lease);
      const startedMs = world.clock();
      await granted(Promise.race(others));
      expect(world.clock() - startedMs).toBeLessThan(EXPECTED_MS + TRAVEL_MS);
    }));

  it("hardly slows a busy lock down when many callers wait and then give up", ({ expect }) =>
    tell(async ({ world, take, give }) => {
      const turns = Array.from({ length: 500 }, async (_, at) => {
        await world.sleep(at * 20);
        const result = await take(`w${at}`, { waitMs: 200, requestId: `${at}` });
        if (result.kind !== "granted") return 0;
        await world.sleep(50);
        await give(result.lease);
        return 1;
      });
      const served = (await Promise.all(turns)).filter((turn) => turn === 1).length;
      // 10 s are enough for about 150 turns.
      expect(served).toBeGreaterThan(120);
    }));

  it("lets a request without `waitMs` have the free lock a moment later", ({ expect }) =>
    tell(async ({ world, take, granted, give }) => {
      const ann = await granted(take("ann"));
      await take("bob", BOB);
      await give(ann.lease);
      const startedMs = world.clock();
      await granted(take("dan"));
      expect(world.clock() - startedMs).toBeGreaterThan(EXPECTED_MS - 2 * TRAVEL_MS);
      expect(world.clock() - startedMs).toBeLessThan(EXPECTED_MS + TRAVEL_MS);
    }));

  it("does not delay its owner's other requests, or any request if it cannot be retried", ({
    expect,
  }) =>
    tell(async ({ world, take, granted, give }) => {
      for (const [first, next] of [
        [BOB, "bob"],
        [{ waitMs: 2_000 }, "cid"],
      ] as const) {
        const ann = await granted(take("ann"));
        expect((await take("bob", first)).kind).toBe("held");
        await give(ann.lease);
        const startedMs = world.clock();
        await give((await granted(take(next))).lease);
        expect(world.clock() - startedMs).toBeLessThan(TRAVEL_MS);
        await world.sleep(1_000);
      }
    }));

  it("keeps its position after a lost connection, without delaying others", ({ expect }) =>
    tell(async (space) => {
      const { world, take, granted, give } = space;
      const ann = await granted(take("ann"));
      const connection = new AbortController();
      const wait = take("bob", BOB, connection.signal);
      await world.sleep(100);
      const cid = take("cid", CID);
      await world.sleep(100);
      connection.abort();
      expect((await wait).kind).toBe("left");
      await world.sleep(TRAVEL_MS);
      expect(await waitersOf(space)).toEqual(["cid"]);
      const again = new AbortController();
      void take("bob", BOB, again.signal);
      await world.sleep(TRAVEL_MS);
      expect(await waitersOf(space)).toEqual(["bob", "cid"]);
      again.abort();
      await world.sleep(TRAVEL_MS);
      const startedMs = world.clock();
      await give(ann.lease);
      await granted(cid);
      expect(world.clock() - startedMs).toBeLessThan(TRAVEL_MS);
    }));

  it("queues behind later arrivals if its old position would cause a deadlock", ({ expect }) =>
    tell(async (space) => {
      const { world, take, granted, give } = space;
      const ann = await granted(take("ann"));
      await granted(take("cid", { lock: "b" }));
      expect((await take("bob", BOB)).kind).toBe("held");
      // Cid holds what bob waits for. In front of cid, bob would wait for himself.
      const cid = take("cid", CID);
      await world.sleep(TRAVEL_MS);
      const other = take("bob", { lock: "b", waitMs: 20_000 });
      await world.sleep(TRAVEL_MS);
      const bob = take("bob", { ...BOB, waitMs: 20_000 });
      await world.sleep(TRAVEL_MS);
      expect(await waitersOf(space)).toEqual(["cid", "bob"]);
      await give(ann.lease);
      const { lease } = await granted(cid);
      await give(lease);
      await granted(bob);
      void other;
    }));
});
