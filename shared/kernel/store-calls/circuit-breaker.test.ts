import { describe, it } from "vitest";
import {
  breaker,
  COUNTED_TIMEOUT_MS_MIN,
  FAILURE_SPAN_MS_MIN,
  FAILURES_TO_OPEN,
  OPEN_DURATION_MS,
} from "./circuit-breaker.ts";

function opened(nowMs: number) {
  const guard = breaker();
  for (let i = 1; i < FAILURES_TO_OPEN; i += 1) {
    guard.failed("unreachable", 1_000, nowMs - FAILURE_SPAN_MS_MIN);
  }
  guard.failed("unreachable", 1_000, nowMs);
  return guard;
}

describe("the breaker", () => {
  it("admits requests until the store has failed enough times in a row", ({ expect }) => {
    const guard = breaker();
    const seen = () => [guard.admits(0), guard.state(0), guard.retryAfterMs(0)];
    guard.failed("unreachable", 1_000, -FAILURE_SPAN_MS_MIN);
    for (let i = 2; i < FAILURES_TO_OPEN; i += 1) guard.failed("unreachable", 1_000, 0);
    expect(seen()).toEqual([true, "closed", 0]);
    guard.failed("unreachable", 1_000, 0);
    expect(seen()).toEqual([false, "open", OPEN_DURATION_MS]);
  });

  it("does not open for simultaneous failures, which a paused isolate causes", ({ expect }) => {
    const guard = breaker();
    for (let i = 0; i < 4 * FAILURES_TO_OPEN; i += 1) {
      guard.failed("timeout", 1_000, i % FAILURE_SPAN_MS_MIN);
    }
    expect(guard.admits(FAILURE_SPAN_MS_MIN)).toBe(true);
    guard.failed("timeout", 1_000, FAILURE_SPAN_MS_MIN);
    expect(guard.admits(FAILURE_SPAN_MS_MIN)).toBe(false);
  });

  it("resets its count after any response", ({ expect }) => {
    const guard = breaker();
    for (let i = 1; i < FAILURES_TO_OPEN; i += 1) {
      guard.failed("unreachable", 1_000, -FAILURE_SPAN_MS_MIN);
    }
    guard.succeeded();
    for (let i = 1; i <= FAILURES_TO_OPEN; i += 1) guard.failed("unreachable", 1_000, 0);
    expect(guard.admits(0)).toBe(true);
  });

  it("admits a single trial after the open period", ({ expect }) => {
    const guard = opened(0);
    expect(guard.admits(OPEN_DURATION_MS - 1)).toBe(false);
    expect(guard.state(OPEN_DURATION_MS)).toBe("half_open");
    expect([guard.admits(OPEN_DURATION_MS), guard.admits(OPEN_DURATION_MS)]).toEqual([true, false]);
  });

  it("closes when the trial gets a response", ({ expect }) => {
    const guard = opened(0);
    guard.admits(OPEN_DURATION_MS);
    guard.succeeded();
    expect([guard.admits(OPEN_DURATION_MS), guard.state(OPEN_DURATION_MS)]).toEqual([
      true,
      "closed",
    ]);
  });

  it("stays open when the trial fails", ({ expect }) => {
    const guard = opened(0);
    guard.admits(OPEN_DURATION_MS);
    guard.failed("unreachable", 1_000, OPEN_DURATION_MS + 10);
    expect(guard.admits(OPEN_DURATION_MS + 10 + OPEN_DURATION_MS - 1)).toBe(false);
    expect(guard.admits(OPEN_DURATION_MS + 10 + OPEN_DURATION_MS)).toBe(true);
  });

  it("abandons a trial that never ends", ({ expect }) => {
    const guard = opened(0);
    guard.admits(OPEN_DURATION_MS);
    expect(guard.admits(2 * OPEN_DURATION_MS - 1)).toBe(false);
    expect(guard.admits(2 * OPEN_DURATION_MS)).toBe(true);
  });

  it("treats a rejection as a response", ({ expect }) => {
    const guard = opened(0);
    guard.failed("refused", 1_000, 0);
    expect(guard.admits(0)).toBe(true);
  });

  it("ignores timeouts that were too short", ({ expect }) => {
    const [hurried, patient] = [breaker(), breaker()];
    for (let i = 0; i < FAILURES_TO_OPEN; i += 1) {
      hurried.failed("timeout", COUNTED_TIMEOUT_MS_MIN - 1, i * FAILURE_SPAN_MS_MIN);
      patient.failed("timeout", COUNTED_TIMEOUT_MS_MIN, i * FAILURE_SPAN_MS_MIN);
    }
    const nowMs = FAILURES_TO_OPEN * FAILURE_SPAN_MS_MIN;
    expect([hurried.admits(nowMs), patient.admits(nowMs)]).toEqual([true, false]);
  });

  it("allows another trial when the timeout of the first was too short", ({ expect }) => {
    const guard = opened(0);
    guard.admits(OPEN_DURATION_MS);
    guard.failed("timeout", COUNTED_TIMEOUT_MS_MIN - 1, OPEN_DURATION_MS + 4);
    expect([guard.state(OPEN_DURATION_MS + 4), guard.admits(OPEN_DURATION_MS + 4)]).toEqual([
      "half_open",
      true,
    ]);
  });
});
