import { describe, it, vi } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { failure } from "../../../shared/kernel/test/manual-clock.ts";
import { acquire } from "../lock-calls.ts";
import { NODES, STORE_MODES } from "./simulated-space.ts";
import { createScenarioRunner, newSpace, SPACE, type Space, TTL_MS } from "./space-fixture.ts";

describe.for(STORE_MODES)("%s, waiting for a lock", (form) => {
  it("is counted exactly, even when only the first thousand waiters are listed", async ({
    expect,
  }) => {
    const { world, space, take, granted } = newSpace(memorySql, form);
    const scenario = async () => {
      await granted(take("ann"));
      for (let at = 0; at < 1_001; at += 1) void take(`w${at}`, { waitMs: 15_000 });
      await world.sleep(1_000);
      const state = await space.state("a");
      expect([state?.waiting, state?.waiters.length]).toEqual([1_001, 1_000]);
    };
    await world.run(scenario());
  });

  it("ends for a caller that disconnects, even while its lease is being acquired", async ({
    expect,
  }) => {
    for (const leavesAfterMs of [100, 1_000, 1_002, 1_004, 1_006, 1_010]) {
      const { world, take, granted, give } = newSpace(memorySql, form);
      const scenario = async () => {
        const first = await granted(take("ann"));
        const gone = new AbortController();
        const left = take("bob", { waitMs: 15_000 }, gone.signal);
        world.after(leavesAfterMs, () => gone.abort());
        const next = take("cid", { waitMs: 15_000 });
        await world.sleep(1_000);
        await give(first.lease);
        const bob = await left;
        if (bob.kind === "granted") await give(bob.lease);
        await granted(next);
        expect(world.clock()).toBeLessThan(1_000_000 + 1_200);
      };
      await world.run(scenario());
    }
  });
});

it("a space accepts 10,000 waiters, and then only calls that do not wait", async ({ expect }) => {
  const { world, take, granted } = newSpace(memorySql, "without Redis");
  const scenario = async () => {
    await granted(take("ann"));
    const ended: string[] = [];
    for (let at = 0; at < 10_001; at += 1) {
      void take(`w${at}`, { waitMs: 15_000 }).then(({ kind }) => ended.push(kind));
    }
    await world.sleep(1_000);
    expect(ended).toEqual(["too_many_waiters"]);
    await granted(take("bob", { lock: "b" }));
  };
  await world.run(scenario());
});

describe.for(STORE_MODES)("%s, a lock whose lease is over", (form) => {
  it("stays unavailable briefly after the lease expires, but not after a release", async ({
    expect,
  }) => {
    const { world, take, granted, give } = newSpace(memorySql, form);
    const scenario = async () => {
      const startedMs = world.clock();
      const first = await granted(take("ann", { ttlMs: 2_000 }));
      const second = await granted(take("bob", { waitMs: 15_000 }));
      expect(world.clock() - startedMs).toBeGreaterThanOrEqual(2_000 + 178);
      expect(await give(first.lease)).toBe("not_held");
      const releasedMs = world.clock();
      await give(second.lease);
      await granted(take("cid"));
      expect(world.clock() - releasedMs).toBeLessThan(50);
    };
    await world.run(scenario());
  });
});

