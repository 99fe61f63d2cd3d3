import { describe, it } from "vitest";
import { seededRandom } from "../../../kernel/seeded-random.ts";
import { VoterHealth } from "../voter-health.ts";

const VOTERS = [{ id: "a" }, { id: "b" }, { id: "c" }];
const USUAL_MS = 4;
const START_MS = 1_000_000;

/** A process that has queried every voter often. */
function acquainted() {
  const peers = new VoterHealth();
  const random = seededRandom(1);
  for (let at = 0; at < 90; at += 1) peers.succeeded(VOTERS[at % 3]?.id ?? "", USUAL_MS, START_MS);
  const orderAt = (nowMs: number) =>
    peers
      .inOrder(VOTERS, nowMs, random)
      .map(({ id }) => id)
      .join("");
  return { peers, orderAt };
}

describe("the order in which voters are queried", () => {
  it("skips each voter equally often while all are fast", ({ expect }) => {
    const { orderAt } = acquainted();
    const spared = { a: 0, b: 0, c: 0 };
    for (let call = 0; call < 3_000; call += 1)
      spared[orderAt(START_MS)[2] as "a" | "b" | "c"] += 1;
    for (const count of Object.values(spared)) expect(count).toBeGreaterThan(900);
  });

  it("ends with a late voter, which one call per second retries", ({ expect }) => {
    const { peers, orderAt } = acquainted();
    peers.succeeded("b", 200, START_MS);
    const orders = (nowMs: number) => Array.from({ length: 9 }, () => orderAt(nowMs).indexOf("b"));
    expect(orders(START_MS + 999)).toEqual(Array(9).fill(2));
    expect(orders(START_MS + 1_000)).toEqual([0, ...Array(8).fill(2)]);
    expect(orders(START_MS + 1_999)).toEqual(Array(9).fill(2));
    peers.succeeded("b", USUAL_MS, START_MS + 2_000);
    expect(orders(START_MS + 2_000)).not.toEqual(Array(9).fill(2));
  });
});

describe("the time after which a voter is late", () => {
  it("follows the usual round-trip time, within its bounds", ({ expect }) => {
    const { peers } = acquainted();
    expect(peers.timeoutMs).toBeCloseTo(3 * USUAL_MS, 0);
    for (let at = 0; at < 90; at += 1) peers.succeeded("a", 60, START_MS);
    expect(peers.timeoutMs).toBeCloseTo(180, -1);
    for (let at = 0; at < 90; at += 1) peers.succeeded("a", 350, START_MS);
    expect(peers.timeoutMs).toBeCloseTo(350 + 300, -1);
    for (let at = 0; at < 900; at += 1) peers.succeeded("a", 0, START_MS);
    expect(peers.timeoutMs).toBe(10);
  });

  it("hardly changes when one of three needs 200 ms", ({ expect }) => {
    const { peers } = acquainted();
    for (let at = 0; at < 900; at += 1) {
      for (const { id } of VOTERS) peers.succeeded(id, id === "b" ? 200 : USUAL_MS, START_MS);
    }
    expect(peers.timeoutMs).toBeLessThan(30);
  });
});

describe("a voter that counts as unavailable", () => {
  it("has not responded for ten seconds, however often it was queried", ({ expect }) => {
    const { peers } = acquainted();
    const isAwayAfter = (ms: number) => peers.isUnavailable("b", START_MS + ms);
    peers.failed("b", START_MS);
    peers.failed("b", START_MS + 9_000);
    expect([isAwayAfter(9_999), isAwayAfter(10_000)]).toEqual([false, true]);
    peers.succeeded("b", 200, START_MS + 10_000);
    expect(isAwayAfter(60_000)).toBe(false);
  });
});

describe("the clock of a voter", () => {
  it("is estimated from the fastest reply, for ten seconds or until one of the clocks changes", ({
    expect,
  }) => {
    const peers = new VoterHealth();
    const aheadMs = 5_000;
    const result = (sentAtMs: number, tookMs: number, ahead = aheadMs) =>
      peers.recordTime("a", {
        nowMs: sentAtMs + tookMs / 2 + ahead,
        sentAtMs,
        receivedAtMs: sentAtMs + tookMs,
      });
    expect(peers.aheadMs("a", START_MS)).toBeNull();
    result(START_MS, 400);
    expect(peers.aheadMs("a", START_MS + 400)).toBe(aheadMs - 200);
    result(START_MS + 500, 2);
    result(START_MS + 600, 400);
    expect(peers.aheadMs("a", START_MS + 1_000)).toBe(aheadMs - 1);
    expect(peers.aheadMs("a", START_MS + 11_000)).toBeNull();
    result(START_MS + 2_000, 2, -aheadMs);
    expect(peers.aheadMs("a", START_MS + 2_002)).toBe(-aheadMs - 1);
  });
});
