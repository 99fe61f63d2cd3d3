import { describe, it } from "vitest";
import type { KeyValueCall, KeyValueResult } from "../../../shared/histories/register-model.ts";
import { checkKey, type KeyHistory, type KeyOperation, reduceHistory } from "./check-key.ts";

/** Builds sequential calls that each take one unit of time. */
function history(
  calls: readonly (readonly [KeyValueCall, KeyValueResult | null])[],
  settledAt: Readonly<Record<string, number>> = {},
  isPlain = false,
): KeyHistory {
  const operations = calls.map(
    ([call, answer], index): KeyOperation => ({
      client: `client ${index}`,
      key: "k",
      call,
      startedAt: 2 * index,
      ended: answer === null ? null : { at: 2 * index + 1, answer },
    }),
  );
  return {
    operations,
    sessionReads: [],
    denied: new Map(),
    settledAt: new Map(Object.entries(settledAt)),
    isPlain,
  };
}

const write = (value: string): KeyValueCall => ({ kind: "write", value });
const read: KeyValueCall = { kind: "read" };
const done = (version: string): KeyValueResult => ({ kind: "done", version });
const found = (value: string, version: string): KeyValueResult => ({
  kind: "found",
  record: { value, version },
});
const nothing: KeyValueResult = { kind: "found", record: null };

const stale = [
  [write("a"), done("1")],
  [write("b"), done("2")],
  [read, found("a", "1")],
] as const;

describe("checking a key", () => {
  it.for([true, false])("finds a stale read (plain key: %s)", (isPlain, { expect }) => {
    expect(checkKey(history(stale.slice(0, 2), {}, isPlain))).toEqual({ kind: "right" });
    const verdict = checkKey(history(stale, {}, isPlain));
    expect(verdict).toMatchObject({ kind: "violation", key: "k" });
    expect(verdict.kind === "violation" && verdict.operations).toEqual(history(stale).operations);
  });

  it("finds two conditional writes that both succeed on the same version", ({ expect }) => {
    const swap = (value: string): KeyValueCall => ({
      kind: "write",
      value,
      only: { kind: "version", version: "1" },
    });
    const calls = [
      [write("a"), done("1")],
      [swap("b"), done("2")],
      [swap("c"), done("3")],
    ] as const;
    expect(checkKey(history(calls)).kind).toBe("violation");
  });

  it("finds a version with two values, and a write with two versions", ({ expect }) => {
    const named = [
      [write("a"), done("1")],
      [read, found("a", "2")],
    ] as const;
    expect(checkKey(history(named, {}, true))).toMatchObject({
      reason: 'the write of "a" was reported with two different versions',
    });
    const twice = [
      [write("a"), done("1")],
      [write("b"), done("1")],
    ] as const;
    expect(checkKey(history(twice, {}, true))).toMatchObject({
      reason: 'version "1" was reported for two different values',
    });
  });

  it("finds the effect of a write that was reported as not applied", ({ expect }) => {
    const whole = history([
      [write("a"), { kind: "refused" }],
      [read, found("a", "1")],
    ]);
    const [denied, ...operations] = whole.operations;
    if (denied === undefined) throw new Error("there are two calls");
    expect(checkKey({ ...whole, operations, denied: new Map([["a", denied]]) })).toMatchObject({
      reason: '"a" was read, although its write had returned outcome not_applied',
      operations: whole.operations,
    });
  });

  it("finds a client that reads an older value than before, and allows other clients to be behind", ({
    expect,
  }) => {
    const whole = history(
      [
        [write("a"), done("1")],
        [write("b"), done("2")],
      ],
      {},
      true,
    );
    const readBy = (client: string, value: string | null): KeyOperation => ({
      client,
      key: "k",
      call: read,
      startedAt: 10,
      ended: { at: 11, answer: value === null ? nothing : found(value, value === "a" ? "1" : "2") },
    });
    const judged = (...sessionReads: KeyOperation[]) => checkKey({ ...whole, sessionReads }).kind;
    expect(judged(readBy("client 0", "a"), readBy("other", "a"))).toBe("right");
    expect(judged(readBy("client 1", "a"))).toBe("violation");
    expect(judged(readBy("client 1", null))).toBe("violation");
    expect(judged(readBy("other", "b"), { ...readBy("other", "a"), startedAt: 12 })).toBe(
      "violation",
    );
  });

  it("checks the values and versions of session reads", ({ expect }) => {
    const whole = history([[write("a"), done("1")]], {}, true);
    const [denied] = history([[write("b"), { kind: "refused" }]]).operations;
    if (denied === undefined) throw new Error("there is a call");
    const judged = (value: string, version: string) => {
      const ended = { at: 11, answer: found(value, version) };
      const seen = { client: "other", key: "k", call: read, startedAt: 10, ended };
      return checkKey({ ...whole, denied: new Map([["b", denied]]), sessionReads: [seen] });
    };
    expect(judged("a", "1").kind).toBe("right");
    expect(judged("b", "2")).toMatchObject({ reason: expect.stringContaining("not_applied") });
    expect(judged("a", "2")).toMatchObject({
      reason: expect.stringContaining("two different versions"),
    });
    expect(judged("c", "3")).toMatchObject({
      reason: 'other read "c", which no client had written',
    });
  });

  const reappearing = [
    [write("a"), null],
    [write("b"), done("2")],
    [read, found("a", "1")],
  ] as const;

  it("allows a write with an unknown outcome to take effect late, but not after a later write", ({
    expect,
  }) => {
    expect(checkKey(history(reappearing)).kind).toBe("right");
    expect(checkKey(history(reappearing, { a: 3 })).kind).toBe("right");
    const verdict = checkKey(history(reappearing, { a: 1 }));
    expect(verdict).toMatchObject({ kind: "violation", operations: { length: 3 } });
  });
});

