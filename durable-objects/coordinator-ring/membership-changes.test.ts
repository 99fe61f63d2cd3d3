import { describe, it } from "vitest";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { type RingMembers, validateJoin, validateLeave } from "./membership-changes.ts";

const SILENCE = new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });

const ringWith = (...down: string[]): RingMembers => ({
  isReady: true,
  running: null,
  configured: ["a", "b", "c", "d", "e"],
  members: ["a", "b", "c", "d"],
  down: new Map(down.map((node) => [node, SILENCE])),
});

describe("while a node is not responding", () => {
  it("it may leave the ring, but no other node may", ({ expect }) => {
    expect(validateLeave("a", ringWith("a"))).toBeNull();
    expect(validateLeave("b", ringWith("a"))).toMatchObject({
      code: "would_lose_quorum",
      detail: expect.stringContaining("a does not respond."),
    });
  });

  it("it cannot join the ring", ({ expect }) => {
    expect(validateJoin("e", ringWith())).toBeNull();
    expect(validateJoin("e", ringWith("e"))).toMatchObject({ code: "would_lose_quorum" });
  });
});
