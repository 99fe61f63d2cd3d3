import * as fc from "fast-check";
import { describe, it } from "vitest";
import { hash32 } from "../../kernel/encoding/hash32.ts";
import { type Assignment, assign, countLoads, join, leave } from "./assignment.ts";
import { hashRing } from "./hash-ring.ts";

const SLOTS = 1_024;
const KEYS = 100_000;
const names = (count: number) => Array.from({ length: count }, (_, index) => `shard-${index + 1}`);

function keyLoads(assignment: Assignment): Map<string, number> {
  const owners = Array.from(
    { length: KEYS },
    (_, key) => assignment[hash32(`user-${key}`) % SLOTS] ?? null,
  );
  return countLoads(owners);
}

/** Any joins and leaves: a name that is a member leaves, any other joins. */
const history = fc.array(fc.constantFrom(...names(12)), { maxLength: 16 });

function historyOf(start: Assignment, names: readonly string[]): Assignment[] {
  const steps = [start];
  let current = start;
  for (const name of names) {
    const members = countLoads(current);
    if (members.has(name) && members.size === 1) continue;
    current = members.has(name) ? leave(current, name) : join(current, name);
    steps.push(current);
  }
  return steps;
}

describe("assignment", () => {
  it.for([3, 5, 10])("spreads 100,000 keys evenly over %i members", (count, { expect }) => {
    const loads = [...keyLoads(assign(names(count), SLOTS)).values()];
    expect(loads).toHaveLength(count);
    expect(Math.max(...loads) / (KEYS / count)).toBeLessThanOrEqual(1.1);
  });

  it.for([3, 5, 10])(
    "moves little more than one share when a member joins %i",
    (count, { expect }) => {
      const before = assign(names(count), SLOTS);
      const joined = join(before, "joiner");
      const moved = keyLoads(
        joined.map((owner, slot) => (owner === before[slot] ? "stays" : owner)),
      );
      moved.delete("stays");
      expect([...moved.keys()]).toEqual(["joiner"]);
      expect((moved.get("joiner") ?? 0) / KEYS).toBeLessThanOrEqual(1 / (count + 1) + 0.02);
    },
  );

  it("gives all members the same number of slots, or one more, after any joins and leaves", async ({
    expect,
  }) => {
    await fc.assert(
      fc.property(fc.integer({ min: 16, max: 300 }), history, (slots, names) => {
        for (const step of historyOf(assign(["shard-1", "shard-2"], slots), names)) {
          const loads = [...countLoads(step).values()];
          expect(Math.max(...loads) - Math.min(...loads)).toBeLessThanOrEqual(1);
        }
      }),
      { numRuns: 50 },
    );
  });

  it("never moves a slot between two members that stay", async ({ expect }) => {
    await fc.assert(
      fc.property(history, (names) => {
        const steps = historyOf(assign(["shard-1", "shard-2"], 128), names);
        for (const [index, step] of steps.entries()) {
          const before = steps[index - 1] ?? step;
          const [had, has] = [countLoads(before), countLoads(step)];
          const moved = step.filter((owner, slot) => {
            const from = before[slot] ?? "";
            return owner !== from && had.has(owner) && has.has(from);
          });
          expect(moved).toEqual([]);
        }
      }),
      { numRuns: 50 },
    );
  });

  it("does not depend on the order of the members", async ({ expect }) => {
    const members = names(5);
    await fc.assert(
      fc.property(fc.shuffledSubarray(members, { minLength: 5 }), (shuffled) => {
        expect(assign(shuffled, 64)).toEqual(assign(members, 64));
      }),
      { numRuns: 20 },
    );
  });
});

describe("hashRing", () => {
  it("contains every member once, and keeps its order when a member leaves", async ({ expect }) => {
    await fc.assert(
      fc.property(fc.double({ min: 0, max: 0.999_999, noNaN: true }), (place) => {
        const order = hashRing(names(6)).after(place);
        expect([...order].sort()).toEqual(names(6));
        const without = hashRing(names(5)).after(place);
        expect(without).toEqual(order.filter((name) => name !== "shard-6"));
      }),
    );
  });
});
