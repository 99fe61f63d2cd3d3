import { describe, it } from "vitest";
import { RELIABLE_NETWORK } from "../../../testing/simulation/network.ts";
import { Simulation } from "../../../testing/simulation/simulation.ts";
import { listNames } from "../list.ts";
import type { Node } from "../node-interface.ts";
import type { Quorum } from "../query-voters.ts";
import { read } from "../read.ts";
import { beginRecovery, continueRecovery, type MaintenanceQuorum } from "../recover-node.ts";
import { write } from "../write.ts";
import { Cluster } from "./cluster.ts";

/**
 * Node b misses a record, and then node a loses its data. The call queries b before b gets the record, and reaches a
 * after a has been readmitted but before it has the record.
 */
async function whileRecovering<Result>(call: (quorum: Quorum) => Promise<Result>): Promise<Result> {
  const world = new Simulation(1, setImmediate);
  const cluster = new Cluster(world);
  cluster.network.conditions = RELIABLE_NETWORK;
  const [writer, keeper, caller] = ["writer", "keeper", "caller"].map((name) =>
    cluster.quorum(cluster.process(name), 5_000),
  ) as [MaintenanceQuorum, MaintenanceQuorum, MaintenanceQuorum];
  const [lost] = keeper.voters as [Node];
  let isAdmitted = () => {};
  const admitted = new Promise<void>((resolve) => {
    isAdmitted = resolve;
  });
  const delayed: Quorum["voters"] = caller.voters.map((node) =>
    node.id === lost.id
      ? {
          ...node,
          read: (name) => admitted.then(() => node.read(name)),
          list: (request) => admitted.then(() => node.list(request)),
        }
      : node,
  );
  const story = async () => {
    cluster.network.stop("b");
    const content = { valueBase64: "1", contentType: "" };
    const op = { id: "op", body: "", nonce: "" };
    await write(writer, "k", { content, op, condition: { kind: "none" } });
    cluster.network.start("b");
    cluster.nodes.get(lost.id)?.lose();
    let step = await beginRecovery(keeper, lost, "nonce");
    cluster.network.cut("caller", "c");
    const calling = call({ ...caller, voters: delayed });
    await world.sleep(100);
    while (typeof step !== "string") step = await continueRecovery(keeper, step);
    isAdmitted();
    return await calling;
  };
  return await world.run(story());
}

describe("a record that one node received and the other lost during a call", () => {
  it("is read", async ({ expect }) => {
    const { record } = await whileRecovering((quorum) => read(quorum, "k"));
    expect(record.content?.valueBase64).toBe("1");
  });

  it("is listed", async ({ expect }) => {
    const all = { prefix: "", after: "", limit: 10 };
    expect((await whileRecovering((quorum) => listNames(quorum, all))).names).toEqual(["k"]);
  });
});
