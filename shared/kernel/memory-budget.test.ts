import { describe, it } from "vitest";
import { CLAIM_MS_MAX, MemoryBudget } from "./memory-budget.ts";

const budget = () => new MemoryBudget({ bytesMax: 100, reservedBytes: 20, largeBytes: 10 });

describe("the memory of an isolate", () => {
  it("is granted to claims as long as there is room", ({ expect }) => {
    const memory = budget();
    const [first, second] = [memory.begin(0), memory.begin(0)];
    expect(memory.resize(first, 50, 0)).toBe(true);
    expect(memory.resize(second, 31, 0)).toBe(false);
    expect(memory.resize(second, 30, 0)).toBe(true);
    expect(memory.resize(first, 51, 0)).toBe(false);
    expect(memory.resize(first, 40, 0)).toBe(true);
    expect(memory.usedBytes).toBe(70);
  });

  it("has room for small claims while large claims are rejected", ({ expect }) => {
    const memory = budget();
    expect(memory.resize(memory.begin(0), 80, 0)).toBe(true);
    expect(memory.resize(memory.begin(0), 11, 0)).toBe(false);
    for (const isGranted of [true, true, false]) {
      expect(memory.resize(memory.begin(0), 10, 0)).toBe(isGranted);
    }
  });

  it("is released only once per claim", ({ expect }) => {
    const memory = budget();
    const [first, second] = [memory.begin(0), memory.begin(0)];
    memory.resize(first, 50, 0);
    memory.resize(second, 30, 0);
    for (let times = 0; times < 2; times += 1) memory.release(first);
    expect(memory.usedBytes).toBe(30);
  });

  it("is reclaimed from requests that were silently cancelled", ({ expect }) => {
    const memory = budget();
    const [lost, running] = [memory.begin(0), memory.begin(1)];
    memory.resize(lost, 50, 0);
    memory.resize(running, 30, 1);
    const next = memory.begin(CLAIM_MS_MAX);
    expect(memory.resize(next, 50, CLAIM_MS_MAX - 1)).toBe(false);
    expect(memory.resize(next, 50, CLAIM_MS_MAX)).toBe(true);
    memory.release(lost);
    expect(memory.usedBytes).toBe(80);
  });
});
