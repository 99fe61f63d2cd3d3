import { describe, it } from "vitest";
import { History } from "./history.ts";

function ticking() {
  let now = 0;
  return new History<string, number>(() => {
    now += 1;
    return now;
  });
}

describe("a history", () => {
  it("records when a call began, and when and how it ended", ({ expect }) => {
    const history = ticking();
    const first = history.begin("a", "k", "one");
    const second = history.begin("b", "k", "two");
    second.ended(20);
    first.ended(10);
    expect(history.operations()).toEqual([
      { client: "a", key: "k", call: "one", startedAt: 1, ended: { at: 4, answer: 10 } },
      { client: "b", key: "k", call: "two", startedAt: 2, ended: { at: 3, answer: 20 } },
    ]);
  });

  it("leaves out calls without effect, and counts calls without an outcome as unknown", ({
    expect,
  }) => {
    const history = ticking();
    history.begin("a", "k", "refused").notApplied();
    history.begin("a", "k", "timed out").unknown();
    history.begin("a", "k", "on its way");
    expect(history.operations().map(({ call, ended }) => [call, ended])).toEqual([
      ["timed out", null],
      ["on its way", null],
    ]);
  });

  it("rejects a second outcome for the same call", ({ expect }) => {
    const call = ticking().begin("a", "k", "one");
    call.unknown();
    expect(() => call.ended(1)).toThrow("was reported twice");
    expect(() => call.notApplied()).toThrow("was reported twice");
  });
});
