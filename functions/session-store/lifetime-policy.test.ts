import { describe, it } from "vitest";
import { TIMEOUT_MS_MAX, TIMEOUT_MS_MIN, validateTimeouts } from "./lifetime-policy.ts";

const HOUR_MS = 3_600_000;
const policy = { absoluteMs: 12 * HOUR_MS };

describe("the timeouts of a single session", () => {
  it("may be anything from a minute to 400 days", ({ expect }) => {
    const allowed = [
      {},
      { idleMs: TIMEOUT_MS_MIN },
      { idleMs: 12 * HOUR_MS },
      { absoluteMs: TIMEOUT_MS_MIN },
      { idleMs: TIMEOUT_MS_MAX, absoluteMs: TIMEOUT_MS_MAX },
    ];
    for (const life of allowed)
      expect(validateTimeouts(life, policy), JSON.stringify(life)).toBeNull();
    for (const ms of [0, -1, TIMEOUT_MS_MIN - 1, TIMEOUT_MS_MAX + 1, 60_000.5, Number.NaN]) {
      expect(validateTimeouts({ idleMs: ms }, policy)).toMatch(
        /^idleMs must be between 60000 and /,
      );
      expect(validateTimeouts({ absoluteMs: ms }, policy)).toMatch(/^absoluteMs must be between /);
    }
  });

  it("must not have an idle timeout above the absolute timeout", ({ expect }) => {
    const rule = /^idleMs must not exceed absoluteMs, which defaults to 43200000$/;
    expect(validateTimeouts({ idleMs: 12 * HOUR_MS + 1 }, policy)).toMatch(rule);
    expect(validateTimeouts({ idleMs: 2 * HOUR_MS, absoluteMs: HOUR_MS }, policy)).toMatch(rule);
  });
});
