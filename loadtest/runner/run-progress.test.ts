import { describe, it, onTestFinished, vi } from "vitest";
import type { PlannedSession } from "../plan/plan.ts";
import { RunProgress } from "./run-progress.ts";

const sessions = Array(30).fill({ kind: "throughput" }) as PlannedSession[];

function start(isTTY: boolean, changes = {}) {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const written: string[] = [];
  const out = { isTTY, columns: 50, write: (text: string) => written.push(text) };
  const work = { sessions, scenarios: [], patterns: 10, ...changes };
  return {
    written,
    progress: new RunProgress(work, out as unknown as NodeJS.WriteStream, Date.now),
  };
}

describe("the progress of a run", () => {
  it("is one line per step without a terminal, and its estimate follows the run's pace", ({
    expect,
  }) => {
    const { written, progress } = start(false);
    for (let step = 1; step <= 21; step += 1) {
      progress.beginSessions(`step ${step}`, sessions.slice(0, 1));
      progress.update("warming up", 0.1);
      vi.advanceTimersByTime(48_000);
    }
    expect(written).toHaveLength(21);
    expect(written.at(-1)).toBe("[16:00 elapsed, about 8 min left] step 21\n");
  });

  it("follows a deployment's round trip at first, and then the pace of its load", ({ expect }) => {
    const journey = { meta: { overheadRequests: 0 } };
    const step = (tier: string) =>
      Array(10).fill({ kind: "response", group: tier, tiers: [tier], journey });
    const work = { sessions: [...step("light"), ...step("medium")], roundTripMs: 45 };
    const { written, progress } = start(false, work);
    progress.beginSessions("light", step("light"));
    const setupMs = 30_000;
    vi.advanceTimersByTime(setupMs);
    for (let sent = 1; sent <= 750; sent += 1) {
      vi.advanceTimersByTime(120);
      progress.update("", sent / 1_000);
    }
    expect(written.map((line) => /about (\d+) min/.exec(line)?.[1])).toEqual(["11", "22", "21"]);
  });

  it("is rewritten every second on a terminal, within its width", ({ expect }) => {
    const { written, progress } = start(true);
    progress.beginSessions("step 1", sessions);
    progress.update("warming up", 0);
    vi.advanceTimersByTime(2_000);
    expect(written.at(-1)).toBe("\r\x1b[K[0:02 elapsed, about 12 min left] step 1: warming");
    progress.end();
    expect(vi.getTimerCount()).toBe(0);
  });
});
