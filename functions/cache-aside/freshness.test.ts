import * as fc from "fast-check";
import { describe, it } from "vitest";
import type { CacheEntry } from "./entry.ts";
import {
  ABSENT_FRESH_MS,
  classifyFreshness,
  FRESH_MS,
  FRESHNESS_JITTER,
  pickLifetime,
  REVALIDATE_MS,
  STALE_IF_ERROR_MS,
} from "./freshness.ts";

const item: CacheEntry = {
  version: "1",
  value: "1",
  loadedAtMs: 0,
  freshUntilMs: 1_000,
  loadMs: 10,
};
const absence: CacheEntry = { ...item, version: null, value: "" };
const never = () => 0;

describe("freshness of an item", () => {
  it("changes at the documented times", ({ expect }) => {
    const at = (nowMs: number) => classifyFreshness(item, nowMs, never);
    expect(at(999)).toBe("fresh");
    expect(at(1_000)).toBe("revalidate");
    expect(at(1_000 + REVALIDATE_MS - 1)).toBe("revalidate");
    expect(at(1_000 + REVALIDATE_MS)).toBe("last_resort");
    expect(at(1_000 + STALE_IF_ERROR_MS - 1)).toBe("last_resort");
    expect(at(1_000 + STALE_IF_ERROR_MS)).toBe("gone");
  });

  it("is refreshed earlier the slower its load was", ({ expect }) => {
    // -ln(1 - 0.9) is about 2.3, so a 10 ms load starts at most 23 ms early.
    expect(classifyFreshness(item, 976, () => 0.9)).toBe("fresh");
    expect(classifyFreshness(item, 977, () => 0.9)).toBe("early");
    expect(classifyFreshness({ ...item, loadMs: 100 }, 770, () => 0.9)).toBe("early");
    expect(classifyFreshness({ ...item, loadMs: 0 }, 999, () => 0.999_999)).toBe("fresh");
  });

  it("is refreshed early more often as it nears expiry", async ({ expect }) => {
    await fc.assert(
      fc.property(
        fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }),
        fc.nat(999),
        fc.nat(999),
        (chance, a, b) => {
          const isEarly = (nowMs: number) =>
            classifyFreshness(item, nowMs, () => chance) === "early";
          if (isEarly(Math.min(a, b))) expect(isEarly(Math.max(a, b))).toBe(true);
        },
      ),
    );
  });
});

describe("freshness of a missing item", () => {
  it("ends abruptly: it is never served stale or refreshed early", ({ expect }) => {
    expect(classifyFreshness(absence, 999, () => 0.999_999)).toBe("fresh");
    expect(classifyFreshness(absence, 1_000, never)).toBe("gone");
  });
});

describe("lifetime", () => {
  it("varies by at most the jitter, and Redis keeps the entry for as long as it may be served", async ({
    expect,
  }) => {
    await fc.assert(
      fc.property(fc.boolean(), fc.double({ min: 0, max: 1, noNaN: true }), (isAbsent, chance) => {
        const meanMs = isAbsent ? ABSENT_FRESH_MS : FRESH_MS;
        const { freshMs, retentionMs } = pickLifetime(isAbsent, () => chance);
        expect(Math.abs(freshMs - meanMs)).toBeLessThanOrEqual(meanMs * FRESHNESS_JITTER + 1);
        expect(retentionMs - freshMs).toBe(isAbsent ? 0 : STALE_IF_ERROR_MS);
      }),
    );
  });

  it("can be as short and as long as the jitter allows", ({ expect }) => {
    expect(pickLifetime(false, () => 0).freshMs).toBe(54_000);
    expect(pickLifetime(false, () => 1).freshMs).toBe(66_000);
  });
});
