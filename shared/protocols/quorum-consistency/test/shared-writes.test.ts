import { describe, it } from "vitest";
import { subrequestLimitError } from "../../../kernel/errors.ts";
import { failure } from "../../../kernel/test/manual-clock.ts";
import { RELIABLE_NETWORK } from "../../../testing/simulation/network.ts";
import { Simulation } from "../../../testing/simulation/simulation.ts";
import { read } from "../read.ts";
import { versionOf } from "../record.ts";
import { SharedWrites } from "../shared-writes.ts";
import type { Voter } from "../voter.ts";
import { type QuorumWrite, write } from "../write.ts";
import { Cluster } from "./cluster.ts";

interface SetOptions extends Partial<QuorumWrite> {
  readonly deadlineMs?: number;
  /** Changes how this request, and no other, reaches a voter. */
  readonly fault?: (voter: Voter) => Partial<Voter>;
}

/** One isolate, by default 100 ms from the nodes. A write is already in flight, so the next ones queue up behind it. */
function busyIsolate(travelMs: [number, number] = [50, 55]) {
  const world = new Simulation(1, setImmediate);
  const cluster = new Cluster(world);
  cluster.network.conditions = { ...RELIABLE_NETWORK, travelMs };
  const [process, writes] = [cluster.process("p"), new SharedWrites()];
  /** The writes that have sent a prepare themselves. */
  const leaders = new Set<string>();
  const set = (id: string, { deadlineMs = 2_250, fault, ...request }: SetOptions = {}) => {
    const quorum = cluster.quorum(process, deadlineMs);
    const voters = quorum.voters.map((voter): Voter => {
      const faulty = { ...voter, ...fault?.(voter) };
      const prepare: Voter["prepare"] = (...args) => {
        leaders.add(id);
        return faulty.prepare(...args);
      };
      return { ...faulty, prepare };
    });
    const content = { valueBase64: id, contentType: "" };
    const op = { id, body: "", nonce: "" };
    return writes
      .write({ ...quorum, voters }, "k", { content, op, condition: { kind: "none" }, ...request })
      .then(
        ({ result }) => result,
        (error) => error,
      );
  };
  // Nobody follows a leader with a later deadline.
  void set("first", { deadlineMs: 10_000 });
  const all = (...sets: ReturnType<typeof set>[]) => world.run(Promise.all(sets));
  const get = () => world.run(read(cluster.quorum(process, 2_250), "k"));
  return { world, cluster, set, all, get, leaders };
}

const WRITTEN = { kind: "written", isReplayed: false };
const keyed = (id: string, nonce = "1", body = "b") => ({ op: { id, body, nonce } });

