import { runInDurableObject } from "cloudflare:test";
import { exports } from "cloudflare:workers";
import { describe, inject, it, onTestFinished, vi } from "vitest";
import { workerSpace } from "./worker-space.ts";

const newSpace = () => workerSpace(inject("apiKey"));

it("spaces are listed by prefix after their first acquire", async ({ expect }) => {
  const prefix = `s-${crypto.randomUUID()}`;
  const named = (end: string) => workerSpace(inject("apiKey"), prefix + end);
  const list = async (query: string) => {
    const headers = { Authorization: `Bearer ${inject("apiKey")}` };
    const url = `http://x/distributed-lock/spaces?prefix=${prefix}${query}`;
    return (await exports.default.fetch(url, { headers })).json();
  };
  await named("-only-read").call("GET", "/locks/a");
  await named("-b").acquire("ann");
  await named("-a").call("POST", "/acquire", { locks: ["a", "b"], owner: "ann", ttlMs: 5_000 });
  const [a, b] = [{ space: `${prefix}-a` }, { space: `${prefix}-b` }];
  await expect.poll(() => list(""), { timeout: 20_000 }).toEqual({ spaces: [a, b], cursor: null });
  expect(await list("&limit=1")).toEqual({ spaces: [a], cursor: a.space });
  expect(await list(`&limit=1&cursor=${a.space}`)).toEqual({ spaces: [b], cursor: null });
  expect(await list(`-b&cursor=${prefix}`)).toEqual({ spaces: [b], cursor: null });
  expect(await list("-b")).toEqual({ spaces: [b], cursor: null });
});