describe.for(STORE_MODES)("%s, a lease", (form) => {
  it("does not end when only a retry of its request disconnects", async ({ expect }) => {
    const { world, take, granted, beat } = newSpace(memorySql, form);
    const scenario = async () => {
      const hedged = { requestId: "r1" };
      const second = new AbortController();
      const first = await granted(take("ann", hedged));
      await granted(take("ann", hedged, second.signal));
      const third = take("ann", hedged, second.signal);
      second.abort();
      expect((await third).kind).toBe("left");
      await world.sleep(100);
      expect((await beat(first.lease)).kind).toBe("kept");
      expect((await take("bob")).kind).toBe("held");
    };
    await world.run(scenario());
  });

  it("is not granted to a caller whose `leave` arrives before its `acquire`", async ({
    expect,
  }) => {
    const { world, space, take, granted } = newSpace(memorySql, form);
    const scenario = async () => {
      const ref = { lock: "a", owner: "ann", request: "r1", call: "c1" };
      const options = { ...ref, ttlMs: TTL_MS, waitMs: 0, maxHoldMs: TTL_MS };
      await space.callSpace((stub) => stub.leave(SPACE, ref));
      const late = { ...options, isRemembered: false, waitedMs: 0 };
      expect((await space.callSpace((stub) => stub.acquire(SPACE, late))).kind).toBe("left");
      await granted(take("bob"));
    };
    await world.run(scenario());
  });

  it("stays held when the object is restarted during a heartbeat", async ({ expect }) => {
    const { world, space, take, granted, beat } = newSpace(memorySql, form);
    const scenario = async () => {
      const { lease } = await granted(take("ann"));
      await world.sleep(1_000);
      const kept = beat(lease);
      world.after(4, () => space.restart());
      expect((await kept).kind).toBe("kept");
    };
    await world.run(scenario());
  });

  it("runs from when it was granted, not from when the response arrived", async ({ expect }) => {
    const { world, space, take, granted } = newSpace(memorySql, form);
    const scenario = async () => {
      space.answersTakeMs = 500;
      const { expiresInMs } = await granted(take("ann"));
      expect(expiresInMs).toBeLessThanOrEqual(TTL_MS - 500);
    };
    await world.run(scenario());
  });
});

describe("a space without Redis whose rows are lost", () => {
  it("continues with higher fencing tokens, because they start at the current time", async ({
    expect,
  }) => {
    const { world, take, granted, loseRows } = newSpace(memorySql, "without Redis");
    const scenario = async () => {
      const last = await granted(take("ann"));
      loseRows();
      expect((await granted(take("bob", { lock: "b" }))).fence).toBeGreaterThan(last.fence);
    };
    await world.run(scenario());
  });
});

describe("on the nodes, waiting for a lock", () => {
  it("sends no request to the nodes until the lock is free", async ({ expect }) => {
    const { world, space, take, granted, give } = newSpace(memorySql);
    const scenario = async () => {
      const first = await granted(take("w"));
      await world.sleep(500);
      const before = space.requests;
      const waits = Array.from({ length: 1_000 }, (_, at) => take(`w${at}`, { waitMs: 15_000 }));
      await world.sleep(10_000);
      expect(space.requests).toBe(before);
      const startedMs = world.clock();
      expect(await give(first.lease)).toBe("released");
      const next = await granted(Promise.race(waits));
      expect(next.fence).toBe(first.fence + 1);
      expect(world.clock() - startedMs).toBeLessThan(50);
      expect(space.requests).toBe(before + NODES.length);
    };
    await world.run(scenario());
  });

  it("lets only the first waiter poll the nodes when another Redlock client holds the lock", async ({
    expect,
  }) => {
    const { world, space, take, granted, foreign } = newSpace(memorySql);
    const scenario = async () => {
      foreign("set");
      const waits = Array.from({ length: 100 }, (_, at) => take(`w${at}`, { waitMs: 15_000 }));
      await world.sleep(10_000);
      // One attempt takes two requests. After a few early attempts, there is at most one every half second.
      expect(space.requests).toBeLessThan(NODES.length * 2 * 26);
      foreign("delete");
      const startedMs = world.clock();
      await granted(Promise.race(waits));
      expect(world.clock() - startedMs).toBeLessThan(1_100);
    };
    await world.run(scenario());
  });
});

describe("on the nodes, a lease", () => {
  it("is extended by the remaining nodes, also by one that did not hold it", async ({ expect }) => {
    const { world, network, space, take, granted, beat, give } = newSpace(memorySql);
    const scenario = async () => {
      network.stop("n3");
      const { lease } = await granted(take("ann"));
      network.start("n3");
      network.stop("n1");
      await world.sleep(1_000);
      expect(await beat(lease)).toMatchObject({ kind: "kept", trips: 1 });
      // The release removes the lock even if the heartbeat arrives after it.
      void beat(lease, TTL_MS + 5_000);
      await world.sleep(3);
      expect(await give(lease)).toBe("released");
      await world.sleep(1_000);
      const isFree = (id: string) => space.nodes.get(id)?.setForeign("a", "f", TTL_MS);
      expect(["n2", "n3"].map(isFree)).toEqual([true, true]);
    };
    await world.run(scenario());
  });

  it("has a higher fencing token also after the rows of its space are lost", async ({ expect }) => {
    const { world, take, granted, give, loseRows } = newSpace(memorySql);
    const scenario = async () => {
      let last = await granted(take("ann"));
      for (let times = 0; times < 5; times += 1) {
        await give(last.lease);
        last = await granted(take("ann"));
      }
      loseRows();
      // An earlier lease that is still held.
      expect(await take("bob")).toMatchObject({ kind: "held", holder: null });
      const next = await granted(take("bob", { waitMs: 30_000 }));
      expect(next.fence).toBeGreaterThan(last.fence);
    };
    await world.run(scenario());
  });
});

