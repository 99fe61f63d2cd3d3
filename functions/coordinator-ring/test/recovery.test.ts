import { describe, it } from "vitest";
import { RUNS } from "../../../local/testing/bug-detection-rate.ts";
import { memorySql } from "../../../local/testing/stores/memory-sql.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { compareBallots } from "../../../shared/protocols/coordinator-ring/ballot.ts";
import { indexMember } from "../../../shared/protocols/coordinator-ring/partition.ts";
import type { NodeModel } from "../../../shared/protocols/coordinator-ring/test/node-model.ts";
import { placeOf } from "./fixture.ts";
import { InMemoryRing, NODES } from "./in-memory-ring.ts";

const KEYS = Array.from({ length: 6 }, (_, at) => `key-${at}`);
const MINUTE_MS = 60_000;

/** A backup of everything that a node stores. */
function backupOf({ partitions, records, nodeIdentity }: NodeModel) {
  return structuredClone({ partitions, records, nodeIdentity });
}

type Backup = ReturnType<typeof backupOf>;

function restore(model: NodeModel, backup: Backup): void {
  model.empty();
  for (const [partition, known] of backup.partitions) model.partitions.set(partition, known);
  for (const [partition, records] of backup.records) model.records.set(partition, records);
  model.nodeIdentity = backup.nodeIdentity;
}

/** A ring in which two of three nodes lose their data, after each node has missed some writes. */
class BrokenRing extends InMemoryRing {
  readonly random: () => number;
  readonly survivor: NodeModel;
  readonly lostNodes: readonly NodeModel[];

  constructor(seed: number) {
    super(memorySql());
    this.random = seededRandom(seed);
    const order = NODES.toSorted(() => this.random() - 0.5);
    const [first, ...others] = order.map((node) => this.models.get(node) as NodeModel);
    this.survivor = first as NodeModel;
    this.lostNodes = others;
  }

  async write(count: number, missed: number): Promise<void> {
    this.shouldDropCall = () => this.random() < missed;
    for (let at = 0; at < count; at += 1) {
      const key = KEYS[Math.floor(this.random() * KEYS.length)] as string;
      await this.put(key, this.random() < 0.2 ? null : `${at}`).catch(() => {});
    }
    this.shouldDropCall = () => false;
  }

  async lose(): Promise<void> {
    for (const node of this.lostNodes) node.empty();
    this.nowMs += MINUTE_MS;
    await this.probe();
    await this.advanceTime(MINUTE_MS);
  }

  async serves(key: string): Promise<boolean> {
    try {
      await (this.random() < 0.5 ? this.get(key) : this.put(key, "late"));
      return true;
    } catch (error) {
      if (!(error instanceof UpstreamError)) throw error;
      return false;
    }
  }
}

/** The value of the newest record that any of these nodes has under the key. */
function newestOf(nodes: readonly NodeModel[], key: string): string | undefined {
  const at = placeOf(key);
  const member = indexMember(at.key);
  const found = nodes.flatMap(({ records }) => records.get(at.partition)?.get(member) ?? []);
  const [newest] = found.toSorted((a, b) => compareBallots(b.ballot, a.ballot));
  return newest?.value?.valueBase64;
}

describe("a ring in which two nodes have lost their data", () => {
  it("continues with the newer record from the surviving node and a restored backup", {
    timeout: RUNS * 1_000,
  }, async ({ expect }) => {
    for (let seed = 1; seed <= RUNS / 30; seed += 1) {
      const ring = new BrokenRing(seed);
      await ring.write(20, 0.1);
      const backups = ring.lostNodes.map(backupOf);
      await ring.write(20, 0.1);
      await ring.lose();
      expect(ring.lost(), `seed ${seed}`).toBe(256);
      // None, one or both are restored.
      const restored = ring.lostNodes.slice(0, seed % 3);
      for (const [at, node] of restored.entries()) restore(node, backups[at] as Backup);
      for (const key of KEYS) expect(await ring.serves(key), `seed ${seed} ${key}`).toBe(false);

      const { survivor } = ring;
      // Of two backups, one is used.
      const sources = restored.length === 0 ? [[survivor]] : restored.map((one) => [survivor, one]);
      const allowed = KEYS.map((key) => sources.map((nodes) => newestOf(nodes, key)));
      ring.shouldDropCall = () => ring.random() < 0.1;
      for (let call = 0; call < 50 && ring.lost() > 0; call += 1) await ring.coordinator.recover();
      ring.shouldDropCall = () => false;
      expect(ring.lost(), `seed ${seed}`).toBe(0);
      for (const [at, key] of KEYS.entries()) {
        expect(allowed[at], `seed ${seed} ${key}`).toContain(await ring.get(key));
      }
      await ring.probe();
      await ring.advanceTime(30 * MINUTE_MS);
      for (const key of KEYS) {
        expect(ring.isAlike(key), `seed ${seed} ${key}`).toBe(true);
        await ring.put(key, "new");
        expect(await ring.get(key)).toBe("new");
      }
    }
  });

  it.for(["recover", "round"] as const)(
    "is reopened permanently while the coordinator is running: %s first",
    async (first, { expect }) => {
      const second = first === "round" ? "recover" : "round";
      for (let begun = 1; begun < 12; begun += 1) {
        const ring = new BrokenRing(1);
        await ring.write(20, 0);
        for (const node of ring.lostNodes) node.empty();
        ring.nowMs += MINUTE_MS;
        await ring.probe();
        expect(ring.lost()).toBe(256);
        const atCall = ring.calls + begun;
        const others: Promise<unknown>[] = [];
        ring.shouldDropCall = () => {
          if (ring.calls === atCall) others.push(ring.coordinator[second]());
          return false;
        };
        await ring.coordinator[first]();
        await Promise.all(others);
        expect([begun, others.length > 0 ? ring.lost() : 0]).toEqual([begun, 0]);
      }
    },
  );
});
