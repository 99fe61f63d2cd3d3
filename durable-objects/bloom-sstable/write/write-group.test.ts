import { describe, it } from "vitest";
import { GroupCommitWindow } from "../../group-commit-window.ts";
import { WriteGroup } from "./write-group.ts";

/** Records how long the first writer of each group wants to wait, and makes it wait until `wake` is called. */
function newGroup() {
  const waitsMs: number[] = [];
  const commits: (readonly number[])[] = [];
  const sleepers: (() => void)[] = [];
  const commit = (items: readonly number[]) => {
    commits.push(items);
    return items;
  };
  const sleep = (ms: number) => {
    waitsMs.push(ms);
    return new Promise<void>((resolve) => sleepers.push(resolve));
  };
  const wake = () => sleepers.shift()?.();
  return { group: new WriteGroup(commit, sleep, new GroupCommitWindow()), waitsMs, commits, wake };
}

const numbers = (count: number) => Array.from({ length: count }, (_, at) => at);

describe("a group of writes", () => {
  it("waits 1 ms for each other write in the last group, at most 6 ms", async ({ expect }) => {
    const { group, waitsMs, commits, wake } = newGroup();
    for (const count of [1, 3, 10, 1, 1]) {
      const results = Promise.all(numbers(count).map((item) => group.add(item)));
      wake();
      expect(await results).toEqual(numbers(count));
    }
    expect(waitsMs).toEqual([0, 0, 2, 6, 0]);
    expect(commits.map(({ length }) => length)).toEqual([1, 3, 10, 1, 1]);
  });

  it("ends at its maximum size, and the next group takes over its timer", async ({ expect }) => {
    const { group, waitsMs, commits, wake } = newGroup();
    await Promise.all(numbers(32).map((item) => group.add(item)));
    const next = group.add(7);
    expect(commits.map(({ length }) => length)).toEqual([32]);
    wake();
    expect(await next).toBe(7);
    expect(waitsMs).toHaveLength(1);
  });
});