describe("the sets of one key in an isolate", () => {
  it("all succeed at ten times the rate that taking turns allows", async ({ expect }) => {
    const { world, set, all, leaders } = busyIsolate();
    const sets = Array.from({ length: 250 }, (_, at) =>
      world.sleep(world.between(0, 5_000)).then(() => set(`w${at}`, keyed(`w${at}`))),
    );
    expect(await all(...sets)).toMatchObject(Array(250).fill(WRITTEN));
    expect(leaders.size).toBeLessThan(30);
  });

  it("all succeed when their timeout allows fewer than three round trips", async ({ expect }) => {
    const { world, cluster, set, all } = busyIsolate([380, 385]);
    cluster.timeoutMs = 2_000;
    const sets = Array.from({ length: 100 }, (_, at) =>
      world.sleep(world.between(2_000, 10_000)).then(() => set(`w${at}`)),
    );
    expect(await all(...sets)).toMatchObject(Array(100).fill(WRITTEN));
  });

  it("wait for a leader whose round trips are suddenly much slower", async ({ expect }) => {
    const { cluster, set, all, leaders } = busyIsolate([5, 6]);
    await all(set("fast"));
    cluster.timeoutMs = 2_000;
    cluster.network.conditions = { ...RELIABLE_NETWORK, travelMs: [450, 455] };
    expect(await all(set("a"), set("b"))).toMatchObject([WRITTEN, WRITTEN]);
    expect([...leaders]).toEqual(["first", "fast", "a"]);
  });

  it("do not risk overtaking a slow accept if they have time to wait", async ({ expect }) => {
    const { world, cluster, set, all } = busyIsolate([300, 305]);
    cluster.timeoutMs = 2_000;
    await world.run(world.sleep(2_000));
    const order: string[] = [];
    const fault = (voter: Voter): Partial<Voter> => ({
      prepare(...args) {
        order.push("next prepare");
        return voter.prepare(...args);
      },
    });
    const leading = set("a").then(() => order.push("leader ends"));
    await all(leading, set("b", { fault, deadlineMs: 9_000 }), set("short", { content: null }));
    expect(order.slice(0, 2)).toEqual(["leader ends", "next prepare"]);
  });

  it("share a round before their short timeouts if the leader hangs", async ({ expect }) => {
    const { set, all, leaders } = busyIsolate();
    await all(set("fast"));
    const short = { deadlineMs: 1_400 };
    void set("hanging", { fault: () => ({ prepare: () => new Promise(() => {}) }) });
    await all(set("a", short), set("b", short), set("c", short));
    expect([...leaders]).toEqual(["first", "fast", "hanging", "a"]);
  });

  it("get their own versions in order, and the last one sets the value and TTL", async ({
    expect,
  }) => {
    const { set, all, get, leaders } = busyIsolate();
    const results = await all(set("a"), set("b", { ttlMs: 1 }), set("c", { ttlMs: 60_000 }));
    expect([...leaders]).toEqual(["first", "a"]);
    const versions = results.map(({ version }) => version);
    expect([...new Set(versions)].sort()).toEqual(versions);
    const { record, expiresInMs } = await get();
    expect([record.content?.valueBase64, versionOf(record)]).toEqual(["c", versions[2]]);
    expect(expiresInMs).toBeGreaterThan(59_000);
  });

  it("keep their own idempotency keys and fencing tokens", async ({ expect }) => {
    const { set, all, get, leaders } = busyIsolate();
    const fenced = (number: number) =>
      ({ condition: { kind: "none", fence: { lock: "s/l", number } } }) as const;
    const [a, , ...others] = await all(
      set("a", keyed("a")),
      set("b", fenced(2)),
      set("c", fenced(1)),
      set("d", keyed("a", "2", "another body")),
      set("e", keyed("a", "3")),
    );
    expect([...leaders]).toEqual(["first", "a"]);
    const replay = { ...a, isReplayed: true };
    expect(others).toEqual([{ kind: "stale_fence", highest: 2 }, { kind: "mismatch" }, replay]);
    expect(await all(set("f", keyed("a", "4")))).toEqual([replay]);
    expect((await get()).record.content?.valueBase64).toBe("b");
  });

  it("join a round until its promises have arrived, unless they have a TTL", async ({ expect }) => {
    const { world, set, all, get, leaders } = busyIsolate();
    await world.run(world.sleep(500));
    await all(set("a", { ttlMs: 1_000 }), set("b"), set("expiring", { ttlMs: 60_000 }));
    expect([...leaders]).toEqual(["first", "a", "expiring"]);
    expect((await get()).expiresInMs).toBeGreaterThan(59_000);
  });

  it("do not overtake a delete", async ({ expect }) => {
    const { set, all } = busyIsolate();
    const results = await all(set("a"), set("b", { content: null }), set("c"), set("d"));
    expect(results.map(({ isCreated }) => isCreated)).toEqual([false, undefined, true, false]);
  });

  it("share a round only with a similar deadline that is no later", async ({ expect }) => {
    const { set, all, leaders } = busyIsolate();
    const [long, short] = [{ deadlineMs: 9_000 }, { deadlineMs: 2_000 }];
    await all(set("a"), set("long", long), set("short", short), set("b"), set("long too", long));
    expect([...leaders]).toEqual(["first", "a", "long", "short"]);
  });

  it("follow a leader without time for a retry only if they have its timeout", async ({
    expect,
  }) => {
    const { set, all, leaders } = busyIsolate();
    const short = { deadlineMs: 650 };
    await all(set("a", short), set("longer", { deadlineMs: 950 }), set("b", short));
    expect([...leaders]).toEqual(["first", "a", "longer"]);
  });

  it("keep large and small values apart", async ({ expect }) => {
    const { set, all, leaders } = busyIsolate();
    const large = { content: { valueBase64: "x".repeat(100_000), contentType: "" } };
    await all(set("a"), set("large", large), set("large too", large), set("b"));
    expect([...leaders]).toEqual(["first", "a", "large", "b"]);
  });

  it("are not failed by a leader whose deadline is too short", async ({ expect }) => {
    const { set, all } = busyIsolate();
    const results = await all(set("a", { deadlineMs: 500 }), set("b", { deadlineMs: 770 }));
    expect(results).toMatchObject([{ outcome: "unknown" }, WRITTEN]);
  });
});

