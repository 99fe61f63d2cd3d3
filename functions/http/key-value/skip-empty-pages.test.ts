import { describe, it } from "vitest";
import { createManualClock, DEADLINE_MS } from "../../../shared/kernel/test/manual-clock.ts";
import { listLiveKeys, type NamesQuery, skipEmptyPages } from "./skip-empty-pages.ts";

/** A list with one entry at `place`. Each scan takes `lookMs`. */
function listWith({ place = 0, end = 1_000, lookMs = 100 }) {
  const { attempts, pass } = createManualClock();
  const scans: number[] = [];
  const scan = async (from: number | null) => {
    const at = from ?? 0;
    scans.push(at);
    pass(lookMs);
    return { items: at === place ? ["entry"] : [], next: at === end ? null : at + 1 };
  };
  return { deadline: attempts.deadline, scan, scans };
}

describe("a list", () => {
  it("scans once if it finds something", async ({ expect }) => {
    const { deadline, scan, scans } = listWith({ place: 0 });
    expect(await skipEmptyPages(deadline, scan)).toEqual({ items: ["entry"], next: 1 });
    expect(scans).toEqual([0]);
  });

  it("skips hidden entries until it finds one or reaches the end", async ({ expect }) => {
    const found = listWith({ place: 9 });
    expect(await skipEmptyPages(found.deadline, found.scan)).toEqual({
      items: ["entry"],
      next: 10,
    });
    const none = listWith({ place: -1, end: 5 });
    expect(await skipEmptyPages(none.deadline, none.scan)).toEqual({ items: [], next: null });
  });

  it("returns its cursor when a quarter of its time is left", async ({ expect }) => {
    const { deadline, scan } = listWith({ place: 500 });
    expect(await skipEmptyPages(deadline, scan)).toEqual({ items: [], next: 15 });
    expect(deadline.remainingMs()).toBe(DEADLINE_MS / 4);
  });

  it("returns its cursor if a follow-up scan fails, but throws if the first one does", async ({
    expect,
  }) => {
    const { deadline, scan } = listWith({ place: 500 });
    const failing = async (from: number | null) => {
      if (from === 3) throw new Error("the store does not answer");
      return await scan(from);
    };
    expect(await skipEmptyPages(deadline, failing)).toEqual({ items: [], next: 3 });
    const again = skipEmptyPages(deadline, (from: number | null) => failing(from ?? 3));
    await expect(again).rejects.toThrow("does not answer");
  });
});

describe("a list of names, most of which are deleted", () => {
  it("fetches many names after an empty scan, but returns only the requested number of keys", async ({
    expect,
  }) => {
    const { deadline } = createManualClock().attempts;
    const asked: NamesQuery[] = [];
    const scan = async (names: NamesQuery) => {
      asked.push(names);
      if (names.after === null) return { items: [], next: "b" };
      return { items: ["x", "y", "z"].map((key) => ({ key })), next: null };
    };
    const wanted = { after: null, limit: 2, valueBytes: 4_000_000 };
    expect(await listLiveKeys(deadline, wanted, scan)).toEqual({
      items: [{ key: "x" }, { key: "y" }],
      next: "y",
    });
    expect(asked).toEqual([wanted, { after: "b", limit: 1_000, valueBytes: 256 * 1_024 }]);
  });
});
