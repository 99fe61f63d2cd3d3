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

interface Load {
  readonly lanes: number;
  readonly nextBytes: () => number;
  readonly nextSendMs: () => number;
}

/** Runs lanes with endless backlogs for ten simulated minutes. Each asks again as soon as it has sent. */
function simulate({ lanes: length, nextBytes, nextSendMs }: Load) {
  const allowance = new SendAllowance();
  const lanes = Array.from({ length }, () => ({ atMs: 0, bytes: 0, doneAtMs: 0, end() {} }));
  let [sends, peakBytes, longestWaitMs] = [0, 0, 0];
  for (let nowMs = 0; nowMs < 600_000; nowMs += 100) {
    for (const [name, lane] of lanes.entries()) {
      longestWaitMs = Math.max(longestWaitMs, nowMs - lane.doneAtMs);
      if (lane.atMs > nowMs) continue;
      lane.end();
      const bytes = nextBytes();
      const admission = allowance.request(`${name}`, { bytes, nowMs });
      if (admission.kind === "queued") {
        Object.assign(lane, { atMs: nowMs + admission.waitMs, bytes: 0, end() {} });
        continue;
      }
      const atMs = nowMs + nextSendMs();
      Object.assign(lane, { atMs, doneAtMs: atMs, bytes, end: admission.release });
      sends += 1;
      const sendingBytes = lanes.reduce((sum, each) => sum + each.bytes, 0);
      peakBytes = Math.max(peakBytes, sendingBytes);
    }
  }
  return { sendsPerSecond: sends / 600, peakBytes, longestWaitMs };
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
    const random = seededRandom(1);
    const { peakBytes, longestWaitMs } = simulate({
      lanes: 60,
      nextBytes: () => Math.ceil(MIB * (0.1 + 0.9 * random())),
      nextSendMs: () => 10_000 * random(),
    });
    expect(peakBytes).toSatisfy((bytes: number) => bytes > 3 * MIB && bytes <= QUEUE_BYTES_MAX);
    expect(longestWaitMs).toBeLessThan(120_000);
  });

  it.for([
    { lanes: 5, kib: 1_000 },
    { lanes: 60, kib: 1_000 },
    { lanes: 42, kib: 100 },
    { lanes: 100, kib: 60 },
  ])(
    "keeps sending, and starves none of $lanes lanes of $kib KiB",
    ({ lanes, kib }, { expect }) => {
      const bytes = kib * 1_024;
      const result = simulate({ lanes, nextBytes: () => bytes, nextSendMs: () => 100 });
      const fullRate = 10 * Math.floor(QUEUE_BYTES_MAX / bytes);
      expect(result.sendsPerSecond).toBeGreaterThan(0.7 * fullRate);
      expect(result.longestWaitMs).toSatisfy((ms: number) => ms >= 1_000 && ms <= lanes * 1_000);
    },
  );
});
