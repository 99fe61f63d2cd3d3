import { describe, it } from "vitest";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { PARTITIONS } from "../../../shared/protocols/coordinator-ring/partition.ts";
import { modelPort } from "../../../shared/protocols/coordinator-ring/test/model-port.ts";
import { NodeModel } from "../../../shared/protocols/coordinator-ring/test/node-model.ts";
import { Coordinator } from "../coordinator.ts";
import { RingRows } from "../ring-rows.ts";

const NODES = ["a", "b", "c"];

class Died extends Error {}

/** A ring in memory. Its coordinator stops after a given number of calls to nodes. */
function ringInMemory() {
  let nowMs = 1_000_000;
  let ids = 0;
  const clock = () => nowMs;
  const models = new Map(NODES.map((node) => [node, new NodeModel(clock)]));
  const sql = memorySql();
  const live = (questions: number, travel?: (node: string) => Promise<void>) => {
    let left = questions;
    const nodes = modelPort(async (node, happen) => {
      left -= 1;
      if (left < 0) throw new Died();
      await travel?.(node);
      return happen(models.get(node) as NodeModel);
    });
    const configured = NODES.map((id) => ({ id, role: "voter" as const, url: id }));
    const rows = new RingRows(sql);
    const newId = () => `id-${++ids}`;
    return { rows, coordinator: new Coordinator({ rows, nodes, configured, clock, newId }) };
  };
  const settle = async () => {
    const { rows, coordinator } = live(Number.POSITIVE_INFINITY);
    for (let round = 0; round < 100; round += 1) {
      nowMs += 1_000;
      const delayMs = await coordinator.round();
      if (rows.metadata.phase === "ready" && delayMs !== 0) break;
    }
    return rows;
  };
  return { models, live, settle };
}

describe("deleting all keys of a ring", () => {
  it("deletes all keys or none, wherever the coordinator stops", async ({ expect }) => {
    const { models, live, settle } = ringInMemory();
    await settle();
    // Four calls each: probe, read the state, get the promises, read the state again. Then the nodes are emptied.
    const emptied = 12 + 3 * PARTITIONS;
    const phases = new Set<string>();
    for (const questions of [0, 7, 9, 300, emptied, emptied + 5]) {
      for (const { records } of models.values()) {
        const record = { ballot: { epoch: 1, counter: 1 }, value: null, ops: "", atMs: 0 };
        for (let at = 0; at < PARTITIONS; at += 1) records.set(at, new Map([["t k", record]]));
      }
      const { rows, coordinator } = live(questions);
      const dies = async () => {
        await coordinator.bootstrap();
        for (;;) await coordinator.round();
      };
      await expect(dies()).rejects.toThrow(Died);
      phases.add(rows.metadata.phase);
      const hasEnded = rows.metadata.phase !== "ready";
      const after = await settle();
      if (!hasEnded) {
        expect([...models.values()].map(({ records }) => records.get(0)?.size)).toEqual([1, 1, 1]);
        continue;
      }
      expect(after.operations.last()).toMatchObject({ kind: "bootstrap", state: "done" });
      for (const { records } of models.values()) {
        expect([...records.values()].flatMap((found) => [...found.keys()])).toEqual([]);
      }
    }
    expect([...phases].sort()).toEqual(["clearing", "founding", "new", "ready"]);
  });

  it("never leaves the old ring working, whatever round runs at the same time", async ({
    expect,
  }) => {
    const random = seededRandom(33);
    const travel = async () => {
      for (let left = 4 * random(); left > 1; left -= 1) await new Promise(setImmediate);
    };
    const { live } = ringInMemory();
    const { rows, coordinator } = live(Number.POSITIVE_INFINITY, travel);
    for (let turn = 0; turn < 10; turn += 1) {
      coordinator.reported(0, "a", "silent");
      const round = coordinator.round();
      for (let left = 10 * random(); left > 1; left -= 1) await travel();
      expect(await coordinator.bootstrap(), `turn ${turn}`).toMatchObject({ kind: "begun" });
      await round;
      expect(rows.metadata.phase, `turn ${turn}`).not.toBe("ready");
      for (let left = 5 * random(); left > 1; left -= 1) await coordinator.round();
    }
  });

  it("is cancelled if the stored rows say that it is waiting for a node", async ({ expect }) => {
    const { settle } = ringInMemory();
    const before = await settle();
    const waiting = {
      id: "waiting",
      kind: "bootstrap",
      node: null,
      moved: 0,
      total: PARTITIONS,
    } as const;
    before.operations.save({ ...waiting, state: "running", detail: "" });
    before.setMetadata({ isUnwanted: true });
    const after = await settle();
    expect(after.operations.last()).toMatchObject({ id: "waiting", state: "failed" });
    expect(after.metadata).toMatchObject({ epoch: before.metadata.epoch, isUnwanted: false });
  });

  it("leaves the ring working when a node fails before it has promised", async ({ expect }) => {
    const { models, live, settle } = ringInMemory();
    await settle();
    // The node responds twice, and then never again.
    let answers = 2;
    const travel = async (node: string) => {
      if (node !== "c") return;
      answers -= 1;
      const lost = { dependency: "redis", fault: "timeout", outcome: "unknown" } as const;
      if (answers < 0) throw new UpstreamError(lost);
    };
    const { rows, coordinator } = live(Number.POSITIVE_INFINITY, travel);
    expect(await coordinator.bootstrap()).toMatchObject({ code: "would_lose_quorum" });
    for (let round = 0; round < 5; round += 1) await coordinator.round();
    expect(rows.metadata.phase).toBe("ready");
    const promised = models.get("a")?.partitions;
    for (const { partition, current } of rows.partitions) {
      expect(current.epoch).toBe(promised?.get(partition)?.promised);
    }
  });
});
