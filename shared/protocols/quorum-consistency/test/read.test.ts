import { describe, it } from "vitest";
import { RELIABLE_NETWORK } from "../../../testing/simulation/network.ts";
import { Simulation } from "../../../testing/simulation/simulation.ts";
import { read } from "../read.ts";
import { write } from "../write.ts";
import { Cluster } from "./cluster.ts";

const DEADLINE_MS = 2_000;
const LONG_MS = 11_000;

function newCluster() {
  const world = new Simulation(1, setImmediate);
  const cluster = new Cluster(world);
  cluster.network.conditions = RELIABLE_NETWORK;
  const [writer, reader] = [cluster.process("writer"), cluster.process("reader")];
  /** Stores no hint for a voter that misses the write. */
  const put = async (id: string) => {
    const content = { valueBase64: id, contentType: "" };
    const op = { id, body: "", nonce: "" };
    const quorum = cluster.quorum(writer, DEADLINE_MS);
    const { missed } = await write(quorum, "k", { content, op, condition: { kind: "none" } });
    await missed;
  };
  const get = () => read(cluster.quorum(reader, DEADLINE_MS), "k");
  return { world, cluster, put, get };
}

describe("a voter that has missed a record", () => {
  it("is found by reads, unless the record may still be in flight", async ({ expect }) => {
    const { world, cluster, put, get } = newCluster();
    const differing = async () => {
      const found = new Set<string>();
      for (let times = 0; times < 20; times += 1) {
        for (const { id } of (await get()).differing) found.add(id);
      }
      return [...found];
    };
    const run = async () => {
      await put("1");
      cluster.network.cut("writer", "c");
      await put("2");
      cluster.network.heal("writer", "c");
      const soon = await differing();
      await world.sleep(LONG_MS);
      return [soon, await differing()];
    };
    expect(await world.run(run())).toEqual([[], ["c"]]);
  });
});

describe("a voter that responds after an outage", () => {
  it("is reported once, by the next call that it responds to", async ({ expect }) => {
    const { world, cluster, put } = newCluster();
    const back: string[] = [];
    cluster.onBack = (_, node) => back.push(node);
    const run = async () => {
      cluster.network.cut("writer", "c");
      await put("1");
      await world.sleep(LONG_MS);
      await put("2");
      cluster.network.heal("writer", "c");
      expect(back).toEqual([]);
      await put("3");
      await put("4");
    };
    await world.run(run());
    expect(back).toEqual(["c"]);
  });
});
