import { describe, it } from "vitest";
import { problemParts } from "./problem-reply.ts";

describe("a problem with a retry delay", () => {
  it("has milliseconds in the body and, rounded up, seconds in the header", ({ expect }) => {
    for (const [retryAfterMs, seconds] of [
      [0, "1"],
      [1_000, "1"],
      [1_001, "2"],
      [1_400, "2"],
    ] as const) {
      const { body, headers } = problemParts({
        status: 429,
        code: "x",
        title: "X",
        detail: "X.",
        retryAfterMs,
      });
      expect(JSON.parse(body)).toMatchObject({ retryAfterMs });
      expect([retryAfterMs, headers["Retry-After"]]).toEqual([retryAfterMs, seconds]);
    }
  });
});
