import { describe, it } from "vitest";
import type { Operation } from "./history.ts";
import { timelinePage } from "./timeline.ts";

type Drawn = Operation<string, string>;

const operation = (client: string, call: string, startedAt: number, at: number | null): Drawn => ({
  client,
  key: "k",
  call,
  startedAt,
  ended: at === null ? null : { at, answer: `answer of ${call}` },
});

const wording = { call: String, answer: String, unit: "ms" };

/** The CSS classes and the grid area of a call's box. */
const barOf = (page: string, call: string) => {
  const found = new RegExp(`class="([^"]*)" style="grid-area:([^"]*)"><b>${call}</b>`).exec(page);
  return { classes: found?.[1]?.split(" ") ?? [], area: found?.[2] };
};

describe("a timeline", () => {
  const [write, slow, lost, stale] = [
    operation("a", "write", 100, 101),
    operation("b", "slow", 101, 60_000),
    operation("c", "lost", 102, null),
    operation("a", "stale", 102, 103),
  ];
  const violation = { key: "k", operations: [write, stale], reason: "it went back" };
  const page = timelinePage(violation, [write, slow, lost, stale], wording);

  it("has a row for each client and a column for each moment", ({ expect }) => {
    expect([...page.matchAll(/class="client"[^>]*>(\w+)</g)].map(([, name]) => name)).toEqual([
      "a",
      "b",
      "c",
    ]);
    expect([...page.matchAll(/class="time"[^>]*>([^<]+)</g)].map(([, label]) => label)).toEqual([
      "0 ms",
      "1 ms",
      "2 ms",
      "3 ms",
      "59900 ms",
    ]);
  });

  it("draws two calls in a common column if and only if they overlap in time", ({ expect }) => {
    expect(barOf(page, "write").area).toBe("2/2/auto/4");
    expect(barOf(page, "slow").area).toBe("3/3/auto/7");
    expect(barOf(page, "stale").area).toBe("2/4/auto/6");
  });

  it("marks contradicting calls, and leaves the box of a call without a response open", ({
    expect,
  }) => {
    expect(barOf(page, "stale").classes).toEqual(["call", "marked"]);
    expect(barOf(page, "slow").classes).toEqual(["call"]);
    expect(barOf(page, "lost")).toEqual({ classes: ["call", "open"], area: "4/4/auto/-1" });
    expect(page).toContain("it went back");
  });

  it("draws only the nearest other calls, and none on another key", ({ expect }) => {
    const others = Array.from({ length: 100 }, (_, place) =>
      operation("n", `other-${place}-`, 200 + place, 200.5 + place),
    );
    const elsewhere = { ...operation("z", "elsewhere", 100, 101), key: "l" };
    const crowded = timelinePage(violation, [elsewhere, ...others], wording);
    expect(crowded.match(/<b>other-/g)).toHaveLength(24);
    expect(crowded).toContain("other-0-");
    expect(crowded).not.toContain("elsewhere");
  });

  it("escapes values and loads nothing from elsewhere", ({ expect }) => {
    const script = "<script src='https://example.com/x.js'></script>";
    const hostile = { ...violation, key: script, operations: [operation(script, script, 0, 1)] };
    const drawn = timelinePage(hostile, [], wording);
    expect(drawn).not.toContain("<script");
    expect(drawn).not.toMatch(/<(?:link|img|iframe)|url\(|@import/);
  });
});
