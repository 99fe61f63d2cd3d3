import { describe, it } from "vitest";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { QUEUE_BYTES_MAX, SendAllowance } from "./send-allowance.ts";

const MIB = 1_024 * 1_024;

/** An allowance whose queue of large groups is full, and the function that ends one of its sends. */
function createFull() {
  const allowance = new SendAllowance();
  const request = (lane: string, bytes = MIB, nowMs = 0) =>
    allowance.request(lane, { bytes, nowMs });
  const [first] = ["a", "b", "c", "d"].map((lane) => request(lane));
  if (first?.kind !== "admitted") throw new Error("The first send was not admitted.");
  return { request, release: first.release };
}

describe("the allowance of an isolate's sends", () => {
  it("gives room to the lane that has waited longest", ({ expect }) => {
    const { request, release } = createFull();
    expect(request("early").kind).toBe("queued");
    release();
    expect([request("a").kind, request("early").kind]).toEqual(["queued", "admitted"]);
  });

  it("lets small groups pass a backlog", ({ expect }) => {
    expect(createFull().request("small", 65_000).kind).toBe("admitted");
  });

  it("takes back the room of an object that was reset", ({ expect }) => {
    const { request } = createFull();
    expect([request("e", MIB, 14_999).kind, request("e", MIB, 15_000).kind]).toEqual([
      "queued",
      "admitted",
    ]);
  });

  it("stays within its bound and serves every lane, while groups change size", ({ expect }) => {
    const [allowance, random] = [new SendAllowance(), seededRandom(1)];
    const lanes = Array.from({ length: 60 }, () => ({ atMs: 0, bytes: 0, sends: 0, end() {} }));
    let peakBytes = 0;
    for (let nowMs = 0; nowMs < 600_000; nowMs += 100) {
      for (const [name, lane] of lanes.entries()) {
        if (lane.atMs > nowMs) continue;
        lane.end();
        const bytes = Math.ceil(MIB * (0.1 + 0.9 * random()));
        const admission = allowance.request(`${name}`, { bytes, nowMs });
        if (admission.kind === "queued") {
          Object.assign(lane, { atMs: nowMs + admission.waitMs, bytes: 0, end() {} });
          continue;
        }
        const atMs = nowMs + 10_000 * random();
        Object.assign(lane, { atMs, bytes, sends: lane.sends + 1, end: admission.release });
        peakBytes = Math.max(
          peakBytes,
          lanes.reduce((sum, each) => sum + each.bytes, 0),
        );
      }
    }
    expect(peakBytes).toSatisfy((bytes: number) => bytes > 3 * MIB && bytes <= QUEUE_BYTES_MAX);
    const sends = lanes.map((lane) => lane.sends);
    expect(Math.min(...sends)).toBeGreaterThan(0.7 * Math.max(...sends));
  });
});
