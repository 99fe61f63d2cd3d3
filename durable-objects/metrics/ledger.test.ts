import { describe, it } from "vitest";
import { Ledger, SOURCES_MAX } from "./ledger.ts";

const HOUR_MS = 60 * 60_000;

const batch = (source: string, trips = 1) => ({ source, sequence: 1, delta: { a: { trips } } });

function storedText(ledger: Ledger, nowMs: number): string {
  let stored = "";
  ledger.store(nowMs, (text) => {
    stored = text;
  });
  return stored;
}

describe("the ledger of all counts", () => {
  it("evicts the sequence numbers of isolates that were silent for an hour", ({ expect }) => {
    const ledger = new Ledger(null);
    ledger.add(batch("old"), 0);
    ledger.add(batch("new"), 1);
    const text = storedText(ledger, HOUR_MS);
    expect([text.includes('"old"'), text.includes('"new"')]).toEqual([false, true]);
    expect(ledger.totals).toEqual({ a: { trips: 2 } });
  });

  it("tracks a bounded number of isolates, keeping the most recently active", ({ expect }) => {
    const ledger = new Ledger(null);
    for (let i = 0; i <= SOURCES_MAX; i += 1) ledger.add(batch(`isolate-${i}`), 0);
    ledger.add(batch("isolate-0"), 0);
    const text = storedText(ledger, 0);
    expect([text.includes('"isolate-0"'), text.includes('"isolate-1"')]).toEqual([true, false]);
  });

  it("does not count a failed write as stored", ({ expect }) => {
    const ledger = new Ledger(null);
    ledger.add(batch("a"), 0);
    const write = () => {
      throw new Error("full");
    };
    expect(() => ledger.store(0, write)).toThrow("full");
    expect(ledger.lastStoredSequence("a")).toBe(0);
    storedText(ledger, 0);
    expect(ledger.lastStoredSequence("a")).toBe(1);
  });
});
