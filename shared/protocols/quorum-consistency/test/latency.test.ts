import { describe, it } from "vitest";
import { RELIABLE_NETWORK } from "../../../testing/simulation/network.ts";
import { Simulation } from "../../../testing/simulation/simulation.ts";
import type { RecordWrite } from "../../records/write-types.ts";
import { read } from "../read.ts";
import { write } from "../write.ts";
import { Cluster, NODES } from "./cluster.ts";

const DEADLINE_MS = 2_000;

const request = (id: string): Omit<RecordWrite, "key"> => ({
  content: { valueBase64: id, contentType: "" },
  condition: { kind: "none" },
  op: { id, body: "", nonce: "" },
});

const quantile = (times: readonly number[], part: number) =>
  times.toSorted((a, b) => a - b)[Math.floor(times.length * part)] ?? 0;

/** How long the calls of four clients on fifty keys take, in simulated time. */
async function paceOf(seed: number, slowMs: number) {
  const world = new Simulation(seed, setImmediate);
  const cluster = new Cluster(world);
  cluster.network.conditions = { ...RELIABLE_NETWORK, travelMs: [1, 3] };
  cluster.network.slow("b", slowMs);
  const times: Record<"read" | "write", number[]> = { read: [], write: [] };
  const client = async (name: string) => {
    const process = cluster.process(name);
    for (let call = 0; call < 250; call += 1) {
      const quorum = cluster.quorum(process, DEADLINE_MS);
      const key = `key-${world.between(1, 50)}`;
      const startedMs = world.clock();
      const kind = world.chance(0.2) ? "write" : "read";
      if (kind === "write") await write(quorum, key, request(`${name}-${call}`));
      else await read(quorum, key);
      times[kind].push(world.clock() - startedMs);
    }
  };
  await world.run(Promise.all(["c0", "c1", "c2", "c3"].map(client)));
  return times;
}

describe("latency", () => {
  it("hardly changes when one node is 200 ms slow", async ({ expect }) => {
    for (let seed = 1; seed <= 5; seed += 1) {
      const [healthy, slow] = [await paceOf(seed, 0), await paceOf(seed, 200)];
      for (const kind of ["read", "write"] as const) {
        const ratioAt = (part: number) =>
          quantile(slow[kind], part) / quantile(healthy[kind], part);
        expect(ratioAt(0.5), `median ${kind}`).toBeLessThanOrEqual(1.2);
        expect(ratioAt(0.95), `p95 ${kind}`).toBeLessThanOrEqual(1.5);
      }
    }
  });

  it("returns to normal as soon as nodes respond after a second of silence", async ({ expect }) => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const world = new Simulation(seed, setImmediate);
      const cluster = new Cluster(world);
      cluster.network.conditions = { ...RELIABLE_NETWORK, travelMs: [1, 3] };
      for (const node of NODES) cluster.network.cut("client", node);
      const startedMs = world.clock();
      const recovered = world.sleep(1_000).then(() => {
        for (const node of NODES) cluster.network.heal("client", node);
      });
      const quorum = cluster.quorum(cluster.process("client"), DEADLINE_MS);
      await world.run(Promise.all([write(quorum, "key", request("w")), recovered]));
      // In the worst case a round began just before.
      expect(world.clock() - startedMs).toBeLessThan(1_000 + 300 + 200);
    }
  });

  it("lets each of 32 writers of one key finish before its deadline", async ({ expect }) => {
    const world = new Simulation(1, setImmediate);
    const cluster = new Cluster(world);
    const writers = Array.from({ length: 32 }, (_, at) => `w${at}`);
    const written = writers.map((name) =>
      write(cluster.quorum(cluster.process(name), DEADLINE_MS), "hot", request(name)),
    );
    const replies = (await world.run(Promise.all(written))).map(({ result }) => result);
    expect(replies.every(({ kind }) => kind === "written")).toBe(true);
  });
});
