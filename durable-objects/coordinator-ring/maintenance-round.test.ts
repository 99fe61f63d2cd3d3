import { describe, it } from "vitest";
import { subrequestLimitError } from "../../shared/kernel/errors.ts";
import { withPromises } from "../../shared/protocols/coordinator-ring/configuration.ts";
import { modelPort } from "../../shared/protocols/coordinator-ring/test/model-port.ts";
import { NodeModel } from "../../shared/protocols/coordinator-ring/test/node-model.ts";
import { newRow } from "./bootstrap.ts";
import { inspectNode, runRound } from "./maintenance-round.ts";
import { nextStep } from "./partition-plan.ts";
import type { Ledger, PartitionRow, RoundDeps } from "./round-context.ts";
import { memoryLedger } from "./test/memory-rows.ts";

const NODES = ["a", "b", "c"];
const PARTITIONS = 4;
const KEYS = 250;
const PROBES_PER_ROUND = 4;

const clock = () => 1_000_000;

/**
 * Four partitions on a, b and c. Node d held them earlier, still stores their records, and is about to get them back.
 */
class RingLeftByD {
  readonly rows: PartitionRow[];
  isDAlive = true;
  isDFull = false;
  wanted: readonly string[] = ["a", "b", "d"];
  /** Whether the last round requested another round immediately. */
  isBusy = true;
  readonly #models = new Map([...NODES, "d"].map((node) => [node, new NodeModel(clock)]));
  readonly #ledger: Ledger;

  constructor() {
    const current = { epoch: 1, leader: "a", holders: NODES, members: NODES };
    this.rows = Array.from({ length: PARTITIONS }, (_, partition) => {
      for (const model of this.#models.values()) {
        model.partitions.set(partition, { promised: 1, text: "", counter: 0, complete: 1 });
      }
      this.store("d", partition, KEYS);
      return { ...newRow(partition, current), synced: NODES, syncedAtMs: 1, leftovers: ["d"] };
    });
    this.#ledger = memoryLedger(this.rows);
  }

  store(node: string, partition: number, keys: number): void {
    const records = Array.from({ length: keys }, (_, at) => ({
      key: { tenant: "t", key: `${partition}-${at}` },
      record: { ballot: { epoch: 1, counter: at + 1 }, value: null, ops: "", atMs: clock() },
    }));
    this.#models.get(node)?.accept({ partition, epoch: 1, expiresAtMs: clock(), records });
  }

  /** Records on d. */
  left(): number {
    return [...(this.#models.get("d")?.records.values() ?? [])].reduce(
      (sum, { size }) => sum + size,
      0,
    );
  }

  promised(): readonly (number | undefined)[] {
    return this.rows.map(
      ({ partition }) => this.#models.get("a")?.partitions.get(partition)?.promised,
    );
  }

  /** Runs a round, by default a short one. Returns how many calls to nodes it made. */
  async round({ probes = PROBES_PER_ROUND, subrequestsMax = Infinity } = {}): Promise<number> {
    let questions = 0;
    const deps: RoundDeps = {
      nodes: modelPort(async (node, happen) => {
        if (questions >= subrequestsMax) throw subrequestLimitError("redis");
        questions += 1;
        return happen(this.#models.get(node) as NodeModel);
      }),
      ledger: this.#ledger,
      clock,
      newId: () => "id",
      collectAfterMs: 21_000,
      pageKeys: 200,
      deletedReportMs: 300_000,
      sweeps: new Map(),
      syncedOf: (row) => row.synced,
      isAlive: (node) => node !== "d" || this.isDAlive,
      canDelete: (node) => node !== "d" || this.isDAlive || this.isDFull,
      hasTime: () => probes-- > 0,
      targetFor: () => ({ leader: "a", members: this.wanted }),
    };
    this.isBusy = await runRound(deps);
    return questions;
  }
}

describe("a node that is down because it is full", () => {
  it("is cleared of the partitions that have moved away", async ({ expect }) => {
    const ring = new RingLeftByD();
    ring.isDAlive = false;
    ring.isDFull = true;
    ring.wanted = NODES;
    for (let round = 0; round < 50 && ring.isBusy; round += 1) await ring.round();
    expect(ring.left()).toBe(0);
  });
});

describe("a node that rejoins a partition", () => {
  it("is cleared step by step while the other nodes keep working", async ({ expect }) => {
    const ring = new RingLeftByD();
    while (ring.left() > 0) {
      expect(ring.promised()).toEqual([1, 1, 1, 1]);
      const before = ring.left();
      expect(await ring.round()).toBeLessThanOrEqual(PROBES_PER_ROUND);
      expect(ring.left()).toBeLessThan(before);
    }
    for (let round = 0; round < 10; round += 1) await ring.round();
    expect(ring.rows.map(({ current }) => current.members)).toEqual(
      Array(PARTITIONS).fill(["a", "b", "d"]),
    );
  });

  it("is filled without a pause, although the subrequest limit ends each round", async ({
    expect,
  }) => {
    const ring = new RingLeftByD();
    for (const node of NODES) ring.store(node, 0, 600);
    const limits = { probes: Infinity, subrequestsMax: 50 };
    for (let round = 0; round < 50 && ring.isBusy; round += 1) await ring.round(limits);
    expect([ring.rows[0]?.current.holders, ring.left()]).toEqual([["a", "b", "d"], 600]);
  });

  it("stays out while it is down, without blocking an election", async ({ expect }) => {
    const ring = new RingLeftByD();
    ring.isDAlive = false;
    ring.rows[2] = { ...(ring.rows[2] as PartitionRow), isFenced: true };
    await ring.round();
    expect(ring.rows.map(({ current }) => current.epoch)).toEqual([1, 1, 2, 1]);
    expect(ring.rows.map(({ current }) => current.members)).toEqual(Array(PARTITIONS).fill(NODES));
  });

  it("does not delay the repair of an unavailable partition", async ({ expect }) => {
    const ring = new RingLeftByD();
    ring.rows[2] = { ...(ring.rows[2] as PartitionRow), isFenced: true };
    const before = ring.left();
    await ring.round();
    expect(ring.rows.map(({ current }) => current.epoch)).toEqual([1, 1, 2, 1]);
    expect(ring.left()).toBe(before);
  });
});

describe("an inspection of a node", () => {
  it("ignores a reply that predates the node's reinstatement", async ({ expect }) => {
    const current = withPromises({ epoch: 1, leader: "a", holders: NODES, members: NODES }, NODES);
    const ledger = memoryLedger([{ ...newRow(0, current), emptied: ["c"] }]);
    const model = new NodeModel(clock);
    model.partitions.set(0, { promised: 1, text: "", counter: 0, complete: 1 });
    const reinstated = newRow(0, withPromises(current, ["c"], 2));
    const nodes = modelPort(async (_, happen) => {
      const reply = happen(model);
      ledger.save(reinstated);
      return reply;
    });
    await inspectNode({ ledger, nodes }, "c");
    expect(ledger.row(0)).toEqual(reinstated);
  });
});

describe("a node that has lost its data and is down", () => {
  it("has no vote in the next configuration", ({ expect }) => {
    const current = { epoch: 1, leader: "a", holders: NODES, members: NODES };
    const health = {
      isAlive: (node: string) => node !== "c",
      isEmptied: (node: string) => node === "c",
    };
    const target = { leader: "a", members: NODES };
    const step = nextStep({ ...newRow(0, current), isFenced: true }, target, health);
    expect(step).toMatchObject({ next: { holders: ["a", "b"], members: NODES } });
  });
});
