import { describe, it } from "vitest";
import { findReadAfterExpiry, withExpiries } from "./expiry.ts";
import type { Operation } from "./history.ts";
import { checkLinearizable } from "./linearizability.ts";
import { type KeyValueCall, type KeyValueResult, registerModel } from "./register-model.ts";

const APART_MS = 5;

/** A write of "a" for 100 ms at time 0, and reads at these times. */
function judged(...reads: readonly (readonly [at: number, value: string | null])[]) {
  const operation = (startedAt: number, call: KeyValueCall, answer: KeyValueResult) => {
    return { client: "c", key: "k", call, startedAt, ended: { at: startedAt + 1, answer } };
  };
  const operations: readonly Operation<KeyValueCall, KeyValueResult>[] = [
    operation(0, { kind: "write", value: "a", ttlMs: 100 }, { kind: "done", version: "1" }),
    ...reads.map(([at, value]) => {
      const record = value === null ? null : { value, version: "1" };
      return operation(at, { kind: "read" }, { kind: "found", record });
    }),
  ];
  const options = { stepsMax: 10_000 };
  const { kind } = checkLinearizable(registerModel, withExpiries(operations, APART_MS), options);
  return findReadAfterExpiry(operations, APART_MS) === null ? kind : "outlived";
}

describe("a value that expires, in a history", () => {
  it("may disappear from its expiry on, within the clock skew", ({ expect }) => {
    expect(judged([50, "a"], [96, null], [200, null])).toBe("linearizable");
    expect(judged([50, "a"], [105, "a"], [106, null])).toBe("linearizable");
  });

  it("must not disappear earlier, reappear, or remain afterwards", ({ expect }) => {
    expect(judged([90, null])).toBe("violation");
    expect(judged([98, null], [104, "a"])).toBe("violation");
    expect(judged([107, "a"])).toBe("outlived");
  });
});