describe("a value that expires", () => {
  const brief: KeyValueCall = { kind: "write", value: "a", ttlMs: 30 };
  const showing = (ms: number, answer: KeyValueResult): KeyHistory => {
    const whole = history([[brief, done("1")]]);
    const again = { client: "other", key: "k", call: read, startedAt: ms };
    const seen = { ...again, ended: { at: ms + 1, answer } };
    return { ...whole, operations: [...whole.operations, seen] };
  };

  it("is readable until it expires, and not afterwards", ({ expect }) => {
    expect(checkKey(showing(10, found("a", "1"))).kind).toBe("right");
    expect(checkKey(showing(10, nothing)).kind).toBe("violation");
    expect(checkKey(showing(50, nothing)).kind).toBe("right");
    expect(checkKey(showing(50, found("a", "1")))).toMatchObject({
      reason: expect.stringContaining("expired"),
    });
  });

  it("may be gone at the end of a run, although the previous read still returned it", ({
    expect,
  }) => {
    const whole = showing(10, found("a", "1"));
    const last = whole.operations[1] as KeyOperation;
    const kept = reduceHistory(whole, last);
    const readAgain = (answer: KeyValueResult) => {
      const again = { ...last, startedAt: 100, ended: { at: 101, answer } };
      return checkKey({ ...kept, operations: [...kept.operations, again] }).kind;
    };
    expect([readAgain(nothing), readAgain(found("a", "1"))]).toEqual(["right", "violation"]);
  });
});

describe("the reduced history of a key", () => {
  const readBack = (whole: KeyHistory, answer: KeyValueResult) => {
    const last = whole.operations.at(-1) as KeyOperation;
    const kept = reduceHistory(whole, last);
    const again: KeyOperation = { ...last, startedAt: 100, ended: { at: 101, answer } };
    return checkKey({ ...kept, operations: [...kept.operations, again] }).kind;
  };

  it("detects a lost acknowledged write in the final read", ({ expect }) => {
    const whole = history([
      [write("a"), done("1")],
      [write("b"), done("2")],
      [read, found("b", "2")],
    ]);
    expect(readBack(whole, found("b", "2"))).toBe("right");
    expect(readBack(whole, found("a", "1"))).toBe("violation");
    expect(readBack(whole, nothing)).toBe("violation");
  });

  it("detects a resurrected record in the final read", ({ expect }) => {
    const whole = history([
      [write("a"), done("1")],
      [{ kind: "delete" }, { kind: "done" }],
      [read, nothing],
    ]);
    expect(readBack(whole, nothing)).toBe("right");
    expect(readBack(whole, found("a", "1"))).toBe("violation");
  });

  it("allows only the unresolved writes that may still take effect", ({ expect }) => {
    const calls = [
      [write("a"), null],
      [write("b"), done("2")],
      [read, found("b", "2")],
    ] as const;
    expect(readBack(history(calls), found("a", "1"))).toBe("right");
    expect(readBack(history(calls, { a: 1 }), found("a", "1"))).toBe("violation");
    const isDeleted = [calls[1], [{ kind: "delete" }, null], calls[2]] as const;
    expect(readBack(history(isDeleted), nothing)).toBe("right");
  });
});
