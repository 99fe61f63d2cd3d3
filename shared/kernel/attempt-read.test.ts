import { describe, it } from "vitest";
import { attemptRead, READ_ATTEMPTS_MAX } from "./attempts.ts";
import { createManualClock, failure, thrownBy } from "./test/manual-clock.ts";

const LOST = failure("unreachable", "unknown");
const OPEN = failure("circuit_open", "not_applied");

describe("a read", () => {
  const reading = (...script: readonly (string | Error)[]) => {
    const timeouts: number[] = [];
    const send = async (timeoutMs: number) => {
      const reply = script[Math.min(timeouts.length, script.length - 1)];
      timeouts.push(timeoutMs);
      if (typeof reply !== "string") throw reply;
      return reply;
    };
    return { send, timeouts };
  };

  it("is retried after a lost response, with a longer timeout", async ({ expect }) => {
    const { attempts } = createManualClock();
    const { send, timeouts } = reading(LOST, "value");
    expect(await attemptRead(attempts, send)).toBe("value");
    expect(timeouts).toEqual([500, 1_000]);
  });

  it("is sent a limited number of times", async ({ expect }) => {
    const { attempts } = createManualClock();
    const { send, timeouts } = reading(LOST);
    expect(await thrownBy(attemptRead(attempts, send))).toBe(LOST);
    expect(timeouts.length).toBe(READ_ATTEMPTS_MAX);
  });

  it("is not retried when the circuit is open, or when a retry cannot help", async ({ expect }) => {
    const rejections = [
      "NOAUTH",
      "WRONGPASS",
      "NOPERM",
      "28P01",
      "28000",
      "42501",
      "25006",
      "3D000",
    ];
    const finals = rejections.map((code) => failure("refused", "not_applied", code));
    for (const final of [OPEN, ...finals]) {
      const { attempts } = createManualClock();
      const { send, timeouts } = reading(final);
      expect(await thrownBy(attemptRead(attempts, send))).toBe(final);
      expect(timeouts.length).toBe(1);
    }
  });

  it("has an unknown outcome if any of its attempts had one", async ({ expect }) => {
    for (const final of [OPEN, failure("refused", "not_applied", "NOAUTH")]) {
      const { attempts } = createManualClock();
      const { send } = reading(LOST, final);
      const error = await thrownBy(attemptRead(attempts, send));
      expect([error.fault, error.storeCode]).toEqual([final.fault, final.storeCode]);
      expect(error.outcome).toBe("unknown");
    }
  });

  it("is not retried when the deadline leaves no time", async ({ expect }) => {
    const { attempts, pass } = createManualClock({ deadlineMs: 700 });
    const { send, timeouts } = reading(LOST);
    const slow = async (timeoutMs: number) => {
      pass(500);
      return send(timeoutMs);
    };
    await thrownBy(attemptRead(attempts, slow));
    expect(timeouts.length).toBe(1);
  });

  it("does not retry after a bug", async ({ expect }) => {
    const { attempts } = createManualClock();
    const { send, timeouts } = reading(new TypeError("bug"));
    await expect(attemptRead(attempts, send)).rejects.toThrow(TypeError);
    expect(timeouts.length).toBe(1);
  });
});
