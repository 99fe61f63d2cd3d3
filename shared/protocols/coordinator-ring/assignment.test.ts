import * as fc from "fast-check";
import { describe, it } from "vitest";
import { assign, countLoads, join, leave, REPLICAS } from "./assignment.ts";
import { PARTITIONS, partitionOf } from "./partition.ts";

const named = (count: number) => Array.from({ length: count }, (_, i) => `node-${i + 1}`);

function spread(loads: ReadonlyMap<string, number>): number {
  const all = [...loads.values()];
  return Math.max(...all) / (all.reduce((a, b) => a + b, 0) / all.length);
}

/** How many of 100,000 keys are in each partition. */
const keysIn = Array.from({ length: 100_000 }, (_, i) =>
  partitionOf({ tenant: "t", key: `key-${i}` }),
).reduce((counts, partition) => {
  counts[partition] = (counts[partition] ?? 0) + 1;
  return counts;
}, Array<number>(PARTITIONS).fill(0));

describe("the ring", () => {
  for (const count of [3, 5, 10]) {
    it(`spreads 100,000 keys evenly over ${count} nodes`, ({ expect }) => {
      const assignment = assign(named(count));
      const keys = new Map<string, number>();
      for (const [partition, [leader = ""]] of assignment.entries()) {
        keys.set(leader, (keys.get(leader) ?? 0) + (keysIn[partition] ?? 0));
      }
      expect(keys.size).toBe(count);
      expect(spread(keys)).toBeLessThanOrEqual(1.1);
      expect(spread(countLoads(assignment).held)).toBeLessThanOrEqual(1.1);
    });
  }

  it("does not depend on the order of the nodes", async ({ expect }) => {
    const nodes = named(7);
    const expected = assign(nodes);
    await fc.assert(
      fc.property(fc.shuffledSubarray(nodes, { minLength: 7 }), (shuffled) => {
        expect(assign(shuffled)).toEqual(expected);
      }),
      { numRuns: 20 },
    );
  });

  for (const count of [3, 5, 10]) {
    it(`moves only its share to a node that joins ${count} others`, ({ expect }) => {
      const before = assign(named(count));
      const after = join(before, "new");
      const share = 1 / (count + 1) + 0.02;
      const leads = after.filter((nodes, at) => nodes[0] !== before[at]?.[0]);
      expect(leads.every(([leader]) => leader === "new")).toBe(true);
      expect(leads.length / PARTITIONS).toBeLessThanOrEqual(share);
      const places = after.flatMap((nodes, at) =>
        nodes.filter((node) => !before[at]?.includes(node)),
      );
      expect(new Set(places)).toEqual(new Set(["new"]));
      expect(places.length / (PARTITIONS * REPLICAS)).toBeLessThanOrEqual(share);
      const { led, held } = countLoads(after);
      expect(spread(led)).toBeLessThanOrEqual(1.1);
      expect(spread(held)).toBeLessThanOrEqual(1.1);
    });
  }

  it("stays even and complete after any joins and leaves", async ({ expect }) => {
    await fc.assert(
      fc.property(fc.array(fc.nat(9), { maxLength: 12 }), (changes) => {
        let nodes = named(4);
        let assignment = assign(nodes);
        for (const change of changes) {
          const node = `node-${change + 1}`;
          if (!nodes.includes(node)) {
            assignment = join(assignment, node);
            nodes = [...nodes, node];
          } else if (nodes.length > REPLICAS) {
            const left = leave(assignment, node);
            const isKept = left.every((now, at) =>
              assignment[at]?.every((one) => one === node || now.includes(one)),
            );
            expect(isKept).toBe(true);
            assignment = left;
            nodes = nodes.filter((one) => one !== node);
          }
          expect(assignment.every((some) => new Set(some).size === REPLICAS)).toBe(true);
          const { led, held } = countLoads(assignment);
          expect([...held.keys()].sort()).toEqual([...nodes].sort());
          expect(spread(held)).toBeLessThanOrEqual(1.1);
          expect(spread(led)).toBeLessThanOrEqual(1.1);
        }
      }),
      { numRuns: 10 },
    );
  });
});