describe("deletes and conditional writes", () => {
  const ifAbsent = { condition: { kind: "absent" } } as const;
  const REJECTED = { kind: "refused" };

  it("share a round, in which each sees the writes before it", async ({ expect }) => {
    const { set, all, get, leaders } = busyIsolate();
    const results = await all(
      set("a", ifAbsent),
      set("b", { content: null }),
      set("c", { ...ifAbsent, ttlMs: 0 }),
      set("d", ifAbsent),
      set("e", { ...ifAbsent, ...keyed("e") }),
    );
    const { version } = results[3];
    expect(results).toMatchObject([
      REJECTED,
      { kind: "deleted" },
      WRITTEN,
      WRITTEN,
      { ...REJECTED, version },
    ]);
    expect([...leaders]).toEqual(["first", "a"]);
    expect((await get()).record.history).toEqual(["", results[0].version, version]);
  });

  it("go before the sets of their round if they expect the current version", async ({ expect }) => {
    const { set, all, get } = busyIsolate();
    const [{ version }] = await all(set("old"));
    const update = { condition: { kind: "version", version } } as const;
    const results = await all(set("a"), set("b", update), set("c", update));
    expect(results).toMatchObject([WRITTEN, WRITTEN, REJECTED]);
    expect(results[1].version < results[0].version).toBe(true);
    expect(versionOf((await get()).record)).toBe(results[0].version);
  });

  it("store a rejection although the leader did not fetch the value", async ({ expect }) => {
    const { set, all, get, leaders } = busyIsolate();
    await all(set("a", ifAbsent), set("b", { ...ifAbsent, ...keyed("b") }));
    expect([...leaders]).toEqual(["first", "a"]);
    expect((await get()).record).toMatchObject({
      content: { valueBase64: "first" },
      ops: [{ id: "b", effect: "refused" }],
    });
  });

  it.for(["deleted", "expired", "created"] as const)(
    "see that the key was %s after their leader's prepare",
    async (event, { expect }) => {
      const { world, cluster, set, all } = busyIsolate([1, 2]);
      await all(set("old", event === "expired" ? { ttlMs: 100 } : {}));
      await world.run(world.sleep(20));
      if (event === "created") for (const node of cluster.nodes.values()) node.registers.clear();
      const condition = { kind: event === "created" ? "exists" : "absent" } as const;
      const fault = (voter: Voter): Partial<Voter> => ({
        prepare: (...args) => voter.prepare(...args).finally(() => world.sleep(300)),
      });
      const leading = set("a", { condition, fault, ...(event === "expired" && keyed("a")) });
      await world.run(world.sleep(150));
      const content = event === "created" ? { valueBase64: "other", contentType: "" } : null;
      const other = cluster.quorum(cluster.process("other"), 2_250);
      if (event !== "expired")
        await world.run(
          write(other, "k", { content, condition: { kind: "none" }, ...keyed("other") }),
        );
      expect(await all(leading, set("b", { condition }))).toContainEqual(
        expect.objectContaining(WRITTEN),
      );
    },
  );

  it("free space on full nodes, whatever waits behind them", async ({ expect }) => {
    const { set, all } = busyIsolate();
    const fault = (voter: Voter): Partial<Voter> => ({
      accept: (name, request) =>
        request.record.content === null
          ? voter.accept(name, request)
          : Promise.reject(failure("unreachable", "not_applied")),
    });
    const [deleted] = await all(set("a", { content: null, fault }), set("b", { fault }));
    expect(deleted).toMatchObject({ kind: "deleted" });
  });

  it("do not share the unknown outcome of a round that rejected them", async ({ expect }) => {
    const { set, all } = busyIsolate();
    const fault = () => ({ accept: () => Promise.reject(failure("timeout", "unknown")) });
    const results = await all(
      set("a", { ...ifAbsent, fault }),
      set("b"),
      set("c", { ...ifAbsent, deadlineMs: 4_000 }),
    );
    expect(results).toMatchObject([{ outcome: "not_applied" }, { outcome: "unknown" }, REJECTED]);
  });

  it("settle an earlier attempt on one node before rejecting a version that never existed", async ({
    expect,
  }) => {
    const { cluster, set, all, get } = busyIsolate();
    const fault = ({ id }: Voter) =>
      id === "a" ? {} : { accept: () => Promise.reject(subrequestLimitError("redis")) };
    expect(await all(set("a", { ...keyed("a"), fault }))).toMatchObject([{ outcome: "unknown" }]);
    cluster.network.stop("a");
    const condition = { kind: "version", version: "0" } as const;
    expect(await all(set("a", { ...keyed("a", "2.0"), condition, isBrief: true }))).toMatchObject([
      REJECTED,
    ]);
    cluster.network.start("a");
    cluster.network.stop("b");
    expect((await get()).record.content?.valueBase64).toBe("first");
  });
});

