import * as fc from "fast-check";
import { describe, it } from "vitest";
import { SETTING_MAX } from "./parse-definition.ts";
import {
  ALGORITHMS,
  definitionText,
  ON_ERROR,
  parsePolicy,
  periodOf,
  toQuotaDefinition,
} from "./policy.ts";

const units = fc.integer({ min: 1, max: SETTING_MAX });

describe("the stored text of a policy", () => {
  it("is read back unchanged", async ({ expect }) => {
    await fc.assert(
      fc.property(
        fc.record({
          algorithm: fc.constantFrom(...ALGORITHMS),
          limit: units,
          windowMs: fc.integer({ min: 1, max: SETTING_MAX }),
          burst: units,
          onError: fc.constantFrom(...ON_ERROR),
        }),
        units,
        (definition, revision) => {
          const text = `${revision} ${definitionText(definition)}`;
          expect(parsePolicy("p", text)).toEqual({ name: "p", revision, ...definition });
        },
      ),
    );
  });

  it("has the time zone of a quota at its end", ({ expect }) => {
    const quota = { algorithm: "quota", limit: 5, period: "month", onError: "open" } as const;
    const definition = toQuotaDefinition({ ...quota, timeZone: "Asia/Tokyo" });
    const text = `7 ${definitionText(definition)} 7 Asia/Tokyo`;
    expect(parsePolicy("p", text)).toEqual({ name: "p", revision: 7, since: 7, ...definition });
    expect(periodOf(definition)).toBe("month");
    expect(toQuotaDefinition(quota).timeZone).toBe("UTC");
  });

  it("is rejected if it is malformed", ({ expect }) => {
    const good = "7 1 gcra 100 60000 50 closed";
    expect(parsePolicy("p", good)).toMatchObject({ revision: 7, limit: 100, burst: 50 });
    for (const [from, to] of [
      ["7 1", "7 2"],
      ["7 ", "x "],
      ["gcra", "magic"],
      ["100", "0"],
      ["60000", "1.5"],
      ["50", "-1"],
      ["closed", "ajar"],
      [" closed", ""],
    ] as const) {
      expect(() => parsePolicy("p", good.replace(from, to)), to).toThrow();
    }
  });
});
