import { afterEach, it, vi } from "vitest";
import { wakeBy } from "./set-alarm.ts";

const NOW_MS = 1_800_000_000_000;

afterEach(() => void vi.restoreAllMocks());

it.for([
  ["sets a missing alarm", null, [5_000]],
  ["moves a later one", 9_000, [5_000]],
  ["keeps an earlier one", 1_000, []],
  ["keeps one that is a minute late", -60_000, []],
  ["sets one that is later than that to now", -60_001, [0]],
] as const)("wakeBy %s", async ([, inMs, expected], { expect }) => {
  vi.spyOn(Date, "now").mockReturnValue(NOW_MS);
  const setInMs: number[] = [];
  const storage = {
    getAlarm: async () => (inMs === null ? null : NOW_MS + inMs),
    setAlarm: async (atMs: number) => void setInMs.push(atMs - NOW_MS),
  };
  await wakeBy(storage, NOW_MS + 5_000);
  expect(setInMs).toEqual(expected);
});
