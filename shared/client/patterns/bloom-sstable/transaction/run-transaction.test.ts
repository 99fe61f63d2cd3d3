/** The loop's decisions for each way in which a commit can fail. `functions/library/test/transactions/` uses a real store. */
import { expect, it } from "vitest";
import { KvError, type Problem } from "../../../problem.ts";
import { runTransaction } from "./run-transaction.ts";

const CONFLICT = { code: "precondition_failed", status: 412, retryable: false, key: "a" };

/** Runs a transaction that takes `workMs`, and whose commits all fail with this problem. */
async function failWith(problem: Omit<Problem, "detail">, workMs = 0) {
  let [runs, nowMs] = [0, 0];
  const error: KvError = await runTransaction(
    { clock: () => nowMs, random: () => 0, deadlineMs: 10_000 },
    {
      readSnapshot: async () => [{ status: 404 }],
      commit: () => Promise.reject(new KvError({ ...problem, detail: "", idempotencyKey: "k" })),
    },
    async (tx) => {
      runs += 1;
      nowMs += workMs;
      tx.set("b", await tx.get("a"));
    },
    {},
  ).then(
    () => expect.unreachable(),
    (thrown) => thrown,
  );
  return { runs, error };
}

it.for([
  [0, 20],
  [4_000, 3],
] as const)("attempts of %i ms end in `contended` after %i runs", async ([workMs, runs]) => {
  const error = { code: "contended", outcome: "not_applied", problem: { key: "a" } };
  expect(await failWith(CONFLICT, workMs)).toMatchObject({ runs, error });
});

it.for([CONFLICT, { code: "no_answer", status: 0, retryable: true }])(
  "$code with an unknown outcome is thrown, and invites no retry",
  async (problem) => {
    const { runs, error } = await failWith({ ...problem, outcome: "unknown" });
    expect(error).toMatchObject({ code: problem.code, outcome: "unknown", retryable: false });
    expect([runs, error.idempotencyKey]).toEqual([1, undefined]);
  },
);

it("an outage that applied nothing is thrown as retryable", async () => {
  const problem = {
    code: "stalled",
    status: 503,
    retryable: true,
    outcome: "not_applied",
  } as const;
  expect(await failWith(problem)).toMatchObject({ runs: 1, error: problem });
});
