import { describe, it } from "vitest";
import { UpstreamError, type UpstreamFault } from "../../../kernel/errors.ts";
import { Simulation } from "../../../testing/simulation/simulation.ts";
import { newBallot } from "../ballot.ts";
import type { VoterReply } from "../query-voters.ts";
import { readMany } from "../read-many.ts";
import { toRoundFailure } from "../round-failure.ts";
import type { ReadResult, Voter } from "../voter.ts";
import { write } from "../write.ts";
import { Cluster } from "./cluster.ts";

const voter = {} as Voter;

function failed(fault: UpstreamFault): VoterReply<ReadResult> {
  const error = new UpstreamError({ dependency: "redis", fault, outcome: "not_applied" });
  return { voter, result: null, error };
}

const empty: VoterReply<ReadResult> = { voter, result: { kind: "empty" }, error: null };

describe("a round without a majority", () => {
  it("blames the deadline, not the nodes, when they may only be slow", ({ expect }) => {
    const reasonOf = (...replies: readonly VoterReply<ReadResult>[]) =>
      toRoundFailure(replies).reason;
    const [slow, down] = [failed("timeout"), failed("unreachable")];
    expect(reasonOf(slow, slow, slow)).toBe("deadline");
    expect(reasonOf(slow, down)).toBe("deadline");
    expect(reasonOf(down, slow, down)).toBe("too_few_nodes");
    expect(reasonOf(down, empty)).toBe("too_few_nodes");
    expect(reasonOf(failed("circuit_open"), down)).toBe("too_few_nodes");
  });

  it("blames the list of voters, not data loss, when a new voter is empty", ({ expect }) => {
    const foreign = { voter, result: { kind: "foreign" }, error: null } as const;
    expect(toRoundFailure([empty, foreign])).toMatchObject({
      reason: "other_members",
      isFinal: true,
    });
    expect(toRoundFailure([empty, empty]).reason).toBe("too_few_nodes");
    // An isolate that still calls a replaced database gets this during a deploy.
    expect(toRoundFailure([failed("unreachable"), foreign]).reason).toBe("too_few_nodes");
  });
});

describe("a call whose last round the deadline cuts short", () => {
  /** For `downMs` the voters are unreachable. Later calls to them hang until the deadline. */
  function reasons(downMs: number) {
    const world = new Simulation(1, setImmediate);
    const cluster = new Cluster(world);
    const quorum = () => {
      const { voters, ...rest } = cluster.quorum(cluster.process("p"), 1_000);
      const { deadline, sleep } = rest.attempts;
      const fail = async (): Promise<never> => {
        const isDown = deadline.remainingMs() > 1_000 - downMs;
        if (!isDown) await sleep(deadline.remainingMs());
        throw failed(isDown ? "unreachable" : "timeout").error;
      };
      return { ...rest, voters: voters.map((one) => ({ ...one, prepare: fail, readMany: fail })) };
    };
    const op = { id: "1", body: "", nonce: "" };
    const calls = [
      write(quorum(), "k", { content: null, op, condition: { kind: "none" } }),
      readMany(quorum(), { names: ["k"], valueBytes: 1_000 }),
    ];
    return world.run(Promise.all(calls.map((call) => call.catch(({ reason }) => reason))));
  }

  it("reports that nodes were unavailable, if the previous round found that", async ({
    expect,
  }) => {
    expect(await reasons(500)).toEqual(["too_few_nodes", "too_few_nodes"]);
    expect(await reasons(0)).toEqual(["deadline", "deadline"]);
  });
});

describe("a write that is preempted in every round", () => {
  it("fails as `contended`, and is not applied", async ({ expect }) => {
    const world = new Simulation(1, setImmediate);
    const cluster = new Cluster(world);
    const { voters, ...rest } = cluster.quorum(cluster.process("p"), 2_000);
    const outbid = voters.map((one) => ({
      ...one,
      prepare(...[name, request]: Parameters<Voter["prepare"]>) {
        const promised = newBallot(world.clock, world.random, request.ballot);
        cluster.nodes.get(one.id)?.registers.set(name, { promised, accepted: "", record: null });
        return one.prepare(name, request);
      },
    }));
    const content = { valueBase64: "1", contentType: "" };
    const op = { id: "1", body: "", nonce: "" };
    const writing = write({ ...rest, voters: outbid }, "k", {
      content,
      op,
      condition: { kind: "none" },
    });
    await expect(world.run(writing)).rejects.toMatchObject({
      reason: "contended",
      outcome: "not_applied",
    });
  });
});
