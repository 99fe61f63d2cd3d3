/**
 * @module
 * Plays through the example under "How it works" in `../README.md`, with the same steps and values.
 */
import { it } from "vitest";
import type { Quorum } from "../../../shared/protocols/quorum-consistency/query-voters.ts";
import { Cluster } from "../../../shared/protocols/quorum-consistency/test/cluster.ts";
import type { Voter } from "../../../shared/protocols/quorum-consistency/voter.ts";
import { write } from "../../../shared/protocols/quorum-consistency/write.ts";
import { RELIABLE_NETWORK } from "../../../shared/testing/simulation/network.ts";
import { Simulation } from "../../../shared/testing/simulation/simulation.ts";

async function claim(quorum: Quorum, name: string) {
  const content = { valueBase64: btoa(name), contentType: "text/plain" };
  const op = { id: name, body: "", nonce: "" };
  return (await write(quorum, "task-12", { content, op, condition: { kind: "absent" } })).result;
}

it("assigns a task once, although two people have found it free", ({ expect }) => {
  const world = new Simulation(1, setImmediate);
  const cluster = new Cluster(world);
  const { network } = cluster;
  network.conditions = RELIABLE_NETWORK;
  const quorumOf = (name: string) => cluster.quorum(cluster.process(name), 5_000);
  let bobsClaim: ReturnType<typeof claim> | undefined;
  const repliesToAnn: Record<string, string> = {};
  const repliesOfBToBob: string[] = [];
  const withRecordedPrepare = (voter: Voter): Voter => ({
    ...voter,
    async prepare(...request) {
      const reply = await voter.prepare(...request);
      if (voter.id === "b") repliesOfBToBob.push(reply.kind);
      return reply;
    },
  });
  const withDelayedAccept = (voter: Voter): Voter => ({
    ...voter,
    async accept(...request) {
      // 2 and 3. B turns Bob away until Ann's lease ends. Then B and C promise Bob's higher ballot, and accept his write.
      const bob = quorumOf("bob");
      bobsClaim ??= claim({ ...bob, voters: bob.voters.map(withRecordedPrepare) }, "bob");
      await bobsClaim;
      network.heal("ann", "c");
      const reply = await voter.accept(...request);
      repliesToAnn[voter.id] ??= reply.kind;
      return reply;
    },
  });

  const scenario = async () => {
    // 1. A and B promise Ann's ballot.
    network.cut("ann", "c");
    network.cut("bob", "a");
    const ann = quorumOf("ann");
    const annsClaim = claim({ ...ann, voters: ann.voters.map(withDelayedAccept) }, "ann");

    // 4 and 5. Only A accepts Ann's write, and she learns that the task is taken.
    expect(await annsClaim).toMatchObject({ kind: "refused" });
    expect(await bobsClaim).toMatchObject({ kind: "written" });
    expect([...new Set(repliesOfBToBob)]).toEqual(["preempted", "promised"]);
    expect(repliesToAnn).toEqual({ a: "accepted", b: "preempted", c: "preempted" });
  };
  return world.run(scenario());
});
