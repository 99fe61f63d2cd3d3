import * as fc from "fast-check";
import { describe, it } from "vitest";
import { SEQUENCES_PER_MS } from "../../shared/protocols/sharding-replica/sequence.ts";
import { STRIPES } from "../../shared/protocols/sharding-replica/shard-map.ts";
import { parseSession, SESSION_CHARACTERS_MAX, Session } from "./consistency-token.ts";

const NOW = 1_800_000_000_000 * SEQUENCES_PER_MS;
const DAY = 24 * 60 * 60 * 1_000 * SEQUENCES_PER_MS;

const sight = fc.record({
  incarnation: fc.nat(12),
  stripe: fc.nat(STRIPES - 1),
  sequence: fc.integer({ min: NOW - 30 * DAY, max: NOW }),
});

function sessionOf(sights: readonly { incarnation: number; stripe: number; sequence: number }[]) {
  const session = new Session();
  for (const { incarnation, stripe, sequence } of sights)
    session.saw(incarnation, stripe, sequence);
  return session;
}

describe("Session", () => {
  it("never requires less than it has seen, even after it was serialized and parsed", async ({
    expect,
  }) => {
    await fc.assert(
      fc.property(fc.array(sight, { maxLength: 2_000 }), fc.nat(), (sights, epoch) => {
        const session = sessionOf(sights);
        session.servedBy(epoch);
        const text = session.toString();
        expect(text.length).toBeLessThanOrEqual(SESSION_CHARACTERS_MAX);
        const read = parseSession(text);
        expect(read?.epoch).toBe(epoch);
        expect(read?.toString()).toBe(text);
        for (const { incarnation, stripe, sequence } of sights) {
          expect(read?.needs(incarnation, stripe)).toBeGreaterThanOrEqual(sequence);
        }
      }),
      { numRuns: 50 },
    );
  });

  it("remembers every stripe of four primaries", ({ expect }) => {
    const sights = Array.from({ length: 4 * STRIPES }, (_, index) => ({
      incarnation: index % 4,
      stripe: Math.floor(index / 4),
      sequence: NOW - Math.floor((index * DAY) / 256),
    }));
    const read = parseSession(sessionOf(sights).toString());
    for (const { incarnation, stripe, sequence } of sights) {
      expect(read?.needs(incarnation, stripe)).toBe(sequence);
    }
  });

  it("reads one of five shards only from its primary when all their stripes were seen", ({
    expect,
  }) => {
    const sights = Array.from({ length: 5 * STRIPES }, (_, index) => ({
      incarnation: 1 + (index % 5),
      stripe: Math.floor(index / 5),
      sequence: NOW - Math.floor((index * DAY) / 320),
    }));
    const read = parseSession(sessionOf(sights).toString());
    const needs = [1, 2, 3, 4, 5].map((incarnation) => read?.needs(incarnation, 0));
    expect(needs.filter((sequence) => sequence === Number.POSITIVE_INFINITY)).toHaveLength(1);
  });

  it("reports when a primary that it has seen no longer exists", ({ expect }) => {
    const session = sessionOf([
      { incarnation: 1, stripe: 0, sequence: 5 },
      { incarnation: 2, stripe: 0, sequence: 7 },
    ]);
    expect(session.keepOnly(new Set([1, 2, 3]))).toBe(false);
    expect(session.keepOnly(new Set([2, 3]))).toBe(true);
    expect([session.needs(1, 0), session.needs(2, 0)]).toEqual([0, 7]);
  });

  it("reports a loss when it has seen more primaries than fit into its token", ({ expect }) => {
    const incarnations = Array.from({ length: 1_000 }, (_, index) => index + 1);
    const session = sessionOf(
      incarnations.map((incarnation) => ({ incarnation, stripe: 0, sequence: NOW })),
    );
    const read = parseSession(session.toString());
    expect(read?.keepOnly(new Set(incarnations))).toBe(true);
    expect(read?.toString()).toBe(new Session().toString());
  });

  it("keeps the time of an expiry until no clock can be behind it", ({ expect }) => {
    const nowMs = 1_800_000_000_000;
    const behind = { atMs: nowMs, nowMs: nowMs - 500 };
    const session = sessionOf([{ incarnation: 1, stripe: 0, sequence: nowMs * 8 - 80 }]);
    expect(session.isOver(behind)).toBe(false);
    const unchanged = session.toString();
    expect(session.isOver({ atMs: nowMs, nowMs })).toBe(true);
    const read = parseSession(session.toString());
    expect([read?.isOver(behind), read?.needs(1, 0)]).toEqual([true, nowMs * 8 - 80]);
    expect(parseSession(unchanged)?.isOver(behind)).toBe(false);
    session.saw(1, 0, (nowMs + 20_000) * 8);
    expect(parseSession(session.toString())?.isOver(behind)).toBe(false);
  });

  it("is parsed only from a valid token", async ({ expect }) => {
    const text = sessionOf([{ incarnation: 1, stripe: 0, sequence: NOW }]).toString();
    for (const broken of ["", "A", "%", text.slice(0, -2), `${text}AAAA`, "x".repeat(3_000)]) {
      expect(parseSession(broken), broken).toBeNull();
    }
    await fc.assert(
      fc.property(fc.base64String(), (text) => {
        const session = parseSession(text);
        if (session !== null) expect(parseSession(session.toString())).not.toBeNull();
      }),
    );
  });
});
