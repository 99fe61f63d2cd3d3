import { describe, it } from "vitest";
import {
  applyProbe,
  INITIAL_LIVENESS,
  leaderEligibleAtMs,
  nodeTimeoutMs,
  type Probe,
} from "./failure-detector.ts";

const probe = (hasResponded: boolean, rest: Partial<Probe> = {}): Probe => ({
  hasResponded,
  startedAtMs: 1_000,
  endedAtMs: 1_010,
  timeoutMs: 300,
  didMostRespond: true,
  ...rest,
});

const stateAfter = (...probes: readonly Probe[]) =>
  probes.reduce(applyProbe, INITIAL_LIVENESS).state;
const [yes, no] = [probe(true), probe(false)];

describe("a node", () => {
  it("is suspect after one failure, down after two in a row", ({ expect }) => {
    expect([stateAfter(no), stateAfter(no, no), stateAfter(no, yes, no)]).toEqual([
      "suspect",
      "down",
      "suspect",
    ]);
  });

  it("is alive again after two successful probes in a row, not after one", ({ expect }) => {
    expect([
      stateAfter(no, no, yes),
      stateAfter(no, no, yes, no, yes),
      stateAfter(no, no, yes, yes),
    ]).toEqual(["down", "down", "alive"]);
  });

  it("stays alive when the coordinator itself was delayed", ({ expect }) => {
    const late = probe(false, { endedAtMs: 10_000 });
    expect(stateAfter(late, late, late)).toBe("alive");
  });

  it("is not marked down when no node responds", ({ expect }) => {
    const silence = probe(false, { didMostRespond: false });
    expect(stateAfter(silence, silence, silence)).toBe("suspect");
    expect(stateAfter(silence, no)).toBe("down");
  });

  it("leads again after five seconds, and after twice as long when it fails again", ({
    expect,
  }) => {
    const at = (hasResponded: boolean, endedAtMs: number) =>
      probe(hasResponded, { startedAtMs: endedAtMs, endedAtMs });
    const round = (fromMs: number) => [
      at(false, fromMs),
      at(false, fromMs),
      at(true, fromMs + 1_000),
      at(true, fromMs + 1_000),
    ];
    const once = round(1e9).reduce(applyProbe, INITIAL_LIVENESS);
    expect(leaderEligibleAtMs(once)).toBe(1e9 + 6_000);
    const twice = round(1e9 + 20_000).reduce(applyProbe, once);
    expect(leaderEligibleAtMs(twice)).toBe(1e9 + 31_000);
  });

  it("gets a longer timeout when the other nodes are slow", ({ expect }) => {
    expect([
      nodeTimeoutMs([]),
      nodeTimeoutMs([5, 9]),
      nodeTimeoutMs([5, 200]),
      nodeTimeoutMs([9_000]),
    ]).toEqual([300, 300, 800, 2_000]);
  });
});
