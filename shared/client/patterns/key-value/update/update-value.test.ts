/** @module-tag race */
import { beforeEach, describe, it, vi } from "vitest";
import {
  type CallOptions,
  CONFLICT,
  outOfSubrequests,
  SimulatedKey,
  UNKNOWN,
} from "./test/fixture.ts";

let key: SimulatedKey<number>;

beforeEach(() => {
  key = new SimulatedKey();
});

const increment = (count: number | null) => (count ?? 0) + 1;
const add = (options?: CallOptions) => key.update(increment, options);
const adds = (length: number, options?: CallOptions) => Array.from({ length }, () => add(options));
const upTo = (length: number) => Array.from({ length }, (_, index) => index + 1);
const slowly = (ms: number) => (count: number | null) =>
  key.world.sleep(ms).then(() => increment(count));
const soldOut = () => Promise.reject("sold out");

/** The first writes fail with these errors. */
const failing = (...errors: object[]): CallOptions => ({
  onWrite(apply) {
    if (errors.length > 0) throw errors.shift();
    apply();
  },
});

describe("a lone update", () => {
  it("takes one read, one write and no timer", async ({ expect }) => {
    expect(await key.results([add().then(() => add())])).toEqual([2]);
    expect(key.counts).toEqual({ reads: 2, writes: 2, polls: 0 });
  });

  it("starts over after contention, but never after an unknown outcome", async ({ expect }) => {
    const contended = { status: 409, code: "contended", outcome: "not_applied" };
    const unknown = { status: 412, outcome: "unknown" };
    expect(await key.results([add(failing(contended, unknown))])).toEqual([unknown]);
  });

  it("gives up after 50 attempts", async ({ expect }) => {
    expect(await key.results([add(failing(...Array(60).fill(CONFLICT)))])).toEqual([CONFLICT]);
    expect(key.counts.writes).toBe(50);
  });

  it("does not deadlock when `change` updates the same key", async ({ expect }) => {
    const nested = async (count: number | null) => {
      if (count === null) await add();
      return increment(count);
    };
    expect(await key.results([key.update(nested)])).toEqual([2]);
  });
});

describe("waiting updates", () => {
  it("share a read and a write in groups of 64, in order and with few polls", async ({
    expect,
  }) => {
    expect(await key.results(adds(130))).toEqual(upTo(130));
    expect(key.counts).toMatchObject({ reads: 3, writes: 3 });
    expect(key.counts.polls / 130).toBeLessThan(25);
  });

  it("take turns if their options differ", async ({ expect }) => {
    const calls = [["a"], ["b"], null, null, ["b"]].map((sharing) => add({ sharing }));
    expect(await key.results(calls)).toEqual(upTo(5));
    expect(key.counts.writes).toBe(5);
  });

  it.for([[[]], [null]])(
    "keep their order after losing a race (sharing: %j)",
    async ([sharing = null], { expect }) => {
      expect(await key.results(adds(5, { ...failing(CONFLICT, CONFLICT), sharing }))).toEqual(
        upTo(5),
      );
    },
  );

  it("keep their order after a burst of computing", async ({ expect }) => {
    const waiting = adds(4, { sharing: null });
    key.computedMs = 800;
    expect(await key.results([...waiting, add()])).toEqual(upTo(5));
  });

  it("spread the writes of lost rounds over their requests", async ({ expect }) => {
    const writers: number[] = [];
    const onWrite = (caller: number) => (apply: () => void) => {
      if (writers.push(caller) < 4) throw CONFLICT;
      apply();
    };
    await key.results(upTo(4).map((caller) => add({ onWrite: onWrite(caller) })));
    expect(writers.filter((caller) => caller === 4)).toHaveLength(2);
  });

  it("go ahead of a caller that keeps losing", async ({ expect }) => {
    const losing = add({ ...failing(...Array(10).fill(CONFLICT)), sharing: null });
    expect(await key.results([losing, add()])).toEqual([2, 1]);
  });

  it("stop waiting for their turn at their deadline", async ({ expect }) => {
    const calls = [key.update(slowly(400)), add({ waitMsMax: 50 })];
    expect(await key.results(calls)).toEqual([2, 1]);
  });

  it("complete a burst that outlasts the wait for a turn", async ({ expect }) => {
    await key.results(adds(60, { sharing: null, waitMsMax: 1_500 }));
    expect(key.value).toBe(60);
  });

  it("write nothing if every change throws", async ({ expect }) => {
    const calls = upTo(10).map(() => key.update(soldOut));
    expect(await key.results(calls)).toEqual(Array(10).fill("sold out"));
    expect(key.counts).toMatchObject({ reads: 2, writes: 0 });
  });

  it("do not take turns to fail in a known outage, and share again after it", async ({
    expect,
  }) => {
    const down = { status: 503, problem: { storeDown: true } };
    const onRead = () => {
      throw down;
    };
    const startedAtMs = key.world.clock();
    expect(await key.results(adds(50, { onRead }))).toEqual(Array(50).fill(down));
    expect(key.world.clock() - startedAtMs).toBeLessThan(300);
    await key.results([key.world.sleep(1)]);
    expect(await key.results(adds(5))).toEqual(upTo(5));
    expect(key.counts.writes).toBe(1);
  });

  it("all learn of an unknown outcome", async ({ expect }) => {
    const options = failing(UNKNOWN);
    const calls = [add(options), key.update(soldOut, options), add(options)];
    expect(await key.results(calls)).toEqual([UNKNOWN, UNKNOWN, UNKNOWN]);
    expect(key.counts.writes).toBe(1);
  });

  it("do not trust a rejected resend if the store may have forgotten the write", async ({
    expect,
  }) => {
    const survivor = add(failing({ status: 412, outcome: "not_applied" }));
    void add({ hasVanished: () => key.counts.writes > 0 });
    expect(await key.results([survivor])).toMatchObject([{ outcome: "unknown" }]);
    expect(key.value).toBe(2);
  });

  it("do not repeat a write that failed after it was applied", async ({ expect }) => {
    const applied = { status: 503, outcome: "applied" };
    const calls = [add(), key.update(soldOut), add(failing(applied))];
    expect(await key.results(calls)).toEqual([applied, "sold out", applied]);
  });
});