describe("a lock", () => {
  it("has one holder, who can extend and release it", async ({ expect }) => {
    const { call, acquire, release } = newSpace();
    const ann = await acquire("ann");
    expect(ann.status).toBe(200);
    expect(ann.body).toMatchObject({ replayed: false, redisKey: expect.any(String) });
    expect(ann.body.expiresInMs).toBeLessThanOrEqual(59_398);
    const bob = await acquire("bob");
    expect([bob.status, bob.body.code, bob.body.holder, bob.body.position]).toEqual([
      423,
      "held",
      "ann",
      1,
    ]);
    expect(bob.body.outcome).toBe("not_applied");
    expect(Number(bob.headers.get("Retry-After"))).toBeGreaterThanOrEqual(1);
    const { lease } = ann.body;
    const beat = await call("POST", "/locks/a/heartbeat", { lease, ttlMs: 200_000 });
    expect(beat.body.expiresInMs).toBeGreaterThan(150_000);
    expect((await call("GET", "/locks/a")).body).toMatchObject({ state: "held", holder: "ann" });
    expect((await release(lease)).body).toEqual({ released: true });
    expect((await release(lease)).body.code).toBe("not_held");
    expect((await call("POST", "/locks/a/heartbeat", { lease })).body.code).toBe("not_held");
    const again = await acquire("bob");
    expect(again.body.fence).toBeGreaterThan(ann.body.fence);
  });

  it("is granted to waiting owners in arrival order", async ({ expect }) => {
    const { acquire, release, waiting } = newSpace();
    const first = await acquire("w0", { waitMs: 20_000 });
    expect(first.status).toBe(200);
    const served: string[] = [];
    const waits = [];
    for (const owner of ["w1", "w2", "w3"]) {
      waits.push(
        acquire(owner, { waitMs: 20_000 }).then(async ({ body }) => {
          served.push(owner);
          await release(body.lease);
        }),
      );
      await waiting(waits.length);
    }
    await release(first.body.lease);
    await Promise.all(waits);
    expect(served).toEqual(["w1", "w2", "w3"]);
  });

  it("skips a waiting caller that has disconnected", async ({ expect }) => {
    const { call, acquire, release, waiting } = newSpace();
    const first = await acquire("ann", { waitMs: 20_000 });
    const gone = new AbortController();
    const bob = acquire("bob", { waitMs: 20_000 }, "a", gone.signal);
    await waiting(1);
    const cid = acquire("cid", { waitMs: 20_000 });
    await waiting(2);
    gone.abort();
    await expect(bob).rejects.toThrow();
    while ((await call("GET", "/locks/a")).body.waiters.length > 1);
    await release(first.body.lease);
    expect((await cid).status).toBe(200);
  });

  it("keeps the order of waiting owners when its object is restarted", async ({ expect }) => {
    const { acquire, release, waiting, stub } = newSpace();
    const first = await acquire("w0", { waitMs: 20_000 });
    expect(first.status).toBe(200);
    const bob = acquire("bob", { waitMs: 30_000 });
    await waiting(1);
    // The order is rebuilt from how long each has waited, so Bob's lead must exceed any delay of his retry.
    const { now } = Date;
    const later = vi.spyOn(Date, "now").mockImplementation(() => now() + 5_000);
    onTestFinished(() => later.mockRestore());
    const cid = acquire("cid", { waitMs: 20_000 });
    await waiting(2);
    await runInDurableObject(stub, (_, state) => state.abort("restart")).catch(() => {});
    // Both callers retry in any order. Whether an early release waits for them depends on timing, which the simulation
    // tests.
    await waiting(2);
    expect((await release(first.body.lease)).status).toBe(200);
    const granted = (await bob).body;
    expect(granted.fence).toBeGreaterThan(first.body.fence);
    await release(granted.lease);
    expect((await cid).body.fence).toBeGreaterThan(granted.fence);
  });

  it("returns the same lease to a retried request until the lease ends", async ({ expect }) => {
    const { acquire, release } = newSpace();
    const first = await acquire("ann", { requestId: "r1" });
    const again = await acquire("ann", { requestId: "r1" });
    expect(again.body).toMatchObject({ lease: first.body.lease, replayed: true });
    await release(first.body.lease);
    expect((await acquire("ann", { requestId: "r1" })).body.code).toBe("request_finished");
    await acquire("bob");
    expect((await acquire("ann", { requestId: "r1" })).body.code).toBe("request_finished");
  });

  it("can be held for an hour, unless maxHoldMs is set", async ({ expect }) => {
    const { body } = await newSpace().acquire("ann");
    expect(Math.round(body.holdDeadlineInMs / 600_000)).toBe(6);
  });

  it("cannot be held beyond its maxHoldMs", async ({ expect }) => {
    const { call, acquire } = newSpace();
    const { lease } = (await acquire("ann", { maxHoldMs: 1_000 })).body;
    const beat = () => call("POST", "/locks/a/heartbeat", { lease, ttlMs: 60_000 });
    let last = await beat();
    while (last.status !== 409) {
      await new Promise((resolve) => setTimeout(resolve, 100));
      last = await beat();
    }
    expect(last.body.code).toBe("hold_limit");
  });

  it("goes to the next owner when an operator ends its lease, and the log shows that", async ({
    expect,
  }) => {
    const { call, acquire } = newSpace();
    const { fence } = (await acquire("ann")).body;
    const bob = acquire("bob", { waitMs: 20_000 });
    expect((await call("DELETE", "/locks/a")).status).toBe(204);
    expect((await bob).status).toBe(200);
    expect((await call("DELETE", "/locks/free")).status).toBe(204);
    const { body } = await call("GET", "/forced");
    const entry = { seq: 1, at: expect.any(Number), byKey: expect.any(String) };
    expect(body).toEqual({ forced: [{ ...entry, lock: "a", holder: "ann", fence }], next: 1 });
    expect((await call("GET", "/forced?after=1")).body).toEqual({ forced: [], next: 1 });
  });

  it("reports its round trips to the nodes", async ({ expect }) => {
    const { call, acquire, release } = newSpace();
    const costOf = ({ headers }: { readonly headers: Headers }) => headers.get("Kv-Cost");
    // A new space first loads its highest fencing token.
    expect(costOf(await acquire("ann", {}, "b"))).toBe("trips=2, requests=2");
    const ann = await acquire("ann");
    expect(costOf(ann)).toBe("trips=1, requests=1");
    expect(costOf(await acquire("bob"))).toBe("trips=0, requests=0");
    const { lease } = ann.body;
    const beat = await call("POST", "/locks/a/heartbeat", { lease, ttlMs: 200_000 });
    expect(costOf(beat)).toBe("trips=1, requests=1");
    expect(costOf(await release(lease))).toBe("trips=0, requests=0");
    expect(costOf(await call("GET", "/locks/a"))).toBe("trips=1, requests=1");
  });
});

