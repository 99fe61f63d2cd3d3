import { describe, it } from "vitest";
import { memorySql } from "../../local/testing/stores/memory-sql.ts";
import { stripeOf } from "../../shared/protocols/quorum-consistency/node-interface.ts";
import { handOff } from "../../shared/protocols/quorum-consistency/repair.ts";
import { Cluster, FIRST_EPOCH } from "../../shared/protocols/quorum-consistency/test/cluster.ts";
import { write } from "../../shared/protocols/quorum-consistency/write.ts";
import { Simulation } from "../../shared/testing/simulation/simulation.ts";
import { MaintenanceRows } from "./maintenance-rows.ts";
import { NodeMaintenance, RECHECK_MS } from "./node-maintenance.ts";

const START_MS = 1_000_000;
const HOUR_MS = 3_600_000;
const BLOCKED = { inMs: 500, isBlocked: true };

/** A keeper that runs only when its next round is due. */
function keeperOn(sql: ReturnType<typeof memorySql>) {
  const rows = new MaintenanceRows(sql);
  const quorum = () => {
    throw new Error("this test runs no round");
  };
  return { rows, keeper: new NodeMaintenance({ rows, quorum, newId: () => "id" }) };
}

function keeperQuorum(cluster: Cluster, process: ReturnType<Cluster["process"]>) {
  const { voters, ...rest } = cluster.quorum(process, 20_000);
  const unused = () => Promise.reject(new Error("this test deletes nothing"));
  const kept = voters.map((node) => {
    const probe = async () => ({ ...(await node.standing()), born: FIRST_EPOCH });
    return { ...node, probe, probeDelete: unused, resign: unused, discard: unused };
  });
  return { ...rest, voters: kept };
}

describe("the pause after a round", () => {
  it("grows while a node stays unavailable, even if the object restarts in between", ({
    expect,
  }) => {
    const sql = memorySql();
    const pauseAfter = (ms: number) => keeperOn(sql).keeper.pauseMs(BLOCKED, START_MS + ms);
    expect([0, 4_000, 40_000, HOUR_MS, 24 * HOUR_MS].map(pauseAfter)).toEqual([
      500,
      1_000,
      10_000,
      HOUR_MS / 4,
      HOUR_MS,
    ]);
  });

  it("never ends when nothing is left to do", ({ expect }) => {
    const { keeper, rows } = keeperOn(memorySql());
    keeper.pauseMs(BLOCKED, START_MS);
    expect(keeper.pauseMs({ inMs: null, isBlocked: false }, START_MS + 1)).toBeNull();
    expect(rows.metadata.blockedSinceMs).toBeNull();
  });
});

describe("an event reported to the keeper", () => {
  it("only replaces a lost alarm while the keeper is blocked, unless a node responds again", ({
    expect,
  }) => {
    const { keeper, rows } = keeperOn(memorySql());
    const delays = () =>
      (["missed", "empty", "back"] as const).map((event) => keeper.delayAfterMs(event));
    expect(delays()).toEqual([0, 0, 0]);
    keeper.pauseMs(BLOCKED, START_MS);
    expect(delays()).toEqual([3_600_000, 0, 3_600_000]);
    rows.update({ awaited: ["node-1"] });
    expect(delays()).toEqual([3_600_000, 0, 0]);
  });
});

describe("health checks during a loss", () => {
  it("share their probes and their round, however many there are", async ({ expect }) => {
    const world = new Simulation(1, setImmediate);
    const cluster = new Cluster(world);
    const process = cluster.process("keeper");
    const rows = new MaintenanceRows(memorySql());
    rows.update({ isFounded: true, lostNodes: 2 });
    const quorum = () => keeperQuorum(cluster, process);
    const keeper = new NodeMaintenance({ rows, quorum, newId: () => "id" });
    const checkOften = async () => {
      const before = cluster.requests;
      const checks = await world.run(Promise.all([keeper.checkLoss(), keeper.checkLoss()]));
      checks.push(await world.run(keeper.checkLoss()));
      expect(checks.map(({ lostNodes }) => lostNodes)).toEqual([0, 0, 0]);
      const rounds = checks.filter(({ isRoundDue }) => isRoundDue).length;
      return { requests: cluster.requests - before, rounds };
    };
    expect(await checkOften()).toEqual({ requests: 3, rounds: 1 });
    await world.run(world.sleep(RECHECK_MS));
    expect(await checkOften()).toEqual({ requests: 3, rounds: 1 });
  });
});

