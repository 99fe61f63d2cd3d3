import { describe, it } from "vitest";
import { watchGroup } from "./lost-group.ts";

const GONE = { revision: null };
const REPLACED = { revision: "new", hasMessages: false };
const HOUR_MS = 3_600_000;

describe("a group that had messages", () => {
  it.for([GONE, REPLACED])(
    "is reported once, and checked for about a day: %o",
    (found, { expect }) => {
      let watch = watchGroup({ awaited: "old" }, found, 0);
      expect(watch.isNewLoss).toBe(true);
      const checkTimes: number[] = [];
      while (watch.lost && checkTimes.length < 1_000) {
        checkTimes.push(watch.lost.checkAtMs);
        watch = watchGroup(watch, found, watch.lost.checkAtMs);
        expect(watch.isNewLoss).toBe(false);
      }
      expect(checkTimes).toHaveLength(100);
      expect(checkTimes.slice(0, 3)).toEqual([10_000, 30_000, 70_000]);
      expect(Math.round(Math.max(...checkTimes) / HOUR_MS)).toBe(24);
    },
  );

  it("loses no check to the runs of its replacement, or to the retries of an outage", ({
    expect,
  }) => {
    const watch = watchGroup({ awaited: "old" }, GONE, 0);
    for (const found of [REPLACED, { ...GONE, hasMessages: true }, { revision: undefined }])
      expect(watchGroup(watch, found, 1).lost).toBe(watch.lost);
  });

  it("is no longer checked once it is back, even if its replacement had messages", ({ expect }) => {
    const watch = watchGroup({ awaited: "old" }, { ...REPLACED, hasMessages: true }, 0);
    const restored = watchGroup(watch, { revision: "old", hasMessages: false }, 1);
    expect(restored).toEqual({ awaited: null, isNewLoss: false });
  });

  it("is still recognized, and not reported again, if its replacement is lost too", ({
    expect,
  }) => {
    const replaced = watchGroup({ awaited: "old" }, { ...REPLACED, hasMessages: true }, 0);
    const emptied = watchGroup(replaced, GONE, 1);
    expect(emptied.isNewLoss).toBe(false);
    const restored = watchGroup(emptied, { revision: "old", hasMessages: false }, 2);
    expect(restored).toEqual({ awaited: null, isNewLoss: false });
  });

  it("is not checked after a fetch that is merely empty", ({ expect }) => {
    const watch = watchGroup({ awaited: "old" }, { revision: "old", hasMessages: false }, 0);
    expect(watch).toEqual({ awaited: null, isNewLoss: false });
  });
});
