import { describe, it, vi } from "vitest";
import { failure } from "../../../kernel/test/manual-clock.ts";
import { RELIABLE_NETWORK } from "../../../testing/simulation/network.ts";
import { Simulation } from "../../../testing/simulation/simulation.ts";
import type { Precondition } from "../../records/write-types.ts";
import { read, readAny } from "../read.ts";
import { write } from "../write.ts";
import { Cluster, NODES } from "./cluster.ts";

/** The time that the library allows for the first attempt of a call. */
const DEADLINE_MS = 2_250;

function clusterAt(roundTripMs: number, seed = 1) {
  const world = new Simulation(seed, setImmediate);
  const cluster = new Cluster(world);
  cluster.timeoutMs = 1_200;
  cluster.network.conditions = {
    ...RELIABLE_NETWORK,
    travelMs: [roundTripMs / 2, roundTripMs * 0.55],
  };
  const fromColdIsolate = (name = "p") => cluster.quorum(cluster.process(name), DEADLINE_MS);
  const put = (id: string, condition: Precondition = { kind: "none" }, isBrief = true) => {
    const content = { valueBase64: id, contentType: "" };
    return write(fromColdIsolate(id), "k", {
      content,
      condition,
      isBrief,
      op: { id, body: id, nonce: "n" },
    });
  };
  return { world, cluster, fromColdIsolate, put };
}

describe("a read in a cold isolate", () => {
  it.for([150, 350, 800])("considers no voter late at %i ms", async (roundTripMs, { expect }) => {
    const { world, cluster, fromColdIsolate } = clusterAt(roundTripMs);
    const quorum = fromColdIsolate();
    await world.run(read(quorum, "k"));
    expect(cluster.requests).toBe(2);
    expect(NODES.filter((node) => quorum.peers.isLate(node))).toEqual([]);
  });

  it("gives up on a nearby voter that hangs within a few round trips", async ({ expect }) => {
    for (const hanging of NODES) {
      const { world, cluster, fromColdIsolate } = clusterAt(4);
      cluster.network.cut("p", hanging);
      const startedMs = world.clock();
      await world.run(read(fromColdIsolate(), "k"));
      expect(world.clock() - startedMs).toBeLessThan(25);
    }
  });
});

describe("ten isolates that replace the same version from 250 ms away", () => {
  it("have one winner, and all learn their outcome within one attempt", async ({ expect }) => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const { world, fromColdIsolate, put } = clusterAt(250, seed);
      const { result } = await world.run(put("first"));
      const version = result.kind === "written" ? result.version : "";
      const racing = Array.from({ length: 10 }, async (_, at) => {
        await world.sleep(world.between(0, 50));
        return (await put(`w${at}`, { kind: "version", version })).result.kind;
      });
      const kinds = await world.run(Promise.all(racing));
      expect(kinds.toSorted()).toEqual([...Array(9).fill("refused"), "written"]);
      const { record } = await world.run(read(fromColdIsolate(), "k"));
      expect(record.content?.valueBase64).toBe(`w${kinds.indexOf("written")}`);
    }
  });
});

describe("a preempted write with the caller's own idempotency key", () => {
  it("gets the same rejection when it is retried", async ({ expect }) => {
    const { world, put } = clusterAt(20);
    const { result } = await world.run(put("first"));
    const version = result.kind === "written" ? result.version : "";
    const race = async () => {
      const writes = ["x", "y"].map((id) => put(id, { kind: "version", version }, false));
      return (await world.run(Promise.all(writes))).map((agreed) => agreed.result);
    };
    const replies = await race();
    await world.run(put("later"));
    expect(await race()).toEqual(replies);
  });
});

it("a read from any one node is retried until a node is back", async ({ expect }) => {
  const { world, cluster, fromColdIsolate, put } = clusterAt(10);
  await world.run(put("w"));
  for (const node of NODES) {
    cluster.network.stop(node);
    world.after(800, () => cluster.network.start(node));
  }
  const { record } = await world.run(readAny(fromColdIsolate(), "k"));
  expect(record.content).toMatchObject({ valueBase64: "w" });
});

it("a read from any one node retries the only node that is not known to be down", async ({
  expect,
}) => {
  const { world, fromColdIsolate, put } = clusterAt(10);
  await world.run(put("w"));
  const quorum = fromColdIsolate();
  for (const [index, voter] of quorum.voters.entries()) {
    const reads = vi.spyOn(voter, "read");
    if (index === 0) reads.mockRejectedValueOnce(failure("unreachable", "not_applied"));
    else reads.mockRejectedValue(failure("circuit_open", "not_applied"));
  }
  const { record } = await world.run(readAny(quorum, "k"));
  expect(record.content).toMatchObject({ valueBase64: "w" });
});

describe("at the subrequest limit", () => {
  const reason = "subrequest_limit";

  it("a read fails at once, and blames no voter", async ({ expect }) => {
    const { world, cluster, fromColdIsolate } = clusterAt(100);
    cluster.requestsMax = 0;
    const [quorum, startedMs] = [fromColdIsolate(), world.clock()];
    for (const reading of [read, readAny]) {
      await expect(world.run(reading(quorum, "k"))).rejects.toMatchObject({ reason });
    }
    expect(world.clock()).toBe(startedMs);
    expect(NODES.filter((node) => quorum.peers.isLate(node))).toEqual([]);
  });

  it.for([
    [0, "not_applied"],
    [2, "not_applied"],
    [3, "unknown"],
  ] as const)("a write with %i requests left is %s", async ([left, outcome], { expect }) => {
    const { world, cluster, put } = clusterAt(100);
    cluster.requestsMax = left;
    const startedMs = world.clock();
    await expect(world.run(put("w"))).rejects.toMatchObject({ reason, outcome });
    // An unknown outcome is reported only after the write has expired.
    expect(world.clock() - startedMs < 200).toBe(outcome === "not_applied");
  });
});
