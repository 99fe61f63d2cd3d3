import { describe, it } from "vitest";
import { RELIABLE_NETWORK } from "../../../testing/simulation/network.ts";
import { Simulation } from "../../../testing/simulation/simulation.ts";
import type { Precondition } from "../../records/write-types.ts";
import { write } from "../write.ts";
import { Cluster } from "./cluster.ts";

describe("a write that requires the key to exist", () => {
  const newCluster = () => {
    const world = new Simulation(1, setImmediate);
    const cluster = new Cluster(world);
    cluster.network.conditions = RELIABLE_NETWORK;
    const process = cluster.process("p");
    const put = async (id: string, condition: Precondition, body = "") => {
      const content = { valueBase64: id, contentType: "" };
      const op = { id, body, nonce: "" };
      return (await write(cluster.quorum(process, 2_000), "k", { content, op, condition })).result;
    };
    return { world, cluster, put };
  };

  it("leaves nothing behind when the key does not exist", async ({ expect }) => {
    const { world, cluster, put } = newCluster();
    const kinds = async () => [
      (await put("1", { kind: "exists" })).kind,
      (await put("2", { kind: "version", version: "v" })).kind,
    ];
    expect(await world.run(kinds())).toEqual(["refused", "refused"]);
    expect([...cluster.nodes.values()].map(({ registers }) => registers.size)).toEqual([0, 0, 0]);
  });

  it("finds a record that one node has missed", async ({ expect }) => {
    const { world, cluster, put } = newCluster();
    await world.run(put("1", { kind: "none" }));
    for (const missing of cluster.nodes.values()) {
      missing.registers.clear();
      expect(await world.run(put(missing.id, { kind: "exists" }))).toMatchObject({
        kind: "written",
      });
    }
  });

  it("finds a record that one node has missed while another node is down", async ({ expect }) => {
    const { world, cluster, put } = newCluster();
    await world.run(put("1", { kind: "none" }));
    cluster.nodes.get("a")?.registers.clear();
    cluster.network.stop("b");
    expect(await world.run(put("2", { kind: "exists" }))).toMatchObject({ kind: "written" });
  });

  it("is rejected again when it is retried, whatever was written in between", async ({
    expect,
  }) => {
    const { world, put } = newCluster();
    const named = () => world.run(put("1", { kind: "exists" }, "body"));
    const rejected = await named();
    expect(rejected).toMatchObject({ kind: "refused" });
    await world.run(put("2", { kind: "none" }));
    expect(await named()).toEqual(rejected);
  });
});
