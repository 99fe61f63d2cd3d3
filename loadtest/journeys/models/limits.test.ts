import { describe, it } from "vitest";
import { firstIndexes } from "../../protocol/tasks.ts";
import {
  CALLER_COUNTS,
  chooseFixedWindowMs,
  DAY_MS,
  finalUsage,
  LIMIT,
  planRequest,
} from "./limits.ts";

const SHARES = [0.5, 0.2, 0.1, 0.2];
const LOOK = 3;
const REQUESTS = 10_000;

describe("the expected result of the rate-limiting journey", () => {
  const use = finalUsage(1, firstIndexes(REQUESTS), SHARES);

  it("counts every check up to the limit, and ignores reads", ({ expect }) => {
    const asked = new Map<string, number>();
    for (let index = 0; index < REQUESTS; index += 1) {
      const { operation, kind, key } = planRequest(1, index, SHARES);
      if (operation === LOOK) continue;
      asked.set(`${kind} ${key}`, (asked.get(`${kind} ${key}`) ?? 0) + 1);
    }
    for (const kind of ["check", "joint", "fixed"] as const) {
      expect(use[kind]).toHaveLength(CALLER_COUNTS[kind]);
      const expected = use[kind].map((_, key) => Math.min(LIMIT, asked.get(`${kind} ${key}`) ?? 0));
      expect(use[kind]).toEqual(expected);
    }
  });

  it("has callers both at and below their limit, for every kind of check", ({ expect }) => {
    for (const used of Object.values(use)) {
      expect(used).toContain(LIMIT);
      expect(used.some((units) => units < LIMIT)).toBe(true);
    }
  });
});

describe("the fixed window", () => {
  it("does not end during a run that starts a minute before or after any midnight", ({
    expect,
  }) => {
    const midnights = firstIndexes(20_000).map((day) => Date.UTC(2026, 0, day));
    const unsafe = midnights
      .flatMap((ms) => [ms - 60_000, ms + 60_000])
      .filter((startMs) => {
        const windowAt = (ms: number) => Math.floor(ms / chooseFixedWindowMs(startMs));
        return windowAt(startMs - 120_000) !== windowAt(startMs + DAY_MS);
      });
    expect(unsafe).toEqual([]);
  });
});