describe("the followers of a shared round", () => {
  const outOfSubrequests = () => Promise.reject(subrequestLimitError("redis"));

  it("start their own round if it was not applied", async ({ expect }) => {
    const { set, all, leaders } = busyIsolate();
    const fault = () => ({ accept: outOfSubrequests });
    const results = await all(set("a", { fault }), set("b"), set("c"));
    expect(results).toMatchObject([{ outcome: "not_applied" }, WRITTEN, WRITTEN]);
    expect(leaders.size).toBeGreaterThan(2);
  });

  it("report an unknown outcome, and are not proposed again", async ({ expect }) => {
    const { cluster, set, all, get, leaders } = busyIsolate();
    const fault = ({ id }: Voter) => (id === "a" ? {} : { accept: outOfSubrequests });
    // The last member is a replay, so the record's version is not the round's ballot.
    const followers = () => [
      set("b", { ...keyed("b"), deadlineMs: 4_000 }),
      set("c", { deadlineMs: 4_000 }),
      set("d", keyed("b", "2")),
    ];
    expect(await all(set("a", { fault }), ...followers())).toMatchObject([
      { reason: "subrequest_limit", outcome: "unknown" },
      ...Array(3).fill({ reason: "deadline", outcome: "unknown" }),
    ]);
    expect([...leaders]).toEqual(["first", "a"]);
    cluster.network.stop("b");
    expect((await get()).record.content?.valueBase64).toBe("c");
    expect(await all(set("b", keyed("b", "3")))).toMatchObject([{ isReplayed: true }]);
  });

  it("are applied once if the responses to the accept are lost", async ({ expect }) => {
    const { set, all, get } = busyIsolate();
    const fault = (voter: Voter): Partial<Voter> => ({
      accept: (...args) =>
        voter.accept(...args).then(() => Promise.reject(failure("timeout", "unknown"))),
    });
    const [a, b] = await all(set("a", { fault }), set("b"));
    expect([a, b]).toMatchObject([WRITTEN, WRITTEN]);
    expect((await get()).record.history).toEqual(["", expect.any(String), b.version]);
  });

  it("report an unknown outcome at their deadline if the leader has died", async ({ expect }) => {
    const { world, set, all } = busyIsolate();
    const startedMs = world.clock();
    void set("a", { fault: () => ({ accept: () => new Promise(() => {}) }) });
    expect(await all(set("b"))).toMatchObject([{ outcome: "unknown" }]);
    expect(world.clock() - startedMs).toBeCloseTo(2_250);
  });

  it("report that the nodes are down", async ({ expect }) => {
    const { cluster, set, all } = busyIsolate();
    for (const node of ["a", "b"]) cluster.network.stop(node);
    const down = { reason: "too_few_nodes", outcome: "not_applied" };
    expect(await all(set("a"), set("b"), set("c"))).toMatchObject([down, down, down]);
  });
});
