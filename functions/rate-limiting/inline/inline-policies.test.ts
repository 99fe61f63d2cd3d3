import { describe, it } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { inlinePolicies } from "./inline-policies.ts";

/** Calls it as a JavaScript program would, without type checks. */
const policiesOf = (...given: readonly object[]) =>
  inlinePolicies(given as Parameters<typeof inlinePolicies>[0], true);

const MINUTE = { name: "api", algorithm: "gcra", limit: 100, windowMs: 60_000 };
const DAY = { name: "day", algorithm: "quota", limit: 100, period: "day" };

describe("an inline policy", () => {
  it("needs only its required settings", ({ expect }) => {
    expect(policiesOf(MINUTE)).toMatchObject([{ burst: 100, onError: "closed", revision: 1 }]);
    const missing = { burst: undefined, onError: undefined, revision: undefined };
    expect(policiesOf({ ...MINUTE, ...missing })).toEqual(policiesOf(MINUTE));
    expect(policiesOf(DAY)).toMatchObject([{ burst: 100, timeZone: "UTC", onError: "closed" }]);
    const fixed = { ...MINUTE, algorithm: "fixed-window" };
    expect(policiesOf({ ...fixed, burst: 100 })).toMatchObject([{ burst: 100 }]);
  });

  it.for([
    ["timezone", "timeZone"],
    ["time_zone", "timeZone"],
    ["onerror", "onError"],
    ["onEror", "onError"],
    ["resetDai", "resetDay"],
  ] as const)("rejects %s, which should be %s", ([field, meant], { expect }) => {
    expect(() => policiesOf({ ...DAY, [field]: 1 })).toThrow(
      `The policy "day" has no setting ${field}. Use ${meant}.`,
    );
  });

  it("suggests only the fields of its own algorithm", ({ expect }) => {
    const rate = { ...MINUTE, timezone: "UTC", reset_day: 1, brust: 1 };
    for (const algorithm of ["gcra", "token-bucket"])
      expect(() => policiesOf({ ...rate, algorithm })).toThrow("brust. Use burst.");
    expect(policiesOf({ ...rate, algorithm: "fixed-window" })).toHaveLength(1);
    expect(policiesOf({ ...DAY, brust: 1 })).toHaveLength(1);
  });

  it("accepts the fields of a plan silently", ({ expect }) => {
    const warn = spyOnLog("warn");
    const own = { price: 9, limits: {}, region: "eu", resetDate: "", revisions: 3, boost: 2 };
    policiesOf({
      ...DAY,
      ...own,
      name: "plan",
      onerror: undefined,
      timezone: "UTC",
      timeZone: "UTC",
    });
    expect(warn).not.toHaveBeenCalled();
  });

  it("is rejected immediately, with the reason", ({ expect }) => {
    for (const [wrong, output] of [
      [{ ...MINUTE, limit: undefined }, '`limit` of the policy "api" is missing'],
      [
        { ...MINUTE, limit: "100" },
        '`limit` of the policy "api" must be a positive integer, not "100"',
      ],
      [{ ...MINUTE, windowMs: undefined }, '`windowMs` of the policy "api" is missing'],
      [{ ...MINUTE, windowMs: Number.NaN }, "must be a positive integer, not NaN"],
      [{ ...MINUTE, burst: 0 }, '`burst` of the policy "api" must be'],
      [{ ...MINUTE, revision: 1.5 }, '`revision` of the policy "api" must be'],
      [{ ...MINUTE, algorithm: undefined }, '`algorithm` of the policy "api" is missing'],
      [{ ...MINUTE, algorithm: "leaky" }, 'quota, not "leaky"'],
      [{ ...MINUTE, onError: "pass" }, '`onError` of the policy "api" must be one of closed, open'],
      [{ ...DAY, period: "year" }, '`period` of the policy "day" must be one of day, week, month'],
      [
        { ...DAY, timeZone: "Mars/Base" },
        '`timeZone` of the policy "day" must be an IANA time zone',
      ],
    ] as const) {
      expect(() => policiesOf(wrong), output).toThrow(output);
    }
    for (const name of [undefined, null, 5]) {
      expect(() => policiesOf({ ...MINUTE, name })).toThrow("each policy needs its own `name`");
    }
    expect(() => inlinePolicies({} as [], true)).toThrow(
      "`policies` must be a list of at most 8 entries",
    );
  });

  it("logs once if it is too large to be exact", ({ expect }) => {
    const warn = spyOnLog("warn");
    const bucket = { ...MINUTE, algorithm: "token-bucket", limit: 1 };
    for (let request = 0; request < 2; request += 1) {
      policiesOf({ ...MINUTE, name: "exact-1", limit: 75e9 });
      policiesOf({ ...DAY, name: "exact-2", limit: 1e15 - 1 });
      policiesOf({ ...bucket, name: "exact-3", burst: 15e10 - 1 });
      policiesOf({ ...MINUTE, name: "f", limit: 75e9 + 1 });
      policiesOf({ ...DAY, name: "g", limit: Number.MAX_SAFE_INTEGER });
      policiesOf({ ...bucket, name: "h", burst: 15e10 });
    }
    expect(warn.mock.calls.flat()).toEqual([
      expect.stringMatching(/`limit` of the policy "f" is too large .* at most 150000000000\./),
      expect.stringContaining('`limit` of the policy "g" is too large'),
      expect.stringContaining('`burst` of the policy "h" is too large'),
    ]);
  });

  it.for([
    ["burst", { ...MINUTE, algorithm: "sliding-window", burst: 5 }],
    ["timeZone", { ...MINUTE, timeZone: "Asia/Tokyo" }],
    ["period", { ...MINUTE, period: "day" }],
    ["windowMs", { ...DAY, windowMs: 1_000 }],
    ["resetDay", { ...DAY, resetDay: 3 }],
  ] as const)("rejects a %s that would have no effect", ([setting, policy], { expect }) => {
    expect(() => policiesOf(policy)).toThrow(`\`${setting}\` of the policy "${policy.name}" can`);
  });
});