describe("a node that has lost its data", () => {
  it("does not admit a second owner while another Redlock client holds the lock", async ({
    expect,
  }) => {
    const { world, network, space, take, granted, give, foreign } = newSpace(memorySql);
    const scenario = async () => {
      // After this, the nodes have the space's fencing token.
      await give((await granted(take("ann"))).lease);
      await world.sleep(1_000);
      // The client holds the lock on two nodes, and one of them loses it.
      space.nodes.get("n1")?.setForeign("a", "f", 200_000);
      space.nodes.get("n2")?.setForeign("a", "f", 200_000);
      space.nodes.get("n2")?.empty();
      expect((await take("bob")).kind).toBe("too_few_nodes");
      foreign("delete");
      await granted(take("bob", { waitMs: 2_000 }));
      // Only the two other nodes together are a majority.
      network.stop("n1");
      expect((await take("cid", { lock: "b" })).kind).toBe("too_few_nodes");
      await world.sleep(300_000);
      await granted(take("cid", { lock: "b" }));
    };
    await world.run(scenario());
  });
});

describe("an overloaded Durable Object", () => {
  it("is not called again, and does not hide an earlier lost response", async ({ expect }) => {
    const { world, context } = newSpace(memorySql);
    const errors = [
      failure("unreachable", "unknown"),
      failure("refused", "not_applied", "OVERLOADED"),
    ];
    let calls = 0;
    const callSpace = () => Promise.reject(errors[Math.min(calls++, 1)]);
    const options = {
      locks: ["a"],
      owner: "ann",
      ttlMs: TTL_MS,
      waitMs: 0,
      maxHoldMs: 60_000,
      requestId: null,
    };
    const taken = acquire({ ...context(), callSpace }, options, new AbortController().signal);
    const error = await world.run(taken.catch((thrown: unknown) => thrown));
    expect(error).toMatchObject({ storeCode: "OVERLOADED", outcome: "unknown" });
    expect(calls).toBe(2);
  });
});

describe("nodes that fail with a permanent error", () => {
  it("are queried only once before the caller gets the reason", async ({ expect }) => {
    const { world, space, take, granted, beat } = newSpace(memorySql);
    const rejected = { kind: "too_few_nodes", refusal: "MAX_REQUESTS" };
    const requestsOf = async (calls: readonly ReturnType<typeof take | typeof beat>[]) => {
      const before = space.requests;
      for (const result of await Promise.all(calls)) expect(result).toMatchObject(rejected);
      return space.requests - before;
    };
    const scenario = async () => {
      space.refusal = "MAX_REQUESTS";
      // The first call loads the highest fencing token.
      expect(await requestsOf([take("ann")])).toBe(NODES.length);
      space.refusal = null;
      await world.sleep(5_000);
      const { lease } = await granted(take("ann"));
      space.refusal = "MAX_REQUESTS";
      expect(await requestsOf([beat(lease, 2 * TTL_MS)])).toBe(NODES.length);
      await world.sleep(2 * TTL_MS);
      const startedMs = world.clock();
      const waits = ["bob", "eve"].map((owner) => take(owner, { waitMs: 15_000 }));
      expect(await requestsOf(waits)).toBe(NODES.length);
      expect(world.clock() - startedMs).toBeLessThan(100);
    };
    await world.run(scenario());
  });
});

