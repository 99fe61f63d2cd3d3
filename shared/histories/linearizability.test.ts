import * as fc from "fast-check";
import { describe, it } from "vitest";
import type { Operation } from "./history.ts";
import { checkLinearizable } from "./linearizability.ts";
import type { Model } from "./model.ts";
import { checkRegister, type RegisterOperation } from "./register-check.ts";
import {
  type KeyValueCall,
  type KeyValueResult,
  type Register,
  registerModel,
} from "./register-model.ts";
import { someOrderFits } from "./test/brute-force.ts";
import { simulate, workingCall } from "./test/simulated-register.ts";
import { simulateStore, storeCall } from "./test/simulated-store.ts";

/** `SEEDS=100000 npx vitest run shared/histories/linearizability.test.ts` compares many more. */
const SEEDS = Number(process.env["SEEDS"] ?? 3_000);
const COMPARING = { timeout: Math.max(60_000, 5 * SEEDS) };

const STEPS = { stepsMax: 100_000 };

type StoreOperation = Operation<KeyValueCall, KeyValueResult>;

interface Strict {
  readonly register: Register;
  readonly told: readonly string[];
}

/** The model, plus the rule that no response gives one write the version reported for another. */
function step(
  { register, told }: Strict,
  call: KeyValueCall,
  answer: KeyValueResult | null,
): Strict[] {
  const own = answer?.kind === "done" && answer.version !== undefined ? [answer.version] : [];
  return registerModel
    .step(register, call, answer)
    .filter(({ learnt }) => !learnt.some((version) => told.includes(version)))
    .map((next) => ({ register: next, told: [...told, ...own] }));
}

const fits = (history: readonly StoreOperation[]): boolean =>
  someOrderFits(history, { register: registerModel.initial, told: [] }, step);

/** The same history, expressed as calls to a key-value store. */
const asStore = (history: readonly RegisterOperation[]): readonly StoreOperation[] =>
  history.map((operation) => {
    const { call, ended } = operation;
    if (ended === null) return { ...operation, ended };
    const record = ended.answer === null ? null : { value: ended.answer };
    const answer: KeyValueResult =
      call.kind === "read" ? { kind: "found", record } : { kind: "done" };
    return { ...operation, ended: { at: ended.at, answer } };
  });

const during = (startedAt: number, at: number, answer: KeyValueResult) => ({
  client: "c",
  key: "k",
  startedAt,
  ended: { at, answer },
});
const reading: KeyValueCall = { kind: "read" };
const writing = (value: string): KeyValueCall => ({ kind: "write", value });
const done = (value: string, from: number, to: number): StoreOperation => ({
  ...during(from, to, { kind: "done" }),
  call: writing(value),
});
const found = (value: string, from: number, to: number): StoreOperation => ({
  ...during(from, to, { kind: "found", record: { value } }),
  call: reading,
});

