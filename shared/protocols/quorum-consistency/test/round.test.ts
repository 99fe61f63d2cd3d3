import { describe, it } from "vitest";
import { RELIABLE_NETWORK } from "../../../testing/simulation/network.ts";
import { Simulation } from "../../../testing/simulation/simulation.ts";
import { prepare } from "../round.ts";
import { Cluster } from "./cluster.ts";

describe("a round", () => {
  it("does not combine promises of different epochs, as one of them may have been lost", async ({
    expect,
  }) => {
    const world = new Simulation(1, setImmediate);
    const cluster = new Cluster(world);
    cluster.network.conditions = RELIABLE_NETWORK;
    cluster.network.stop("c");
    cluster.nodes.get("b")?.begin("a b c", "1");
    const quorum = cluster.quorum(cluster.process("p"), 5_000);
    const send = (ballot: string, epoch: string) =>
      prepare(quorum, "k", { epoch, ballot, withContent: false, needsRecord: false });
    expect(await world.run(send("1", ""))).toMatchObject({ kind: "round-failed", epoch: "1" });
    expect(await world.run(send("2", "1"))).toMatchObject({ kind: "promised", epoch: "1" });
  });
});
