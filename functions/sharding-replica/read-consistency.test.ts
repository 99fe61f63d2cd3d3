import { describe, it } from "vitest";
import type { Mark } from "../../shared/protocols/sharding-replica/slot-marks.ts";
import { type Expectation, evaluateFreshness, type ReadFreshness } from "./read-consistency.ts";

const MAP_EPOCH = 9;
const EXPECTED = {
  mapEpoch: MAP_EPOCH,
  since: 5,
  needs: 100,
  refetches: 0,
  isStrict: false,
} as const;
const own = (epoch: number): Mark => ({ epoch, state: "own" });

type Case = readonly [
  name: string,
  sight: readonly [mark: Mark | null, last: number],
  expected: Partial<Expectation> & Pick<Expectation, "role">,
  freshness: ReadFreshness,
];

const CASES: readonly Case[] = [
  ["a replica with everything that was seen", [own(5), 100], { role: "replica" }, "current"],
  ["a replica that misses a write of the session", [own(5), 99], { role: "replica" }, "behind"],
  [
    "a replica that has not received the slot yet",
    [{ epoch: 4, state: "importing" }, 200],
    { role: "replica" },
    "behind",
  ],
  [
    "a replica whose mark is from an earlier ownership",
    [own(3), 200],
    { role: "replica" },
    "behind",
  ],
  ["a replica without a mark", [null, 0], { role: "replica" }, "behind"],
  ["a database whose mark is newer than the map", [own(10), 200], { role: "replica" }, "moved"],
  [
    "a shard that gave the slot away",
    [{ epoch: 8, state: "gone" }, 200],
    { role: "replica" },
    "moved",
  ],
  [
    "the previous owner, before the map was refetched",
    [{ epoch: 10, state: "fenced" }, 200],
    { role: "primary" },
    "moved",
  ],
  [
    "the previous owner, while no shard owns the slot",
    [{ epoch: 10, state: "fenced" }, 200],
    { role: "primary", refetches: 1 },
    "current",
  ],
  [
    "the previous owner, for read=primary",
    [{ epoch: 10, state: "fenced" }, 200],
    { role: "primary", refetches: 1, isStrict: true },
    "moved",
  ],
  [
    "a primary, for a session that may only read from primaries",
    [own(5), 1],
    { role: "primary", needs: Number.POSITIVE_INFINITY },
    "current",
  ],
  ["a primary that has less than was seen", [own(5), 99], { role: "primary" }, "moved"],
  [
    "a primary that still has less after many new maps",
    [own(5), 99],
    { role: "primary", refetches: 6 },
    "reset",
  ],
  ["a primary without a mark, by the cached map", [null, 0], { role: "primary" }, "moved"],
  ["a primary without a mark, by a new map", [null, 0], { role: "primary", refetches: 1 }, "lost"],
];

describe("the reply of", () => {
  for (const [name, [mark, last], expected, freshness] of CASES) {
    it(`${name} is evaluated as ${freshness}`, ({ expect }) => {
      expect(evaluateFreshness({ mark, last }, { ...EXPECTED, ...expected })).toBe(freshness);
    });
  }
});
