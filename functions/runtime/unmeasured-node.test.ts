import { describe, it } from "vitest";
import { roundTripEstimator } from "../../shared/kernel/store-calls/round-trip-time.ts";
import { nodeTimeoutMaxMs } from "./unmeasured-node.ts";

/** The limit for a call of 300 ms to `node/a`, after one response from each of these databases. */
function limitAfter(responses: Readonly<Record<string, number>>): number {
  const databases = new Map(
    ["redis", "node/a", "node/b"].map((name) => [name, { roundTrip: roundTripEstimator() }]),
  );
  for (const [name, ms] of Object.entries(responses)) databases.get(name)?.roundTrip.observe(ms);
  return nodeTimeoutMaxMs(databases, "node/a", 300);
}

describe("a node that has never responded", () => {
  it("gets the same timeout as the other nodes", ({ expect }) => {
    expect([limitAfter({ "node/b": 2 }), limitAfter({ "node/b": 250 })]).toEqual([300, 750]);
  });

  it("keeps its own timeout while no other node is known, and once it has responded", ({
    expect,
  }) => {
    const limits = [{}, { redis: 2 }, { "node/a": 250, "node/b": 2 }].map(limitAfter);
    expect(limits).toEqual(Array(3).fill(Number.POSITIVE_INFINITY));
  });
});
