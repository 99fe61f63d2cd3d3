/**
 * @module
 * Lets a test assert on the lines that it caused. Test files share a process or an isolate, and therefore a console, to
 * which the timers and alarms of earlier tests keep writing.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { type Mock, onTestFinished, vi } from "vitest";
import { isolateWide } from "../../shared/kernel/isolate-wide.ts";

interface LogScope {
  readonly claims: string[];
}

/** The scope of the test that started the running code. */
const origin = new AsyncLocalStorage<LogScope>();
let current: LogScope = { claims: [] };

export function runInLogScope<T>(runTest: () => T): T {
  current = { claims: [] };
  return origin.run(current, runTest);
}

/**
 * Silences one level of the console until the test ends. The returned mock receives only the test's own lines: those
 * that are logged in its async context, and those that it has claimed with {@link claimLinesAbout}.
 */
export function spyOnLog(level: "log" | "warn" | "error"): Mock<typeof console.log> {
  // Otherwise, a store failure in an earlier test would throttle this test's warning.
  if (level === "warn") isolateWide("failure-warnings@1", () => new Map()).clear();
  const scope = current;
  const ownLines = vi.fn<typeof console.log>();
  const spy = vi.spyOn(console, level).mockImplementation((...parts) => {
    const isClaimed = scope.claims.some((text) => String(parts[0]).includes(text));
    if (isClaimed || origin.getStore() === scope) ownLines(...parts);
  });
  onTestFinished(() => spy.mockRestore());
  return ownLines;
}

/**
 * Counts the lines that contain `text` as this test's. A Durable Object, or a Worker that is called through its
 * binding, runs outside the test's async context, so its lines can be recognized only by their text. Pass one that
 * no other test logs, such as a unique name.
 */
export function claimLinesAbout(text: string): void {
  current.claims.push(text);
}
