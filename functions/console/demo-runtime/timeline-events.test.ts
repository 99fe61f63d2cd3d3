import { afterEach, it, vi } from "vitest";
import { Trace } from "./timeline-events.ts";

afterEach(() => vi.restoreAllMocks());

it("a bar continues from poll to poll, and starts again after a gap", ({ expect }) => {
  const trace = new Trace();
  const now = vi.spyOn(performance, "now");
  for (const [atMs, colour] of ["red", "red", null, null, "red", "blue"].entries()) {
    now.mockReturnValue(atMs);
    trace.bar("node", colour);
  }
  expect(trace.ticksOf("node")).toEqual([
    { atMs: 0, untilMs: 2, colour: "red" },
    { atMs: 4, untilMs: 5, colour: "red" },
    { atMs: 5, untilMs: Number.POSITIVE_INFINITY, colour: "blue" },
  ]);
});

it("a lane retains only its latest 300 ticks", ({ expect }) => {
  const trace = new Trace();
  for (let tick = 0; tick <= 300; tick += 1) trace.tick("key", String(tick));
  expect(trace.ticksOf("key")).toHaveLength(300);
  expect(trace.ticksOf("key")[0]).toMatchObject({ colour: "1" });
});
