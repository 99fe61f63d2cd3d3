import { describe, it } from "vitest";
import { FaultLog } from "../faults/fault-log.ts";
import type { PlannedFault } from "../faults/schedule.ts";
import { Availability } from "./availability.ts";

const writes =
  (availability: Availability) =>
  (key: string, startedAt: number, endedAt: number, isAcknowledged = true) =>
    availability.settled({ key, startedAt, endedAt, isAcknowledged });

describe("the longest time without an acknowledged write", () => {
  it("is measured between acknowledged writes on any key, including the start and end of the run", ({
    expect,
  }) => {
    const availability = new Availability(0);
    const write = writes(availability);
    write("a", 5, 10);
    write("b", 20, 40);
    write("a", 41, 60, false);
    expect(availability.take(60).gapMs).toBe(30);
    expect(availability.take(90).gapMs).toBe(50);
  });

  it("is also measured for the single key that waited longest", ({ expect }) => {
    const availability = new Availability(0);
    const write = writes(availability);
    write("a", 0, 10, false);
    write("b", 0, 20);
    write("a", 30, 45, false);
    write("a", 90, 95);
    expect(availability.take(95)).toEqual({ gapMs: 75, waitMs: 45 });
    write("a", 100, 110, false);
    expect(availability.take(110).waitMs).toBe(10);
  });
});

describe("the fault log", () => {
  it("assigns to each fault the waits until the next one", ({ expect }) => {
    const availability = new Availability(0);
    const write = writes(availability);
    let now = 0;
    const log = new FaultLog(availability, () => now);
    const fault: PlannedFault = { kind: "down", target: "node-1", round: 1, lastsMs: 20 };
    const at = (time: number, act: () => void) => {
      now = time;
      act();
    };
    write("a", 5, 8);
    at(10, () => log.began(fault));
    expect(log.current).toMatchObject([{ beganAt: 10, endedAt: null }]);
    at(30, () => log.ended(fault));
    at(34, () => log.mended());
    expect(log.current).toEqual([]);
    write("a", 35, 38);
    const next = { ...fault, round: 2 };
    at(40, () => log.began(next));
    at(41, () => log.began({ ...next, target: "node-2" }));
    write("a", 41, 42);
    at(45, () => log.ended(next));
    at(50, () => log.close());
    expect(log.faults.map(({ gapMs, endedAt, mendedAt }) => [gapMs, endedAt, mendedAt])).toEqual([
      [30, 30, 34],
      [8, 45, null],
      [8, null, null],
    ]);
    expect(log.longest).toEqual({ gapMs: 30, waitMs: 3 });
  });
});
