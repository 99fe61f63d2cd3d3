import * as fc from "fast-check";
import { describe, it } from "vitest";
import {
  checkRegister,
  type RegisterCall,
  type RegisterOperation,
  type RegisterResult,
} from "./register-check.ts";
import { someOrderFits } from "./test/brute-force.ts";
import { simulate, workingCall } from "./test/simulated-register.ts";

/** `SEEDS=100000 npx vitest run shared/histories/register-check.test.ts` compares many more. */
const SEEDS = Number(process.env["SEEDS"] ?? 3_000);
const COMPARING = { timeout: Math.max(60_000, 5 * SEEDS) };

const write = (client: string, value: string, from: number, to: number): RegisterOperation => ({
  client,
  key: "k",
  call: { kind: "write", value },
  startedAt: from,
  ended: { at: to, answer: null },
});

const read = (
  client: string,
  answer: RegisterResult,
  from: number,
  to: number,
): RegisterOperation => ({
  client,
  key: "k",
  call: { kind: "read" },
  startedAt: from,
  ended: { at: to, answer },
});

const lost = (operation: RegisterOperation): RegisterOperation => ({ ...operation, ended: null });

/** The definition: a read returns the last write. */
function step(
  state: RegisterResult,
  call: RegisterCall,
  answer: RegisterResult,
): readonly RegisterResult[] {
  if (call.kind === "write") return [call.value];
  return answer === state ? [state] : [];
}

const fits = (history: readonly RegisterOperation[]): boolean =>
  someOrderFits<RegisterResult, RegisterCall, RegisterResult>(history, null, step);

const drawn = fc.array(
  fc.record({
    isWrite: fc.boolean(),
    startedAt: fc.nat({ max: 12 }),
    lasts: fc.nat({ max: 6 }),
    isLost: fc.integer({ min: 0, max: 5 }).map((side) => side === 0),
    /** Which of the values a read finds; small ones are often written. */
    found: fc.nat({ max: 3 }),
  }),
  { minLength: 2, maxLength: 6, size: "max" },
);

/** Arbitrary times and results: the n-th write writes n, and reads find 0 (nothing) to 3. */
const anyHistory = drawn.map((calls) => {
  let written = 0;
  return calls.map(({ isWrite, startedAt, lasts, isLost, found }) => {
    if (isWrite) written += 1;
    const client = `c${startedAt}`;
    const operation = isWrite
      ? write(client, String(written), startedAt, startedAt + lasts)
      : read(client, found === 0 ? null : String(found), startedAt, startedAt + lasts);
    return isLost ? lost(operation) : operation;
  });
});

describe("a check of registers", () => {
  it("finds every known kind of violation and reports the fewest calls that show it", ({
    expect,
  }) => {
    const [first, second] = [write("a", "1", 0, 1), write("a", "2", 2, 3)];
    const wrong: Record<string, readonly [history: RegisterOperation[], reason: string]> = {
      "a stale read": [
        [first, second, read("b", "1", 4, 5)],
        `"1" came back after "2" had replaced it: a's write of "1" ended before a's write of "2" began, and a's write of "2" ended before b's read of "1" began`,
      ],
      "a lost write": [
        [first, read("b", null, 2, 3)],
        `b found nothing, although a's write of "1" had ended before that read began`,
      ],
      "a value that nobody wrote": [
        [read("b", "9", 4, 5)],
        `b's read of "9": nobody has written this value`,
      ],
      "a value read before it was written": [
        [read("b", "1", 0, 1), write("a", "1", 2, 3)],
        `b's read of "1" ended before a's write of "1" began`,
      ],
      "a new value read, then the old one": [
        [first, write("a", "2", 2, 20), read("b", "2", 4, 5), read("c", "1", 6, 7)],
        `"1" came back after "2" had replaced it: a's write of "1" ended before b's read of "2" began, and b's read of "2" ended before c's read of "1" began`,
      ],
      "a value that comes back": [
        [
          write("a", "1", 0, 9),
          write("b", "2", 0, 9),
          read("c", "1", 1, 2),
          read("c", "2", 3, 4),
          read("c", "1", 5, 6),
        ],
        `"1" came back after "2" had replaced it: c's read of "1" ended before c's read of "2" began, and c's read of "2" ended before c's read of "1" began`,
      ],
    };
    const noise = [write("n", "n", 30, 31), read("n", "n", 32, 33), read("n", "n", 34, 35)];
    for (const [name, [history, reason]] of Object.entries(wrong)) {
      const verdict = checkRegister([...noise, ...history]);
      expect(verdict, name).toEqual({ kind: "violation", key: "k", operations: history, reason });
    }
  });

  it("allows either order for two calls of which one ends when the other begins", ({ expect }) => {
    const [first, second] = [write("a", "1", 0, 1), write("b", "2", 2, 5)];
    for (const found of ["1", "2"]) {
      expect(checkRegister([first, second, read("c", found, 5, 6)]).kind).toBe("linearizable");
    }
    expect(checkRegister([first, second, read("c", "1", 6, 7)]).kind).toBe("violation");
  });

  it("allows a write whose reply was lost to take effect late or never, but not to disappear again", ({
    expect,
  }) => {
    const history = [write("a", "1", 0, 1), lost(write("b", "2", 2, 3)), read("c", "1", 8, 9)];
    expect(checkRegister(history).kind).toBe("linearizable");
    history.push(read("c", "2", 20, 21));
    expect(checkRegister(history).kind).toBe("linearizable");
    history.push(read("c", "1", 30, 31));
    expect(checkRegister(history)).toMatchObject({ kind: "violation" });
  });

  it("rejects a history in which two writes have the same value", ({ expect }) => {
    const twice = [write("a", "1", 0, 1), write("b", "1", 2, 3)];
    expect(() => checkRegister(twice)).toThrow("two writes have the value 1");
  });

  it(
    `agrees with trying every order, on ${SEEDS} random histories`,
    COMPARING,
    async ({ expect }) => {
      let violations = 0;
      await fc.assert(
        fc.property(anyHistory, (history) => {
          const verdict = checkRegister(history);
          expect(verdict.kind === "linearizable").toBe(fits(history));
          if (verdict.kind === "linearizable") return;
          violations += 1;
          expect(fits(verdict.operations)).toBe(false);
        }),
        { numRuns: SEEDS },
      );
      expect(violations / SEEDS).toBeGreaterThan(0.2);
      expect(violations / SEEDS).toBeLessThan(0.8);
    },
  );

  it("reports no violation for a correct register, whatever the load", async ({ expect }) => {
    await fc.assert(
      fc.property(
        fc.array(workingCall, { minLength: 50, maxLength: 300, size: "max" }),
        (calls) => {
          expect(checkRegister(simulate(calls))).toEqual({ kind: "linearizable" });
        },
      ),
    );
  });

  it("finds the only wrong result among 200,000", async ({ expect }) => {
    const sample = await fc.sample(workingCall, { numRuns: 1_000, seed: 1 });
    const calls = Array.from({ length: 200 }, () => sample).flat();
    const history = simulate(calls);
    expect(checkRegister(history)).toEqual({ kind: "linearizable" });
    const last = history.reduce((last, { ended }) => Math.max(last, ended?.at ?? 0), 0);
    const verdict = checkRegister([
      ...history,
      { ...read("z", null, last + 1, last + 2), key: "k0" },
    ]);
    expect(verdict).toMatchObject({ kind: "violation", key: "k0" });
    expect(verdict.kind === "violation" && verdict.operations.length).toBe(2);
  });
});
