import { describe, it } from "vitest";
import { EDGE_ERROR, type Observation, type RequestRecord } from "../protocol/k6-output.ts";
import { REFERENCE_META } from "../protocol/reference.ts";
import { checkConsistency } from "./check-consistency.ts";

type Step = Pick<RequestRecord, "error" | "history">;

const RECORD = {
  elapsedMs: 1,
  durationUs: 1,
  operation: 0,
  status: 0,
  trips: 0,
  storeRequests: 0,
  objectTrips: 0,
};

describe.for(["tokens", "versions"])("a write with an unknown outcome, judged by %s", (by) => {
  const meta = {
    ...REFERENCE_META,
    consistency: "linearizable",
    ...(by === "tokens" && ({ judgedBy: "tokens" } as const)),
  } as const;
  const step = (kind: Observation["kind"], version: number, key = "a"): Step => ({
    error: null,
    history: [{ kind, key, version, token: by === "tokens" ? version : 0 }],
  });
  const lost = (key: string): Step => ({ ...step("write", 2, key), error: EDGE_ERROR });

  function isValid(...steps: Step[]): boolean {
    const records = [step("write", 1), ...steps].map((one, index) => ({
      ...RECORD,
      ...one,
      index,
      startMs: index * 10,
    }));
    const unknown = records.filter(({ error }) => error !== null).map(({ index }) => index);
    const { findings } = checkConsistency({ records, asides: [], unknown }, meta, 0);
    return findings[0]?.violations.length === 0;
  }

  it("may be applied late, or never", ({ expect }) => {
    expect(isValid(lost("a"), step("read", 1))).toBe(true);
    expect(isValid(lost("a"), step("read", 1), step("read", 2), step("read", 2))).toBe(true);
  });

  it("explains no other key, no earlier read and no second value", ({ expect }) => {
    expect(isValid(lost("b"), step("read", 2))).toBe(false);
    expect(isValid(step("read", 2), lost("a"))).toBe(false);
    expect(isValid(lost("a"), step("read", 2), step("read", 3))).toBe(false);
  });
});
