import { setImmediate as nextTick } from "node:timers/promises";
import { describe, it } from "vitest";
import { jitteredPause } from "./jittered-pause.ts";
import { shareInTick } from "./share-in-tick.ts";
import { collectInTick, QUIET_MICROTASKS } from "./tick.ts";

async function microtasks(count: number): Promise<void> {
  for (let passed = 0; passed < count; passed += 1) await null;
}

describe("collectInTick", () => {
  it("keeps a group open while items follow each other, and closes it within the tick", async ({
    expect,
  }) => {
    const groups: (readonly number[])[] = [];
    const collect = collectInTick<number>((items) => groups.push(items));
    for (const item of [1, 2, 3]) {
      collect(item);
      await microtasks(QUIET_MICROTASKS - 10);
    }
    await microtasks(20);
    expect(groups).toEqual([[1, 2, 3]]);
    collect(4);
    await nextTick();
    expect(groups).toEqual([[1, 2, 3], [4]]);
  });
});

describe("shareInTick", () => {
  it("runs work once for each key and tick, also if it fails", async ({ expect }) => {
    const share = shareInTick<number>();
    let runs = 0;
    const work = async () => ++runs;
    const fail = () => {
      throw new Error("failed");
    };
    const failed = expect(Promise.all([share("c", fail), share("c", work)])).rejects.toThrow();
    expect(await Promise.all(["a", "b", "a"].map((key) => share(key, work)))).toEqual([1, 2, 1]);
    await failed;
    expect(await share("a", work)).toBe(3);
  });
});

describe("jitteredPause", () => {
  it("uses one timer for the pauses of a tick whose ranges overlap", async ({ expect }) => {
    const slept: number[] = [];
    const draws = [0.5, 0.1, 0.9];
    const timer = {
      sleep: async (ms: number) => void slept.push(ms),
      random: () => draws.shift() ?? 0,
    };
    const pause = (maxMs: number) => jitteredPause(timer, { minMs: maxMs / 2, maxMs });
    await Promise.all([20, 24, 100, 20].map(pause));
    await pause(20);
    expect(slept).toEqual([16, 55, 19]);
  });
});