describe("a check of any model", () => {
  it(
    `agrees with trying every order, on ${SEEDS} random histories`,
    COMPARING,
    async ({ expect }) => {
      let violations = 0;
      const calls = fc.array(storeCall({ span: 20, wrong: 2 }), {
        minLength: 4,
        maxLength: 7,
        size: "max",
      });
      await fc.assert(
        fc.property(calls, (drawn) => {
          const history = simulateStore(drawn);
          const verdict = checkLinearizable(registerModel, history, STEPS);
          expect(verdict.kind).toBe(fits(history) ? "linearizable" : "violation");
          if (verdict.kind !== "violation") return;
          violations += 1;
          expect(fits(verdict.operations)).toBe(false);
        }),
        { numRuns: SEEDS },
      );
      expect(violations / SEEDS).toBeGreaterThan(0.2);
      expect(violations / SEEDS).toBeLessThan(0.8);
    },
  );

  it("reports no violation for a correct store", async ({ expect }) => {
    const calls = fc.array(storeCall({ span: 200, wrong: 0 }), {
      minLength: 50,
      maxLength: 100,
      size: "max",
    });
    let undecided = 0;
    await fc.assert(
      fc.property(calls, (drawn) => {
        const { kind } = checkLinearizable(registerModel, simulateStore(drawn), STEPS);
        expect(kind).not.toBe("violation");
        if (kind === "undecided") undecided += 1;
      }),
    );
    // In about two of ten thousand histories, so many calls are lost that the step limit is reached.
    expect(undecided).toBeLessThanOrEqual(2);
  });

  it("agrees with the register check on longer histories", async ({ expect }) => {
    const kinds = new Set<string>();
    const call = fc.tuple(workingCall, fc.nat({ max: 100 })).map(([working, side]) => ({
      ...working,
      isWrong: side === 0,
    }));
    await fc.assert(
      fc.property(fc.array(call, { minLength: 100, maxLength: 300, size: "max" }), (calls) => {
        const history = simulate(calls);
        const { kind } = checkRegister(history);
        kinds.add(kind);
        expect(checkLinearizable(registerModel, asStore(history), STEPS).kind).toBe(kind);
      }),
    );
    expect([...kinds].toSorted()).toEqual(["linearizable", "violation"]);
  });

  it("gives the same result for a model without `trace`, only more slowly", async ({ expect }) => {
    const { initial, step, key } = registerModel;
    const call = fc.tuple(workingCall, fc.nat({ max: 8 })).map(([working, side]) => ({
      ...working,
      isWrong: side === 0,
    }));
    await fc.assert(
      fc.property(fc.array(call, { minLength: 5, maxLength: 30, size: "max" }), (calls) => {
        const history = simulate(calls);
        const { kind } = checkRegister(history);
        expect(checkLinearizable({ initial, step, key }, asStore(history), STEPS).kind).toBe(kind);
      }),
    );
  });

  it("distinguishes two writes of the same value by their versions", ({ expect }) => {
    const showing = (version: string, from: number, to: number): StoreOperation => ({
      ...during(from, to, { kind: "found", record: { value: "a", version } }),
      call: reading,
    });
    const [first, second] = [done("a", 0, 10), done("a", 20, 50)];
    const history = [first, showing("2", 11, 49), showing("1", 15, 18), second];
    expect(checkLinearizable(registerModel, history, STEPS).kind).toBe("linearizable");
  });

  it("gives no version to a lost call that no other call depends on", ({ expect }) => {
    const only = { kind: "version", version: "2" } as const;
    const lost = (call: KeyValueCall, startedAt: number): StoreOperation => ({
      client: "c",
      key: "k",
      call,
      startedAt,
      ended: null,
    });
    const history: StoreOperation[] = [
      lost({ kind: "delete", only }, 0),
      { ...during(0, 1, { kind: "done", version: "0", created: true }), call: writing("a") },
      { ...during(0, 1, { kind: "done" }), call: writing("b") },
      lost(writing("a"), 2),
      { ...during(4, 5, { kind: "found", record: { value: "a", version: "2" } }), call: reading },
    ];
    expect(checkLinearizable(registerModel, history, STEPS).kind).toBe("linearizable");
  });

  it("follows every state that a call may have led to", ({ expect }) => {
    const forgetful: Model<number, "add" | "crash" | "read", number> = {
      initial: 0,
      step: (sum, call, answer) => {
        if (call === "add") return [sum + 1];
        if (call === "crash") return [sum, 0];
        return answer === sum ? [sum] : [];
      },
      key: String,
    };
    const calls = (found: number) =>
      (["add", "add", "crash", "add", "read"] as const).map((call, at) => ({
        client: "c",
        key: "k",
        call,
        startedAt: 2 * at,
        ended: { at: 2 * at + 1, answer: call === "read" ? found : 0 },
      }));
    const kinds = [0, 1, 2, 3].map(
      (found) => checkLinearizable(forgetful, calls(found), STEPS).kind,
    );
    expect(kinds).toEqual(["violation", "linearizable", "violation", "linearizable"]);
  });

  it("reports a search that it gave up as undecided, and still finds violations on other keys", ({
    expect,
  }) => {
    const busy = Array.from({ length: 12 }, (_, place) => done(`${place}`, 0, 9));
    const stale = [done("a", 0, 1), done("b", 2, 3), found("a", 4, 5)];
    const few = { stepsMax: 10 };
    expect(checkLinearizable(registerModel, busy, few)).toEqual({ kind: "undecided", keys: ["k"] });
    const both = [...busy, ...stale.map((operation) => ({ ...operation, key: "l" }))];
    expect(checkLinearizable(registerModel, both, few)).toMatchObject({
      kind: "violation",
      key: "l",
    });
    expect(checkLinearizable(registerModel, both.slice(0, -1), STEPS).kind).toBe("linearizable");
  });

  it("finds the few contradicting calls among thousands", async ({ expect }) => {
    const calls = await fc.sample(workingCall, { numRuns: 3_000, seed: 1 });
    const history = simulate(calls.map((call) => ({ ...call, client: call.client % 5, key: 0 })));
    const late = history.reduce((last, { ended }) => Math.max(last, ended?.at ?? 0), 0);
    const stale = { ...found("0", late + 1, late + 2), key: "k0" };
    const wrong = [...asStore(history), stale];
    const verdict = checkLinearizable(registerModel, wrong, STEPS);
    if (verdict.kind !== "violation") throw new Error(`the verdict is ${verdict.kind}`);
    expect(verdict.operations.length).toBeLessThanOrEqual(4);
    expect(fits(verdict.operations)).toBe(false);
  });
});
