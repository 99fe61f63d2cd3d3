import { describe, it } from "vitest";
import { RELIABLE_NETWORK } from "../../../testing/simulation/network.ts";
import { Simulation } from "../../../testing/simulation/simulation.ts";
import type { RecordWritten } from "../../records/write-types.ts";
import { write } from "../write.ts";
import { Cluster } from "./cluster.ts";
import { NodeIgnoringEpochs } from "./injected-bugs.ts";
import type { ModelNode } from "./model-node.ts";
import type { Process } from "./process.ts";
import { recover } from "./recovering.ts";

const DEADLINE_MS = 5_000;
const ASLEEP_MS = 1_500;

/**
 * Two callers create one key. The first gets promises from a and b, and is paused. Node a loses its promise, either in
 * a wipe, after which it is readmitted, or in a rollback, which nobody notices. The second caller writes to a and c. Then
 * the first one continues.
 */
async function twoCreations(
  fault: "wipe" | "rollback",
  makeNode?: (id: string) => ModelNode,
): Promise<readonly RecordWritten[]> {
  const world = new Simulation(1, setImmediate);
  const cluster = new Cluster(world, makeNode);
  cluster.network.conditions = { ...RELIABLE_NETWORK, travelMs: [1, 3] };
  const [first, second, keeper] = ["first", "second", "keeper"].map((name) =>
    cluster.process(name),
  ) as [Process, Process, Process];
  const create = async (process: Process) => {
    const content = { valueBase64: process.name, contentType: "" };
    const op = { id: process.name, body: "", nonce: "" };
    const condition = { kind: "absent" } as const;
    const quorum = cluster.quorum(process, DEADLINE_MS);
    return (await write(quorum, "key", { content, condition, op })).result;
  };
  // The first caller's ballot stays the highest, and only a and b have seen it.
  first.setClock(DEADLINE_MS);
  cluster.network.cut("first", "c");
  cluster.network.cut("second", "b");
  const promised = new Set<string>();
  const isAsleep = new Promise<void>((resolve) => {
    cluster.onPrepared = (process, node) => {
      if (process !== first || promised.add(node).size < 2) return;
      cluster.onPrepared = () => {};
      first.pause(ASLEEP_MS);
      resolve();
    };
  });
  const meanwhile = async () => {
    await isAsleep;
    if (fault === "rollback") {
      cluster.nodes.get("a")?.registers.clear();
      return await create(second);
    }
    cluster.nodes.get("a")?.lose();
    const quorum = cluster.quorum(keeper, DEADLINE_MS);
    for (const node of quorum.voters.slice(0, 1)) await recover(quorum, node, "nonce");
    return await create(second);
  };
  return await world.run(Promise.all([create(first), meanwhile()]));
}

describe("a promise that a node has lost", () => {
  it("no longer counts when the node has its vote back", async ({ expect }) => {
    const kinds = (await twoCreations("wipe")).map(({ kind }) => kind);
    expect(kinds).toEqual(["refused", "written"]);
  });

  it("would let two callers create the same key if accepts counted in every epoch", async ({
    expect,
  }) => {
    const kinds = (await twoCreations("wipe", (id) => new NodeIgnoringEpochs(id))).map(
      ({ kind }) => kind,
    );
    expect(kinds).toEqual(["written", "written"]);
  });

  it("lets two callers create the same key after a rollback, as docs/databases.md says", async ({
    expect,
  }) => {
    const kinds = (await twoCreations("rollback")).map(({ kind }) => kind);
    expect(kinds).toEqual(["written", "written"]);
  });
});
