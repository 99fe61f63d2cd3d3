import { describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { NODES, STORE_MODES } from "./simulated-space.ts";
import { createScenarioRunner, SPACE, type Space, TTL_MS } from "./space-fixture.ts";

const TWO = { holders: 2 };
const WAIT = { waitMs: 15_000 };
/** Messages take a few milliseconds. */
const TRAVEL_MS = 100;

async function holdersOf({ space }: Space): Promise<readonly string[]> {
  const { locks } = await space.callSpace((stub) =>
    stub.held(SPACE, { prefix: "a", after: "", limit: 100 }),
  );
  return locks.map(({ holder }) => holder).toSorted();
}

describe.for(STORE_MODES)("%s, a lock with several holders", (form) => {
  const tell = createScenarioRunner(memorySql, form);

  it("is granted up to its limit, even to simultaneous requests that do not wait", ({ expect }) =>
    tell(async ({ take }) => {
      const results = await Promise.all(
        Array.from({ length: 20 }, (_, at) => take(`w${at}`, { holders: 12 })),
      );
      const fences = results.flatMap((result) => (result.kind === "granted" ? result.fence : []));
      expect([fences.length, new Set(fences).size]).toEqual([12, 12]);
      expect(results.filter(({ kind }) => kind === "held")).toHaveLength(8);
    }));

  it("has a lease per holder, which is replayed, extended and ended independently, also after a restart", ({
    expect,
  }) =>
    tell(async (told) => {
      const { world, space, take, granted, beat, give } = told;
      const once = { ...TWO, requestId: "once" };
      const ann = await granted(take("ann", TWO));
      const { lease } = await granted(take("bob", once));
      space.restart();
      expect(await take("bob", once)).toMatchObject({ lease, isReplayed: true });
      expect(await beat(lease, 2 * TTL_MS)).toMatchObject({ kind: "kept" });
      await granted(take("cid", { ...TWO, waitMs: 30_000 }));
      expect(await beat(ann.lease)).toMatchObject({ kind: "not_held" });
      expect(await holdersOf(told)).toEqual(["bob", "cid"]);
      const dan = granted(take("dan", { ...TWO, ...WAIT }));
      await world.sleep(TRAVEL_MS);
      const givenMs = world.clock();
      expect(await give(lease)).toBe("released");
      await dan;
      expect(world.clock() - givenMs).toBeLessThan(TRAVEL_MS);
      expect(await take("bob", once)).toMatchObject({ kind: "request_finished" });
    }));

  it("applies the lowest limit among its holders, and no request overtakes a waiter with a lower limit", ({
    expect,
  }) =>
    tell(async (told) => {
      const { world, take, granted, give } = told;
      const five = { holders: 5 };
      const ann = await granted(take("ann", TWO));
      const bob = await granted(take("bob", five));
      expect(await take("cid", five)).toMatchObject({ kind: "held" });
      await give(ann.lease);
      expect(await take("dan")).toMatchObject({ kind: "held", holder: "bob" });
      expect(await take("dan", { locks: ["a", "b"] })).toMatchObject({ kind: "held", lock: "a" });
      const alone = granted(take("dan", WAIT));
      await world.sleep(TRAVEL_MS);
      const later = ["eve", "fay", "gus"].map((owner) =>
        granted(take(owner, { ...five, ...WAIT })),
      );
      await world.sleep(1_000);
      expect(await holdersOf(told)).toEqual(["bob"]);
      await give(bob.lease);
      const { lease } = await alone;
      await world.sleep(1_000);
      expect(await holdersOf(told)).toEqual(["dan"]);
      await give(lease);
      await Promise.all(later);
      expect(await holdersOf(told)).toEqual(["eve", "fay", "gus"]);
    }));

  it("is part of a deadlock only while it is full, and no owner holds it twice", ({ expect }) =>
    tell(async ({ world, take, granted, give }) => {
      const first = await granted(take("cid", TWO));
      await granted(take("ann", TWO));
      await give(first.lease);
      expect(await take("ann", { ...TWO, ...WAIT })).toMatchObject({ kind: "deadlock" });
      await granted(take("bob", { lock: "b" }));
      const waiting = take("ann", { lock: "b", ...WAIT });
      await world.sleep(TRAVEL_MS);
      await give((await granted(take("bob", { ...TWO, ...WAIT }))).lease);
      await granted(take("cid", TWO));
      const cycle = [
        { owner: "bob", waitsFor: "a" },
        { owner: "ann", waitsFor: "b" },
      ];
      expect(await take("bob", { ...TWO, ...WAIT })).toMatchObject({ kind: "deadlock", cycle });
      await waiting;
    }));

  it("reports the hold limit to an additional holder, and ends the lease of a disconnected holder", ({
    expect,
  }) =>
    tell(async (told) => {
      const { world, take, granted, beat } = told;
      await granted(take("ann", TWO));
      const { lease } = await granted(take("bob", { ...TWO, maxHoldMs: 500 }));
      const cid = await granted(take("cid", { ...TWO, ...WAIT }));
      expect(await beat(lease)).toMatchObject({ kind: "hold_limit" });
      cid.giveBack();
      await world.sleep(TRAVEL_MS);
      expect(await holdersOf(told)).toEqual(["ann"]);
    }));
});

/** What commit d3e4d707 (format 5) stored when ann took the lock, at the beginning of a simulation. */
const ROWS_OF_FORMAT_5 = `
  CREATE TABLE server (
    one INTEGER PRIMARY KEY CHECK (one = 1), object TEXT NOT NULL, fence INTEGER, waitsUntilMs INTEGER NOT NULL
  );
  CREATE TABLE leases (
    lock TEXT PRIMARY KEY, endsAtMs INTEGER NOT NULL, json TEXT NOT NULL
  ) WITHOUT ROWID;
  CREATE TABLE requests (
    lock TEXT NOT NULL, owner TEXT NOT NULL, request TEXT NOT NULL, endedAtMs INTEGER NOT NULL,
    PRIMARY KEY (lock, owner, request)
  ) WITHOUT ROWID;
  CREATE INDEX requests_by_end ON requests (endedAtMs);
  CREATE TABLE places (
    lock TEXT NOT NULL, owner TEXT NOT NULL, request TEXT NOT NULL, arrivedAtMs INTEGER NOT NULL,
    endedAtMs INTEGER NOT NULL, PRIMARY KEY (lock, owner, request)
  ) WITHOUT ROWID;
  CREATE TABLE resources (name TEXT PRIMARY KEY, highest INTEGER NOT NULL) WITHOUT ROWID;
  CREATE TABLE forced (
    seq INTEGER PRIMARY KEY, atMs INTEGER NOT NULL, lock TEXT NOT NULL, holder TEXT NOT NULL, fence INTEGER NOT NULL,
    byKey TEXT NOT NULL
  );
  INSERT INTO server VALUES (1, 'id3', 1001003, 0);
  INSERT INTO leases VALUES ('a', 1019800, '{"owner":"ann","request":"id2","isRemembered":false,"call":"id1","ttlMs":20000,"fence":1000003,"lease":"id3.1000003.id4","state":"held","endsAtMs":1019800,"holdEndsAtMs":1060002,"endedBy":null}');
`;

it("a lease from an earlier version stays valid, and is exclusive", ({ expect }) => {
  const sql = memorySql();
  sql.exec(ROWS_OF_FORMAT_5);
  return createScenarioRunner(
    () => sql,
    "without Redis",
  )(async (told) => {
    const { take, granted, beat, give } = told;
    const lease = "id3.1000003.id4";
    expect(await take("bob", TWO)).toMatchObject({ kind: "held", holder: "ann" });
    expect(await beat(lease)).toMatchObject({ kind: "kept" });
    await give(lease);
    expect((await granted(take("bob", TWO))).fence).toBeGreaterThan(1_001_003);
    await granted(take("cid", TWO));
    expect(await holdersOf(told)).toEqual(["bob", "cid"]);
  });
});

it("a lock with room rejects non-waiting requests while its nodes are down", ({ expect }) =>
  createScenarioRunner(
    memorySql,
    "with Redis",
  )(async ({ world, network, take, granted }) => {
    await granted(take("ann", { holders: 5 }));
    for (const node of NODES) network.stop(node);
    const patient = take("bob", { holders: 5, ...WAIT });
    await world.sleep(TRAVEL_MS);
    const results = [take("cid", { holders: 5 }), patient.then(() => ({ kind: "bob first" }))];
    expect((await Promise.race(results)).kind).toMatch(/held|too_few_nodes/);
    await patient;
  }));
