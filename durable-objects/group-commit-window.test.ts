import { describe, it } from "vitest";
import { GroupCommitWindow } from "./group-commit-window.ts";

/** A fake disk whose latency the test controls. */
function disk() {
  let nowMs = 0;
  let takesMs = 0;
  let syncs = 0;
  const sync = async () => {
    syncs += 1;
    nowMs += takesMs;
  };
  const time = new GroupCommitWindow(sync, () => nowMs);
  const store = async (ms: number) => {
    takesMs = ms;
    time.stored();
    await new Promise((resolve) => setImmediate(resolve));
  };
  return { time, store, syncs: () => syncs };
}

describe("the group commit window", () => {
  it("is 1 ms for each other write, up to 6 ms", ({ expect }) => {
    const time = new GroupCommitWindow();
    time.stored();
    expect([0, 1, 4, 30].map((others) => time.msFor(others))).toEqual([0, 1, 4, 6]);
  });

  it("never exceeds the disk latency", async ({ expect }) => {
    const { time, store } = disk();
    await store(3);
    expect([0, 2, 30].map((others) => time.msFor(others))).toEqual([0, 2, 3]);
    await store(0);
    expect([0, 30].map((others) => time.msFor(others))).toEqual([0, 1]);
  });

  it("grows slowly, because a busy process makes a fast disk look slow", async ({ expect }) => {
    const { time, store } = disk();
    await store(0);
    for (let write = 0; write < 9; write += 1) await store(500);
    expect(time.msFor(30)).toBeCloseTo(1.9);
    await store(0);
    expect(time.msFor(30)).toBe(1);
    for (let write = 0; write < 90; write += 1) await store(4);
    expect(time.msFor(30)).toBe(4);
  });

  it("measures one write at a time", async ({ expect }) => {
    const { time, store, syncs } = disk();
    time.stored();
    time.stored();
    await store(0);
    expect(syncs()).toBe(1);
    await store(0);
    expect(syncs()).toBe(2);
  });
});