describe.for(STORE_MODES)("%s, after a restart", (form) => {
  const tell = createScenarioRunner(memorySql, form);
  const waiting = { waitMs: 30_000 };

  it("a free lock is granted at once if nobody was waiting", ({ expect }) =>
    tell(async ({ world, space, take, granted, give }) => {
      const msAfterRestart = async () => {
        space.restart();
        const startedMs = world.clock();
        await give((await granted(take("cid", waiting))).lease);
        return world.clock() - startedMs;
      };
      await give((await granted(take("ann", waiting))).lease);
      expect(await msAfterRestart(), "never contended").toBeLessThan(100);

      const first = await granted(take("ann", waiting));
      const second = granted(take("bob", waiting));
      await world.sleep(100);
      await give(first.lease);
      await give((await second).lease);
      await world.sleep(2_000);
      expect(await msAfterRestart(), "contended earlier").toBeLessThan(100);
    }));

  it("a waiter is served before a newcomer, even if the queue was empty just before it arrived", ({
    expect,
  }) =>
    tell(async ({ world, space, take, granted, give }) => {
      const first = await granted(take("ann", waiting));
      const second = granted(take("bob", waiting));
      await world.sleep(100);
      await give(first.lease);
      const { lease } = await second;
      const order: string[] = [];
      const turn = async (owner: string) => {
        const held = await granted(take(owner, waiting));
        order.push(owner);
        await give(held.lease);
      };
      const waiter = turn("waiter");
      await world.sleep(2_000);
      space.restart();
      await Promise.all([give(lease), turn("newcomer"), waiter]);
      expect(order).toEqual(["waiter", "newcomer"]);
    }));
});

describe("a restart before the nodes have granted a lock", () => {
  const tell = createScenarioRunner(memorySql, "with Redis");
  const waiting = { waitMs: 30_000 };

  /** The next request to each node gets no response, and does not time out. */
  function hangOnce({ network }: Space) {
    const call = vi.spyOn(network, "call");
    for (const _ of NODES) call.mockReturnValueOnce(new Promise(() => {}));
  }

  function firstAfterRestart({ space, take }: Space, earlier: Promise<unknown>) {
    space.restart();
    const newcomer = take("newcomer", waiting);
    return Promise.race([earlier.then(() => "earlier"), newcomer.then(() => "newcomer")]);
  }

  it("keeps the place of a waiter, however long its grant has taken", ({ expect }) =>
    tell(async (fixture) => {
      const { world, take, granted, give } = fixture;
      const { lease } = await granted(take("ann"));
      const earlier = granted(take("bob", waiting));
      await world.sleep(100);
      hangOnce(fixture);
      await give(lease);
      // This closes a queue, so the space checks whether it is idle.
      await granted(take("cid", { lock: "b" }));
      await world.sleep(2_000);
      expect(await firstAfterRestart(fixture, earlier)).toBe("earlier");
    }));

  it("keeps the place of a request that the nodes have rejected", ({ expect }) =>
    tell(async (fixture) => {
      const { world, take, granted, foreign } = fixture;
      foreign("set");
      const earlier = granted(take("bob", waiting));
      await world.sleep(500);
      foreign("delete");
      expect(await firstAfterRestart(fixture, earlier)).toBe("earlier");
    }));

  it("lets a newcomer overtake a request that found the lock free", ({ expect }) =>
    tell(async (fixture) => {
      const { world, take, granted } = fixture;
      hangOnce(fixture);
      const earlier = granted(take("bob", waiting));
      await world.sleep(100);
      expect(await firstAfterRestart(fixture, earlier)).toBe("newcomer");
    }));
});

it.for(["READONLY", "MISCONF"])("passes on the nodes' %s to a caller", async (code, { expect }) => {
  const { world, space, take, granted } = newSpace(memorySql);
  const rejected = { kind: "too_few_nodes", rejection: code };
  const scenario = async () => {
    space.refusal = code;
    expect(await take("ann")).toMatchObject(rejected);
    space.refusal = null;
    await world.sleep(5_000);
    await granted(take("ann"));
    space.refusal = code;
    expect(await take("bob", { lock: "b", waitMs: 2_000 })).toMatchObject(rejected);
  };
  await world.run(scenario());
});
