import { describe, it } from "vitest";
import { computeLag, parseRedriven } from "./lag.ts";

const GROUP = { name: "mails", revision: "r1" };

function lagBehind(lastId: string, unread: number, mark: string, { isTruncated = false } = {}) {
  return computeLag(
    GROUP,
    [{ partition: 0, lastId, unread, isTruncated }],
    [parseRedriven(mark, "5-0")],
  );
}

describe("the lag of a group", () => {
  it("sums its partitions, and is inexact if any partition is", ({ expect }) => {
    const reads = [0, 1].map((partition) => ({
      partition,
      lastId: "9-0",
      unread: 3,
      isTruncated: false,
    }));
    expect(computeLag(GROUP, reads, [])).toEqual({ lag: 6, lagIsExact: true });
    const [first] = reads;
    if (!first) throw new Error("two partitions");
    const cut = { ...first, unread: 1_000, isTruncated: true };
    expect(computeLag(GROUP, [first, cut], [])).toEqual({ lag: 1_003, lagIsExact: false });
  });

  it("counts its own redriven messages, and not those of others", ({ expect }) => {
    const mark = (group: string) => `0-0 0;20-0 20-9 10 ${group}`;
    expect(lagBehind("9-0", 12, mark("mails r1"))).toEqual({ lag: 12, lagIsExact: true });
    expect(lagBehind("9-0", 12, mark("bills r1"))).toEqual({ lag: 2, lagIsExact: true });
    expect(lagBehind("9-0", 12, mark("mails r0"))).toEqual({ lag: 2, lagIsExact: true });
  });

  it("accounts for redriven messages that the group has already skipped", ({ expect }) => {
    const mark = "0-0 0;20-0 20-9 10 bills r1";
    expect(lagBehind("20-9", 2, mark)).toEqual({ lag: 2, lagIsExact: true });
    expect(lagBehind("20-3", 8, mark)).toEqual({ lag: 2, lagIsExact: true });
    expect(lagBehind("20-3", 8, "0-0 0;20-0 21-9 10 bills r1")).toEqual({
      lag: 0,
      lagIsExact: false,
    });
  });

  it("excludes deleted messages, and is a lower bound once redrive calls are no longer listed", ({
    expect,
  }) => {
    expect(lagBehind("0-0", 7, "0-0 0;2-0 4-0 3 bills r1")).toEqual({ lag: 7, lagIsExact: true });
    expect(lagBehind("9-0", 7, "8-0 3")).toEqual({ lag: 7, lagIsExact: true });
    expect(lagBehind("6-0", 7, "8-0 3")).toEqual({ lag: 4, lagIsExact: false });
  });
});
