import { env } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { sleep } from "../../../shared/kernel/time.ts";
import { patterns } from "../../library/index.ts";
import { workerSpace } from "./worker-space.ts";

const newSpace = () => workerSpace(inject("apiKey"));

describe("accounts in a transfer", () => {
  it("are locked together, in whatever order they are listed", async ({ expect }) => {
    const { call, release } = newSpace();
    const balances = new Map([
      ["ann", 100],
      ["bob", 100],
      ["cid", 100],
    ]);
    const move = async (from: string, to: string, task: number) => {
      const options = { locks: [from, to], owner: `move-${task}`, ttlMs: 60_000, waitMs: 20_000 };
      const { status, body } = await call("POST", "/acquire", options);
      expect([status, body.redisKeys?.length]).toEqual([200, 2]);
      const [before = 0, other = 0] = [balances.get(from), balances.get(to)];
      // Without the locks, another transfer would read the same balances here.
      await call("GET", "/graph");
      balances.set(from, before - 1);
      balances.set(to, other + 1);
      expect((await release(body.lease, to)).body).toEqual({ released: true });
      return body.fence;
    };
    const pairs = [
      ["ann", "bob"],
      ["bob", "ann"],
      ["bob", "cid"],
      ["cid", "ann"],
    ] as const;
    const moves = Array.from({ length: 20 }, (_, at) => {
      const [from, to] = pairs[at % pairs.length] ?? pairs[0];
      return move(from, to, at);
    });
    expect(new Set(await Promise.all(moves)).size).toBe(20);
    expect([...balances.values()]).toEqual([105, 95, 100]);
  });
});

describe("a request for several locks", () => {
  it("reports which lock is held, and leaves the others free", async ({ expect }) => {
    const { call, acquire } = newSpace();
    await acquire("bob", {}, "b");
    const options = { locks: ["a", "b"], owner: "ann", ttlMs: 60_000 };
    const refused = await call("POST", "/acquire", options);
    expect([refused.status, refused.body]).toMatchObject([
      423,
      { code: "held", lock: "b", holder: "bob", position: 1, outcome: "not_applied" },
    ]);
    expect((await call("GET", "/locks/a")).body.state).toBe("free");
  });

  it("must list one to eight valid lock names", async ({ expect }) => {
    const { call } = newSpace();
    const tryAcquire = async (locks: unknown) => {
      const { status, body } = await call("POST", "/acquire", {
        locks,
        owner: "ann",
        ttlMs: 60_000,
      });
      return [status, body.code ?? "granted"];
    };
    const names = Array.from({ length: 9 }, (_, at) => `l${at}`);
    expect(await tryAcquire(names)).toEqual([400, "bad_body"]);
    expect(await tryAcquire([])).toEqual([400, "bad_body"]);
    expect(await tryAcquire("a")).toEqual([400, "bad_body"]);
    expect(await tryAcquire(["a", "b/c"])).toEqual([400, "bad_name"]);
    expect(await tryAcquire(names.slice(1))).toEqual([200, "granted"]);
    expect(await tryAcquire(["a", "a"])).toEqual([200, "granted"]);
  });

  it("gets a lease that an operator ends as a whole, and the log has each lock", async ({
    expect,
  }) => {
    const { call } = newSpace();
    const options = { locks: ["b", "a"], owner: "ann", ttlMs: 60_000, requestId: "r" };
    const { lease, fence } = (await call("POST", "/acquire", options)).body;
    expect((await call("POST", "/acquire", options)).body).toMatchObject({ lease, replayed: true });
    expect((await call("DELETE", "/locks/b")).status).toBe(204);
    expect((await call("POST", "/locks/a/heartbeat", { lease })).body.code).toBe("not_held");
    expect((await call("GET", "/locks")).body.locks).toEqual([]);
    expect((await call("GET", "/forced")).body.forced).toMatchObject([
      { lock: "a", holder: "ann", fence },
      { lock: "b", holder: "ann", fence },
    ]);
    expect((await call("POST", "/acquire", options)).body.code).toBe("request_finished");
  });
});

describe("a lock with several holders", () => {
  it("lets five exports run at once, and the sixth when one has ended", async ({ expect }) => {
    const { name: space, waiting } = newSpace();
    const kv = patterns(env, { tenant: "test" });
    let end = () => {};
    const mayEnd = new Promise<void>((resolve) => {
      end = resolve;
    });
    let [running, most] = [0, 0];
    const runExport = async () => {
      most = Math.max(most, ++running);
      await mayEnd;
      running -= 1;
    };
    const all = Array.from({ length: 8 }, () =>
      kv.lock("exports", runExport, { holders: 5, space }),
    );
    while (running < 5) await waiting(3, "exports").then(() => sleep(5));
    end();
    await Promise.all(all);
    expect(most).toBe(5);
  });

  it("is listed once per holder, and an operator ends all its leases", async ({ expect }) => {
    const { call, acquire } = newSpace();
    const owners = ["ann", "bob", "cid"];
    for (const owner of owners)
      await acquire(owner, { holders: 3, ttlMs: owner === "bob" ? 300_000 : 60_000 });
    expect((await call("GET", "/locks/a")).body).toMatchObject({ state: "held", holder: "bob" });
    const first = (await call("GET", "/locks?limit=2")).body;
    const rest = (await call("GET", `/locks?cursor=${first.cursor}`)).body;
    const all = owners.map((holder) => ({ lock: "a", holder }));
    expect([...first.locks, ...rest.locks]).toMatchObject(all);
    expect((await call("DELETE", "/locks/a")).status).toBe(204);
    expect((await call("GET", "/forced")).body.forced).toMatchObject(all);
    expect((await acquire("dan")).status).toBe(200);
  });

  it.for([{ holders: 0 }, { holders: 101 }, { holders: 2, locks: ["a", "b"] }])(
    "rejects %j",
    async (more, { expect }) => {
      const options = { locks: ["a"], owner: "ann", ttlMs: 60_000, ...more };
      const { status, body } = await newSpace().call("POST", "/acquire", options);
      expect([status, body.errors]).toMatchObject([400, [{ at: "body.holders" }]]);
    },
  );
});

describe("the durations of a lease", () => {
  it.for([
    ["ttlMs", 300_000],
    ["maxHoldMs", 86_400_000],
  ] as const)("%s ranges from 100 to %i", async ([field, max], { expect }) => {
    const { call } = newSpace();
    const results = [];
    for (const ms of [99, 100, max, max + 1]) {
      const options = { owner: "ann", ttlMs: 60_000, [field]: ms };
      const { status, body } = await call("POST", `/locks/l${ms}/acquire`, options);
      results.push(status === 400 ? body.errors : "accepted");
    }
    const rejected = [{ at: `body.${field}` }];
    expect(results).toMatchObject([rejected, "accepted", "accepted", rejected]);
  });
});
