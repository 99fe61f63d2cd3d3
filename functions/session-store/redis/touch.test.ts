import { describe, it } from "vitest";
import { isTouchDue } from "./touch.ts";

const due = (nowMs: number, idleExpiresAtMs: number, absoluteExpiresAtMs: number) =>
  isTouchDue({ nowMs, idleExpiresAtMs, absoluteExpiresAtMs }, 100);

describe("the use of a session", () => {
  it("is recorded after a tenth of its idle limit", ({ expect }) => {
    expect(due(1_010, 1_100, 9_000)).toBe(false);
    expect(due(1_011, 1_100, 9_000)).toBe(true);
    expect(due(1_000, 1_100, 9_000)).toBe(false);
  });

  it("is not recorded if the absolute limit ends the session anyway", ({ expect }) => {
    expect(due(1_090, 1_100, 1_100)).toBe(false);
    expect(due(1_090, 1_100, 1_101)).toBe(true);
  });
});
