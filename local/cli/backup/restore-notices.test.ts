import { it } from "vitest";
import { describeExclusions } from "./restore-notices.ts";

it("lists only the exclusions of the patterns that the app uses", ({ expect }) => {
  const listed = (...others: readonly string[]) =>
    describeExclusions({
      patterns: ["leaderboard"],
      mount: { patterns: ["leaderboard", ...others] },
    })
      .split("\n  - ")
      .slice(1);
  expect(listed()).toEqual(["idempotency keys"]);
  expect(listed("session-store")).toEqual(["sessions with their carts", "idempotency keys"]);
  expect(listed("distributed-lock")).toEqual(["locks", "idempotency keys"]);
});
