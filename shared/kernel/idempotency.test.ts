import { describe, it } from "vitest";
import {
  callerOperationId,
  createOperation,
  MINUTE_KEY_PREFIX,
  workerOperationId,
} from "./idempotency.ts";

describe("operations", () => {
  it("are the same for the same key in the same scope, and for no other", ({ expect }) => {
    const id = callerOperationId("scores", "k");
    expect(callerOperationId("scores", "k")).toBe(id);
    expect(callerOperationId("scores/batch", "k")).not.toBe(id);
    expect(callerOperationId("scores/batch", "k")).not.toBe(
      callerOperationId("scores", "/batch-k"),
    );
    expect(callerOperationId("scores", "K")).not.toBe(id);
  });

  it("from callers and from Workers never have the same ID", ({ expect }) => {
    expect(workerOperationId("x")).toBe("worker-x");
  });

  it("with an idempotency key are retained for a day, with a fingerprint of the request", ({
    expect,
  }) => {
    const caller = { idempotencyKey: "k", scope: "scores" };
    expect(createOperation("n", caller, () => "print")).toEqual({
      id: "caller-scores-k",
      fingerprint: "print",
      nonce: "n",
      resultTtlMs: 86_400_000,
    });
  });

  it("are retained for a minute if their key has the minute prefix", ({ expect }) => {
    const caller = { idempotencyKey: `${MINUTE_KEY_PREFIX}k`, scope: "scores" };
    expect(createOperation("n", caller, () => "print")).toMatchObject({ resultTtlMs: 60_000 });
  });

  it("without an idempotency key are retained briefly, without a fingerprint", ({ expect }) => {
    const never = () => {
      throw new Error("a fingerprint was taken");
    };
    expect(createOperation("n", null, never)).toEqual({
      id: "worker-n",
      fingerprint: "-",
      nonce: "n",
      resultTtlMs: 1_000,
    });
  });
});
