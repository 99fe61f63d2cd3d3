import { describe, it } from "vitest";
import { isTouchDue } from "./touch.ts";

const due = (nowMs: number, idleExpiresAtMs: number, absoluteExpiresAtMs: number) =>
  isTouchDue({ nowMs, idleExpiresAtMs, absoluteExpiresAtMs }, 100);

describe("the renewal of a session", () => {
  it("is due after a tenth of its idle timeout", ({ expect }) => {
    expect(due(1_010, 1_100, 9_000)).toBe(false);
    expect(due(1_011, 1_100, 9_000)).toBe(true);
    expect(due(1_000, 1_100, 9_000)).toBe(false);
  });

  it("is skipped if the absolute timeout ends the session first", ({ expect }) => {
    expect(due(1_090, 1_100, 1_100)).toBe(false);
    expect(due(1_090, 1_100, 1_101)).toBe(true);
  });
});
