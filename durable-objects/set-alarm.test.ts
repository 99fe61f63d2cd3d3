import { afterEach, it, vi } from "vitest";
import { setAlarm, wakeBy } from "./set-alarm.ts";

const NOW_MS = 1_800_000_000_000;

afterEach(() => void vi.restoreAllMocks());

/** Times are relative to now. */
function storageWithAlarm(inMs: number | null) {
  vi.spyOn(Date, "now").mockReturnValue(NOW_MS);
  const setInMs: number[] = [];
  return {
    setInMs,
    getAlarm: async () => (inMs === null ? null : NOW_MS + inMs),
    setAlarm: async (atMs: number) => void setInMs.push(atMs - NOW_MS),
  };
}

it("setAlarm never sets the current time, or an earlier one", async ({ expect }) => {
  const storage = storageWithAlarm(null);
  for (const inMs of [-5_000, 0, 1, 5_000]) await setAlarm(storage, NOW_MS + inMs);
  expect(storage.setInMs).toEqual([1, 1, 1, 5_000]);
});

it.for([
  ["sets a missing alarm", null, 5_000, [5_000]],
  ["sets it a millisecond ahead if the work is due", null, 0, [1]],
  ["does not write that alarm again", 1, 0, []],
  ["moves a later one", 9_000, 5_000, [5_000]],
  ["keeps an earlier one", 1_000, 5_000, []],
  ["keeps one that is a minute late", -60_000, 5_000, []],
  ["replaces one that is later than that", -60_001, 5_000, [1]],
] as const)("wakeBy %s", async ([, setForMs, inMs, expected], { expect }) => {
  const storage = storageWithAlarm(setForMs);
  await wakeBy(storage, NOW_MS + inMs);
  expect(storage.setInMs).toEqual(expected);
});
