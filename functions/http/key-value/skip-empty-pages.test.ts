import { describe, it } from "vitest";
import { DEADLINE_MS, slowWorld } from "../../../shared/kernel/test/manual-clock.ts";
import { keysUntilFound, type NamesQuery, skipEmptyPages } from "./skip-empty-pages.ts";

/** A list with one entry at `place`. Each scan takes `lookMs`. */
function listWith({ place = 0, end = 1_000, lookMs = 100 }) {
  const { attempts, pass } = slowWorld();
  const looks: number[] = [];
  const look = async (from: number | null) => {
    const at = from ?? 0;
    looks.push(at);
    pass(lookMs);
    return { items: at === place ? ["entry"] : [], next: at === end ? null : at + 1 };
  };
  return { deadline: attempts.deadline, look, looks };
}

describe("a list", () => {
  it("looks once where it finds something", async ({ expect }) => {
    const { deadline, look, looks } = listWith({ place: 0 });
    expect(await skipEmptyPages(deadline, look)).toEqual({ items: ["entry"], next: 1 });
    expect(looks).toEqual([0]);
  });

  it("goes on behind what it does not show, to the entry or to its end", async ({ expect }) => {
    const found = listWith({ place: 9 });
    expect(await skipEmptyPages(found.deadline, found.look)).toEqual({
      items: ["entry"],
      next: 10,
    });
    const none = listWith({ place: -1, end: 5 });
    expect(await skipEmptyPages(none.deadline, none.look)).toEqual({ items: [], next: null });
  });

  it("says how far it came when a quarter of its time is left", async ({ expect }) => {
    const { deadline, look } = listWith({ place: 500 });
    expect(await skipEmptyPages(deadline, look)).toEqual({ items: [], next: 15 });
    expect(deadline.remainingMs()).toBe(DEADLINE_MS / 4);
  });

  it("says how far it came when a further look fails, but not when the first does", async ({
    expect,
  }) => {
    const { deadline, look } = listWith({ place: 500 });
    const failing = async (from: number | null) => {
      if (from === 3) throw new Error("the store does not answer");
      return await look(from);
    };
    expect(await skipEmptyPages(deadline, failing)).toEqual({ items: [], next: 3 });
    const again = skipEmptyPages(deadline, (from: number | null) => failing(from ?? 3));
    await expect(again).rejects.toThrow("does not answer");
  });
});

describe("a list of names, most of which are deleted", () => {
  it("takes many at once after it has found nothing, and returns as many keys as were asked for", async ({
    expect,
  }) => {
    const { deadline } = slowWorld().attempts;
    const asked: NamesQuery[] = [];
    const look = async (names: NamesQuery) => {
      asked.push(names);
      if (names.after === null) return { items: [], next: "b" };
      return { items: ["x", "y", "z"].map((key) => ({ key })), next: null };
    };
    const wanted = { after: null, limit: 2, valueBytes: 4_000_000 };
    expect(await keysUntilFound(deadline, wanted, look)).toEqual({
      items: [{ key: "x" }, { key: "y" }],
      next: "y",
    });
    expect(asked).toEqual([wanted, { after: "b", limit: 1_000, valueBytes: 256 * 1_024 }]);
  });
});