describe("tombstone collection", () => {
  it("is scheduled by the first deletion, and not postponed by further ones", ({ expect }) => {
    const { keeper, rows } = keeperOn(memorySql());
    rows.update({ collectAtMs: null });
    keeper.deleted(600, START_MS);
    for (const ms of [100, 600, 700]) keeper.deleted(600, START_MS + ms);
    expect(rows.metadata.collectAtMs).toBe(START_MS + 600);
  });

  it("is due immediately for an object whose stored state has no schedule yet", ({ expect }) => {
    const sql = memorySql();
    keeperOn(sql);
    const before = { isFounded: true, founding: null, repairFrom: null, recovery: null };
    const json = JSON.stringify({ ...before, collectedAtMs: START_MS, lostNodes: 0, awaited: [] });
    sql.exec("INSERT INTO facts VALUES (1, ?)", json);
    expect(keeperOn(sql).rows.metadata).toMatchObject({ isFounded: true, collectAtMs: 0 });
  });
});

describe("on the Free plan", () => {
  /** Node c has missed these records. `catchUp` runs rounds of at most 50 requests until none is due at once. */
  async function withMissed(names: readonly string[]) {
    const world = new Simulation(1, setImmediate);
    const cluster = new Cluster(world);
    const process = cluster.process("keeper");
    const quorum = () => keeperQuorum(cluster, process);
    cluster.network.stop("c");
    const options = {
      content: { valueBase64: "", contentType: "" },
      condition: { kind: "none" },
      op: { id: "w", body: "", nonce: "" },
    } as const;
    await world.run(Promise.all(names.map((name) => write(quorum(), name, options))));
    await world.run(world.sleep(100));
    cluster.network.start("c");
    const rows = new MaintenanceRows(memorySql());
    const keeper = new NodeMaintenance({ rows, quorum, newId: () => "id" });
    const catchUp = async () => {
      for (let rounds = 0; rounds < 300; rounds += 1) {
        cluster.requestsMax = cluster.requests + 50;
        const next = await world.run(keeper.round());
        await world.run(world.sleep(20));
        if (next.inMs !== 0) return next;
      }
      return "no progress";
    };
    return { world, cluster, quorum, keeper, catchUp };
  }

  const DONE = { inMs: null, isBlocked: false };

  it("hints are replayed without a pause, and none is lost", async ({ expect }) => {
    const names = Array.from({ length: 40 }, (_, at) => `key-${at}`);
    const { world, cluster, quorum, catchUp } = await withMissed(names);
    const { voters } = quorum();
    await world.run(Promise.all(names.map((name) => handOff(voters, name, voters.slice(2)))));
    expect(await catchUp()).toEqual(DONE);
    expect(cluster.nodes.get("c")?.registers.size).toBe(names.length);
  });

  it("records whose hints overflowed are found by a repair", async ({ expect }) => {
    const { world, cluster, quorum, catchUp } = await withMissed(["key", "other"]);
    for (const node of cluster.nodes.values()) node.hints.clear();
    await catchUp();
    const c = cluster.nodes.get("c");
    expect(c?.registers.size).toBe(0);
    // The empty name stands for the hints that did not fit.
    await world.run(
      Promise.all(
        quorum()
          .voters.slice(0, 1)
          .map((node) => node.hint("c", "")),
      ),
    );
    expect(await catchUp()).toEqual(DONE);
    expect(c?.registers.size).toBe(2);
  });

  it("a repair gets through a stripe that takes more requests to list than a round has", async ({
    expect,
  }) => {
    const { cluster, keeper, catchUp } = await withMissed(["key"]);
    const [a, , c] = cluster.nodes.values();
    const register = a?.registers.get("key");
    if (register === undefined) throw new Error("the write has failed");
    for (let at = 0, added = 0; added < 2_000; at += 1) {
      if (stripeOf(`${at}`) !== stripeOf("key")) continue;
      for (const node of cluster.nodes.values()) node.registers.set(`${at}`, register);
      added += 1;
    }
    const id = keeper.begin("repair", "");
    expect(await catchUp()).toEqual(DONE);
    expect(keeper.operation(id)?.detail).toBe("1 record was brought up to date.");
    expect(c?.registers.has("key")).toBe(true);
  });
});