describe("the response to an owner that has waited", () => {
  it("has the status, headers and fields of every other grant", async ({ expect }) => {
    const { ask, acquire, release, waiting } = newSpace();
    const ann = await acquire("ann");
    const wait = ask("POST", "/locks/a/acquire", { owner: "bob", ttlMs: 5_000, waitMs: 20_000 });
    await waiting(1);
    await new Promise((resolve) => setTimeout(resolve, 150));
    await release(ann.body.lease);
    const bob = await wait;
    expect([bob.status, ...bob.headers.keys()]).toEqual([200, ...ann.headers.keys()]);
    expect(bob.headers.get("Content-Type")).toBe(ann.headers.get("Content-Type"));
    const text = await bob.text();
    expect(text).toMatch(/^ +\{"lease":/);
    expect(Object.keys(JSON.parse(text))).toEqual(Object.keys(ann.body));
  });
});

describe("the list of held locks", () => {
  it("shows holders and waiter counts, in pages and by prefix", async ({ expect }) => {
    const { call, acquire, release, waiting } = newSpace();
    const list = async (query: string) => (await call("GET", `/locks${query}`)).body;
    expect(await list("")).toEqual({ locks: [], cursor: null });
    const leases = [];
    for (const lock of ["job:1", "job:2", "job:3", "other"]) {
      leases.push((await acquire("ann", {}, lock)).body);
    }
    const bob = acquire("bob", { waitMs: 20_000 }, "job:3");
    await waiting(1, "job:3");
    await release(leases[1].lease, "job:2");
    const first = await list("?prefix=job:&limit=1");
    const held = { holder: "ann", expiresInMs: expect.any(Number) };
    expect(first).toEqual({
      locks: [{ ...held, lock: "job:1", fence: leases[0].fence, waiting: 0 }],
      cursor: "job:1",
    });
    expect(await list(`?prefix=job:&cursor=${first.cursor}`)).toEqual({
      locks: [{ ...held, lock: "job:3", fence: leases[2].fence, waiting: 1 }],
      cursor: null,
    });
    await release(leases[2].lease, "job:3");
    expect((await bob).status).toBe(200);
    const names = (await list("")).locks.map(({ lock }: { lock: string }) => lock);
    expect(names).toEqual(["job:1", "job:3", "other"]);
    const { headers } = await call("GET", "/locks");
    expect(headers.get("Kv-Cost")).toBe("trips=0, requests=0");
    expect((await call("GET", "/locks?prefix=a%2Fb")).body.code).toBe("bad_query");
    expect((await call("GET", "/locks?cursor=a%2Fb")).body.code).toBe("bad_query");
  });
});

describe("owners that wait for each other", () => {
  it("get a rejection for the request that would complete the deadlock", async ({ expect }) => {
    const { call, acquire, release, waiting } = newSpace();
    const own = { ann: "a", bob: "b", cid: "c" };
    const leases = [];
    for (const [owner, lock] of Object.entries(own)) {
      leases.push((await acquire(owner, {}, lock)).body.lease);
    }
    const ann = acquire("ann", { waitMs: 20_000 }, "b");
    await waiting(1, "b");
    const bob = acquire("bob", { waitMs: 20_000 }, "c");
    await waiting(1, "c");
    expect((await call("GET", "/graph")).body.edges).toEqual([
      { owner: "ann", waitsFor: "bob", lock: "b" },
      { owner: "bob", waitsFor: "cid", lock: "c" },
    ]);
    const cid = await acquire("cid", { waitMs: 20_000 }, "a");
    expect([cid.status, cid.body.code]).toEqual([409, "deadlock"]);
    expect(cid.body.cycle).toEqual([
      { owner: "cid", holds: "c", waitsFor: "a" },
      { owner: "ann", holds: "a", waitsFor: "b" },
      { owner: "bob", holds: "b", waitsFor: "c" },
    ]);
    await release(leases[2], "c");
    expect((await bob).status).toBe(200);
    await release(leases[1], "b");
    expect((await ann).status).toBe(200);
    const self = await acquire("ann", { waitMs: 1_000 }, "a");
    expect(self.body.cycle).toEqual([{ owner: "ann", holds: "a", waitsFor: "a" }]);
  });
});

describe("an owner", () => {
  it("may have an ID from another system", async ({ expect }) => {
    const { call, acquire, release, waiting } = newSpace();
    const [ann, bob] = ["auth0|62 c1", "ann+shop@example.com/é 'x'\"%2F"];
    const first = await acquire(ann);
    expect((await acquire(bob)).body).toMatchObject({ code: "held", holder: ann });
    const second = await acquire(bob, {}, "b");
    const wait = acquire(bob, { waitMs: 20_000, requestId: "r" });
    await waiting(1);
    expect((await call("GET", "/graph")).body.edges).toEqual([
      { owner: bob, waitsFor: ann, lock: "a" },
    ]);
    const { body } = await acquire(ann, { waitMs: 20_000 }, "b");
    expect(body).toMatchObject({
      code: "deadlock",
      cycle: [
        { owner: ann, holds: "a", waitsFor: "b" },
        { owner: bob, holds: "b", waitsFor: "a" },
      ],
    });
    await release(first.body.lease);
    const { lease } = (await wait).body;
    expect((await acquire(bob, { requestId: "r" })).body).toMatchObject({ lease, replayed: true });
    expect((await call("DELETE", "/locks/b")).status).toBe(204);
    const [forced] = (await call("GET", "/forced")).body.forced;
    expect(forced).toMatchObject({ holder: bob, fence: second.body.fence });
    expect((await acquire("a\nb")).body.code).toBe("bad_name");
  });
});

describe("a resource", () => {
  it("rejects a fencing token after a higher one", async ({ expect }) => {
    const { call } = newSpace();
    const check = (fence: number) => call("POST", "/fences/disk/check", { fence });
    expect((await check(5)).body).toEqual({ accepted: true, highest: 5 });
    expect((await check(5)).status).toBe(200);
    const stale = await check(4);
    expect([stale.status, stale.body.code, stale.body.highest]).toEqual([409, "stale_fence", 5]);
  });
});