describe("a slow change on a busy key", () => {
  /** Starts four updates a second for 15 s, and returns how long each took. */
  const steadyUpdates = () =>
    upTo(60).map(async (index) => {
      await key.world.sleep(250 * index);
      const startedAtMs = key.world.clock();
      await add();
      return key.world.clock() - startedAtMs;
    });

  it("gets a turn that is long enough on its second attempt", async ({ expect }) => {
    const change = vi.fn(slowly(2_000));
    await key.results([key.update(change), ...steadyUpdates()]);
    expect([key.value, change.mock.calls.length]).toEqual([61, 2]);
  });

  it.for([600, 2_000, 3_000])(
    "stops delaying the others if it keeps losing (%i ms)",
    async (changeMs, { expect }) => {
      const change = vi.fn(slowly(changeMs));
      void key.update(change, failing(...Array(50).fill(CONFLICT)));
      const tookMs = await key.results(steadyUpdates());
      expect(tookMs.slice(30)).toEqual(Array(30).fill(200));
      expect(change.mock.calls.length).toBeGreaterThan(4);
    },
  );

  it("succeeds among others that are just as slow", async ({ expect }) => {
    await key.results(upTo(10).map(() => key.update(slowly(3_000))));
    expect(key.value).toBe(10);
  });
});

describe("the other updates succeed when one", () => {
  it.for([0, 1, 2])("never finishes its change, at position %i", async (position, { expect }) => {
    const startedAtMs = key.world.clock();
    const ahead = adds(position);
    void key.update(() => new Promise(() => {}));
    expect(await key.results([...ahead, ...adds(3 - position)])).toEqual(upTo(3));
    expect(key.world.clock() - startedAtMs).toBeLessThan(1_100);
  });

  it("is too slow to ever beat another isolate", async ({ expect }) => {
    const overtaken = key.update(async (count) => {
      key.set(key.value ?? 0);
      return await slowly(220)(count);
    });
    expect(await key.results([overtaken, ...adds(2)])).toEqual([CONFLICT, 1, 2]);
  });

  it("cannot write", async ({ expect }) => {
    const spent = { status: 503, outcome: "not_applied" };
    expect(await key.results([...adds(2), add(failing(spent, spent))])).toEqual([1, 2, spent]);
  });

  it("runs out of subrequests before its write, and they still share theirs", async ({
    expect,
  }) => {
    const spent = outOfSubrequests("not_applied");
    expect(await key.results([...adds(3), add(failing(spent))])).toEqual([1, 2, 3, spent]);
    expect([key.value, key.counts.writes]).toEqual([3, 2]);
  });

  it.for([true, false])(
    "runs out of subrequests during its write (applied: %s)",
    async (isApplied, { expect }) => {
      const startedAtMs = key.world.clock();
      const onWrite = (apply: () => void) => {
        if (isApplied) apply();
        throw outOfSubrequests("unknown");
      };
      const others = adds(2);
      const failed = add({ onWrite }).catch(({ outcome }) => ({ outcome, thenReads: key.value }));
      expect(await key.results(others)).toEqual([1, 2]);
      expect(key.world.clock() - startedAtMs).toBeLessThan(400);
      expect(await key.results([failed])).toEqual([{ outcome: "unknown", thenReads: 3 }]);
      expect([key.value, key.counts.writes]).toEqual([3, 2]);
    },
  );

  it("has no subrequest left to resend the write", async ({ expect }) => {
    const options = failing(outOfSubrequests("unknown"), outOfSubrequests("not_applied"));
    const errors = (await key.results(adds(4, options))).filter((one) => one instanceof Error);
    expect(errors).toMatchObject([{ outcome: "unknown" }, { outcome: "unknown" }]);
    expect(key.value).toBe(4);
  });

  it("is aborted before the write, which leaves out its change", async ({ expect }) => {
    const stop = new AbortController();
    key.world.after(180, () => stop.abort("enough"));
    const calls = [add(), add({ signal: stop.signal }), key.update(slowly(150))];
    expect(await key.results(calls)).toEqual([1, "enough", 2]);
  });

  it("is aborted while it writes for the group", async ({ expect }) => {
    const stop = new AbortController();
    const onWrite = (apply: () => void) => {
      stop.abort("enough");
      apply();
    };
    const calls = [...adds(2), add({ signal: stop.signal, onWrite })];
    expect(await key.results(calls)).toEqual([1, 2, "enough"]);
    expect(key.counts.writes).toBe(1);
  });

  it.for([true, false])(
    "vanishes while it writes for the group (applied: %s)",
    async (isApplied, { expect }) => {
      const others = adds(2);
      void add({
        hasVanished: () => key.counts.writes > 0,
        onWrite: (apply) => isApplied && apply(),
      });
      expect(await key.results(others)).toEqual([1, 2]);
      expect([key.value, key.counts.writes]).toEqual([3, 2]);
    },
  );
});
