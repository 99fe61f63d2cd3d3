import { describe, inject, it } from "vitest";
import { stoppedTime } from "../../../local/testing/faults/stopped-time.ts";
import { checkByName } from "../check.ts";
import { readPolicy } from "../policies.ts";
import { resetUsage } from "../usage.ts";
import { createCalls } from "./calls.ts";
import { createFixture } from "./fixture.ts";

const HOUR_MS = 3_600_000;

/** An isolate with two policies, and a count of its store calls. */
async function isolate() {
  let asked = 0;
  const fixture = createFixture(inject("redis"), {
    clock: stoppedTime().clock,
    wrap: (port) => ({
      ...port,
      script: (...call) => {
        asked += 1;
        return port.script(...call);
      },
    }),
  });
  const calls = createCalls(fixture);
  const narrow = await calls.newPolicy({ limit: 10, windowMs: HOUR_MS });
  const wide = await calls.newPolicy({ limit: 100, windowMs: HOUR_MS });
  /** A check's retry delay, in units of the narrow policy. 0 if the check is allowed. */
  const units = async (policies: readonly string[], cost: number) => {
    const named = policies.map((policy) => ({ policy, key: "ann", cost }));
    const decision = await checkByName(fixture.request(), named);
    const [first] = decision.kind === "judged" ? decision.results : [];
    return Math.round((first?.verdict.retryAfterMs ?? Number.NaN) / (HOUR_MS / 10));
  };
  return { fixture, calls, narrow, wide, units, asked: () => asked };
}

describe("a cached rejection", () => {
  it("reports a check's own retry delay, not that of a cheaper check", async ({ expect }) => {
    const { narrow, units, asked } = await isolate();
    await units([narrow], 10);
    expect(await units([narrow], 1)).toBe(1);
    const before = asked();
    expect(await units([narrow], 10)).toBe(10);
    expect(await units([narrow], 4)).toBe(4);
    expect(asked()).toBe(before);
  });

  it("is invalidated when one of its policies allows a cheaper check", async ({ expect }) => {
    const { fixture, calls, narrow, wide, units } = await isolate();
    await units([narrow], 5);
    expect(await units([narrow, wide], 6)).toBe(1);
    fixture.setAhead(2);
    expect(await calls.check(narrow, "ann", 4)).toMatchObject({ allowed: true });
    expect(await units([narrow, wide], 6)).toBe(5);
  });

  it("is invalidated when one of its policies is reset", async ({ expect }) => {
    const { fixture, narrow, wide, units } = await isolate();
    await units([narrow], 10);
    expect(await units([narrow, wide], 1)).toBe(1);
    const found = await readPolicy(fixture.request(), narrow);
    if (found === null) throw new Error("no policy");
    await resetUsage(fixture.request(), found, "ann");
    expect(await units([narrow, wide], 1)).toBe(0);
  });
});
