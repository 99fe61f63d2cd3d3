import * as fc from "fast-check";
import { describe, it } from "vitest";
import type { Operation } from "./history.ts";
import { checkLinearizable } from "./linearizability.ts";
import {
  type Condition,
  type KeyValueCall,
  type KeyValueResult,
  registerModel,
} from "./register-model.ts";
import { simulateStore, storeCall } from "./test/simulated-store.ts";

type Step = readonly [call: KeyValueCall, answer: KeyValueResult | null];

/** Runs the calls in sequence. A missing result means that the response was lost. */
const history = (steps: readonly Step[]): Operation<KeyValueCall, KeyValueResult>[] =>
  steps.map(([call, answer], place) => ({
    client: "c",
    key: "k",
    call,
    startedAt: 2 * place,
    ended: answer === null ? null : { at: 2 * place + 1, answer },
  }));

const verdictOf = (steps: readonly Step[]) =>
  checkLinearizable(registerModel, history(steps), { stepsMax: 10_000 });

const write = (value: string, only?: Condition): KeyValueCall =>
  only === undefined ? { kind: "write", value } : { kind: "write", value, only };
const done = (version?: string): KeyValueResult =>
  version === undefined ? { kind: "done" } : { kind: "done", version };
const read: KeyValueCall = { kind: "read" };
const found = (value: string | null, version?: string): KeyValueResult => {
  if (value === null) return { kind: "found", record: null };
  return { kind: "found", record: version === undefined ? { value } : { value, version } };
};
const refused = (version?: string | null): KeyValueResult => {
  if (version === undefined) return { kind: "refused" };
  return { kind: "refused", record: version === null ? null : { version } };
};
const ifVersion = (version: string): Condition => ({ kind: "version", version });
const ifAbsent: Condition = { kind: "absent" };

describe("a key-value register", () => {
  it.for<[string, Step[]]>([
    [
      "two creates that both succeed",
      [
        [write("a", ifAbsent), done()],
        [write("b", ifAbsent), done()],
      ],
    ],
    [
      "a lost update",
      [
        [write("a"), done("1")],
        [write("b", ifVersion("1")), done("2")],
        [write("c", ifVersion("1")), done("3")],
      ],
    ],
    [
      "a refusal that shows an older version",
      [
        [write("a"), done("1")],
        [write("b"), done("2")],
        [write("c", ifVersion("0")), refused("1")],
      ],
    ],
    [
      "a refusal although the condition held",
      [
        [write("a"), done("1")],
        [write("b", ifVersion("1")), refused()],
      ],
    ],
    [
      "a deleted value that comes back",
      [
        [write("a"), done()],
        [{ kind: "delete" }, done()],
        [read, found("a")],
      ],
    ],
    [
      "an old value after a refusal has shown that it was replaced",
      [
        [write("a"), done("1")],
        [write("b"), null],
        [write("c", ifVersion("1")), refused("2")],
        [read, found("a", "1")],
      ],
    ],
  ])("does not allow %s", ([, steps], { expect }) => {
    expect(verdictOf(steps)).toMatchObject({ kind: "violation", operations: history(steps) });
  });

  it("learns and remembers the version of a write whose response was lost", ({ expect }) => {
    const steps: Step[] = [
      [write("a"), done("1")],
      [write("b", ifVersion("1")), null],
      [write("c", ifVersion("1")), refused("2")],
      [write("d", ifVersion("2")), done("3")],
      [write("e"), null],
    ];
    expect(verdictOf([...steps, [read, found("d", "3")]]).kind).toBe("linearizable");
    expect(verdictOf([...steps, [read, found("e", "4")]]).kind).toBe("linearizable");
    expect(verdictOf([...steps, [read, found("e", "2")]]).kind).toBe("violation");
    expect(verdictOf([...steps, [read, found("b", "2")]]).kind).toBe("violation");
  });

  it("allows one lost write to fulfil the condition of another", ({ expect }) => {
    const steps: Step[] = [
      [write("a"), null],
      [write("b", { kind: "value", value: "a" }), null],
      [read, found("b")],
    ];
    expect(verdictOf(steps).kind).toBe("linearizable");
    expect(verdictOf(steps.slice(1)).kind).toBe("violation");
  });

  it("allows exactly the results of a simple store that is called sequentially", async ({
    expect,
  }) => {
    const call = storeCall({ span: 0, wrong: 6 }).map((drawn) => ({
      ...drawn,
      isLost: false,
      tells: { value: true, version: true },
    }));
    const kinds = new Set<string>();
    await fc.assert(
      fc.property(fc.array(call, { minLength: 1, maxLength: 12 }), (drawn) => {
        const calls = drawn.map((one, place) => ({ ...one, startedAt: 10 * place }));
        const answered = simulateStore(calls);
        const isRight = calls.every((one, place) => {
          const right = simulateStore([...calls.slice(0, place), { ...one, isWrong: false }]);
          return JSON.stringify(right[place]) === JSON.stringify(answered[place]);
        });
        const { kind } = checkLinearizable(registerModel, answered, { stepsMax: 10_000 });
        kinds.add(kind);
        expect(kind).toBe(isRight ? "linearizable" : "violation");
      }),
      { numRuns: 2_000 },
    );
    expect(kinds.size).toBe(2);
  });
});
