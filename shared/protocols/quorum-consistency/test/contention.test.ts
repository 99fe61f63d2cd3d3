import { describe, it, vi } from "vitest";
import { Simulation } from "../../../testing/simulation/simulation.ts";
import { read } from "../read.ts";
import { versionOf } from "../record.ts";
import { type QuorumWrite, write } from "../write.ts";
import { Cluster } from "./cluster.ts";
import { ModelNode } from "./model-node.ts";
import type { Process } from "./process.ts";

function unequalIsolates() {
  const world = new Simulation(1, setImmediate);
  const cluster = new Cluster(world);
  cluster.network.conditions = { ...cluster.network.conditions, travelMs: [2, 3] };
  cluster.timeoutMs = 2_000;
  /** Starts an isolate that already knows its distance. */
  async function isolate(link: Partial<Pick<Process, "distanceMs" | "uploadMs">> = {}) {
    const process = Object.assign(cluster.process("p"), link);
    const quorum = () => cluster.quorum(process, 5_000);
    const get = () => read(quorum(), "k");
    const set = async (request: Partial<QuorumWrite> = {}) => {
      const op = { id: String(world.random()), body: "b", nonce: "" };
      const content = { valueBase64: op.id, contentType: "" };
      return (
        await write(quorum(), "k", {
          content,
          op,
          condition: { kind: "none" },
          isBrief: true,
          ...request,
        })
      ).result.kind;
    };
    const update = async () =>
      set({ condition: { kind: "version", version: versionOf((await get()).record) ?? "" } });
    await world.run(world.sleep(100).then(get));
    return { set, update, peers: process.peers };
  }
  const durationMs = async (call: () => Promise<unknown>) => {
    const startedMs = world.clock();
    await world.run(call());
    return world.clock() - startedMs;
  };
  return { world, cluster, isolate, durationMs };
}

describe("a lease", () => {
  it.for([100, 300, 500])(
    "lets a set from %i ms away finish beside a nearby writer",
    async (distanceMs, { expect }) => {
      const { world, cluster, isolate, durationMs } = unequalIsolates();
      const [near, far] = [await isolate(), await isolate({ distanceMs })];
      const nearSet = world.sleep(distanceMs * 0.6).then(() => near.set());
      expect(await durationMs(far.set)).toBeLessThan(2.5 * distanceMs);
      expect(await world.run(nearSet)).toBe("written");
      expect(cluster.requests).toBeLessThan(30);
    },
  );

  it("holds against a nearby writer that has the third node's promise", async ({ expect }) => {
    const { world, cluster, isolate, durationMs } = unequalIsolates();
    const [near, far] = [await isolate(), await isolate({ distanceMs: 300 })];
    const prepared = new Set<string>();
    cluster.onPrepared = (_process, node) => {
      if (prepared.add(node).size === 1) near.peers.failed(node, world.clock());
    };
    const nearSet = world.sleep(200).then(() => near.set());
    expect(await durationMs(far.set)).toBeLessThan(750);
    expect([await world.run(nearSet), prepared.size]).toEqual(["written", 3]);
  });

  it.for([300, 800])("grows to cover an upload of %i ms", async (uploadMs, { expect }) => {
    const { world, isolate, durationMs } = unequalIsolates();
    const [fast, slow] = [await isolate(), await isolate({ uploadMs })];
    const keepSetting = async () => {
      for (;;) await world.sleep(50).then(() => fast.set());
    };
    void keepSetting();
    // The first upload is preempted, and the second is not.
    const tookMs = await durationMs(slow.set);
    expect(tookMs).toBeGreaterThan(2 * uploadMs);
    expect(tookMs).toBeLessThan(3.5 * uploadMs);
  });

  it("is not renewed forever by a former lock holder's stale writes", async ({ expect }) => {
    const { world, isolate, durationMs } = unequalIsolates();
    const [holder, former] = [await isolate(), await isolate({ distanceMs: 150 })];
    const fenced = (number: number) =>
      ({ condition: { kind: "none", fence: { lock: "s/l", number } } }) as const;
    await world.run(holder.set(fenced(2)));
    const kinds = new Set<string>();
    const keepSetting = async () => {
      for (;;) kinds.add(await former.set(fenced(1)));
    };
    void keepSetting();
    await world.run(world.sleep(1_000));
    expect(await durationMs(() => holder.set(fenced(2)))).toBeLessThan(100);
    expect([...kinds]).toEqual(["stale_fence"]);
  });

  it("is released if many isolates replay one write", async ({ expect }) => {
    const { isolate, durationMs } = unequalIsolates();
    const isolates: Awaited<ReturnType<typeof isolate>>[] = [];
    while (isolates.length < 30) isolates.push(await isolate());
    const op = { id: "a", body: "b", nonce: "" };
    const replays = () => Promise.all(isolates.map(({ set }) => set({ op })));
    expect(await durationMs(replays)).toBeLessThan(2_000);
  });

  it("of a delete is released with a prepare that full nodes accept", async ({ expect }) => {
    const { world, isolate } = unequalIsolates();
    const isolates = [await isolate(), await isolate(), await isolate()] as const;
    await world.run(isolates[0].set());
    using prepare = vi.spyOn(ModelNode.prototype, "prepare");
    const op = { id: "a", body: "b", nonce: "" };
    await world.run(Promise.all(isolates.map(({ set }) => set({ op, content: null }))));
    await world.run(world.sleep(100));
    const releases = prepare.mock.calls.filter(([, , { leaseMs }]) => leaseMs === undefined);
    expect(new Set(releases.map(([, , { isDeletion }]) => isDeletion))).toEqual(new Set([true]));
  });

  it("that a nearby replay leaves behind is short", async ({ expect }) => {
    const { world, isolate, durationMs } = unequalIsolates();
    const [one, other] = [await isolate(), await isolate()];
    for (const nonce of ["1", "2"]) await world.run(one.set({ op: { id: "a", body: "b", nonce } }));
    expect(await durationMs(other.set)).toBeLessThan(100);
  });
});

describe("a write that expects the current version", () => {
  it("displaces a set, but only once", async ({ expect }) => {
    const { world, cluster, isolate } = unequalIsolates();
    const [near, far] = [await isolate(), await isolate({ distanceMs: 200 })];
    await world.run(near.set());
    const updateDuringRound = async () => {
      await new Promise<void>((resolve) => {
        cluster.onPrepared = ({ distanceMs }) => distanceMs > 0 && resolve();
      });
      return world.sleep(20).then(near.update);
    };
    const farSet = far.set();
    expect(await world.run(updateDuringRound())).toBe("written");
    expect(await world.run(updateDuringRound())).toBe("refused");
    expect(await world.run(farSet)).toBe("written");
  });

  it("yields to another such write", async ({ expect }) => {
    const { world, isolate } = unequalIsolates();
    const [near, far] = [await isolate(), await isolate({ distanceMs: 200 })];
    await world.run(near.set());
    const updates = [far.update(), world.sleep(350).then(near.update)];
    expect(await world.run(Promise.all(updates))).toEqual(["written", "refused"]);
  });
});
