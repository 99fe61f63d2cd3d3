/**
 * @module
 * Contract tests for the write guarantees that all patterns share. Each pattern runs them with a driver for its most
 * frequent write (`functions/<pattern>/test/writes.redis.test.ts`). The stores are real, and are reached through
 * `faults/faulty-link.ts`.
 */
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import type { Outcome } from "../../shared/kernel/errors.ts";
import type { RedisPort } from "../../shared/redis/port.ts";
import { FaultyLink, TIMEOUT_MS } from "./faults/faulty-link.ts";
import { useBareRedis } from "./stores/use-test-stores.ts";

export interface WriteDriver {
  /** Sets the pattern up for one test, so that its writes go through `link`. `redis` is the bare store. */
  open(link: FaultyLink, redis: RedisPort): Promise<Writes>;
  /** What a write costs without faults. */
  readonly cost: { readonly roundTrips: number; readonly requests: number };
  /** The number of requests before the first one that can apply the write. Default: 0. */
  readonly preparingRequests?: number;
  /** If set, explains why a write may have no effect when all responses are lost, even though the store accepted it. */
  readonly needsResponse?: string;
}

export interface Writes {
  /** Prepares a write of something that no other write touches. */
  next(): Promise<Write>;
  /** Makes the store full or frees it again. By default, this sets Redis's memory limit. */
  setFull?(isFull: boolean): Promise<unknown>;
}

export interface Write {
  /**
   * Sends the write, and asserts that the result is that of a first write. A failure is returned, or thrown with its
   * `outcome`.
   */
  send(deadlineMs: number): Promise<Outcome>;
  timesApplied(): Promise<number>;
}

/** Longer than the 500 ms timeout of a write's first attempt. */
const LATE_MS = 700;
const LONG_MS = 10_000;
/** A short deadline, for tests that wait for it in real time. */
const SHORT_MS = 400;

export const FAULTS = {
  "loses its response": { kind: "drop-response" },
  "loses its request": { kind: "drop-request" },
  "is answered with garbage": { kind: "garbage" },
  "is answered with an error": { kind: "error" },
  "is delivered twice": { kind: "duplicate", delayMs: 0 },
  "is answered too late": { kind: "delay-response", delayMs: LONG_MS },
  "arrives after the second attempt": { kind: "delay", delayMs: LONG_MS },
} as const;

type Fault = (typeof FAULTS)[keyof typeof FAULTS] & { readonly skip?: number };

/** Runs a call, and injects the fault into one of its requests. */
export async function withFault<Result>(
  link: FaultyLink,
  fault: Fault,
  call: () => Promise<Result>,
): Promise<Result> {
  link.faults.add({ target: "*", count: 1, ...fault });
  const result = await link.run(call);
  expect(link.faults.list(), "the fault has hit").toEqual([]);
  return result;
}

export function describeWrites(name: string, driver: WriteDriver): void {
  describe(name, () => {
    const redis = useBareRedis();
    const fillRedis = (isFull: boolean) => redis.direct.config("SET", "maxmemory", Number(isFull));
    let current: Fixture;
    const fixture = () => current;
    beforeEach(async () => {
      const link = new FaultyLink();
      const { next, setFull = fillRedis } = await driver.open(link, redis.port);
      current = { link, next, setFull };
      // Warm up the isolate's caches.
      expect(await (await next()).send(LONG_MS)).toBe("applied");
    });
    itCosts(fixture, driver);
    itSurvivesOneFault(fixture, driver);
    itEndsUnknown(fixture, driver);
    itReportsTrueOutcomes(fixture, driver);
    itHandlesFullStore(fixture);
  });
}

/** The fixture of one test. */
interface Fixture extends Required<Writes> {
  readonly link: FaultyLink;
}

function itCosts(fixture: () => Fixture, { cost }: WriteDriver): void {
  it(`costs what it should (round trips: ${cost.roundTrips}, requests: ${cost.requests})`, async () => {
    expect(await runWrite(fixture(), await fixture().next(), LONG_MS)).toBe("applied");
    expect(fixture().link.spent).toEqual(cost);
  });
}

function itSurvivesOneFault(fixture: () => Fixture, { cost }: WriteDriver): void {
  for (const [what, fault] of Object.entries(FAULTS)) {
    it(`counts once when any of its requests ${what}`, async () => {
      for (let skip = 0; skip < cost.requests; skip += 1) {
        const write = await fixture().next();
        const outcome = await withFault(fixture().link, { ...fault, skip }, () =>
          write.send(LONG_MS),
        );
        await fixture().link.deliverLate();
        expect([outcome, await write.timesApplied()], `request ${skip}`).toEqual(["applied", 1]);
      }
    });
  }
}

function itEndsUnknown(fixture: () => Fixture, driver: WriteDriver): void {
  const { preparingRequests: skip = 0, needsResponse } = driver;
  const counts = needsResponse === undefined ? "once" : `at most once (${needsResponse})`;
  it(`is reported as unknown when every response is lost, and counts ${counts}`, async () => {
    const write = await fixture().next();
    fixture().link.faults.add({ target: "*", kind: "drop-response", skip });
    expect(await runWrite(fixture(), write, LONG_MS)).toBe("unknown");
    expect(needsResponse === undefined ? [1] : [0, 1]).toContain(await write.timesApplied());
  });

  it("is reported as unknown by its deadline when every copy is late, and never takes effect then", async () => {
    const { link } = fixture();
    const write = await fixture().next();
    link.faults.add({ target: "*", kind: "delay", delayMs: LONG_MS, skip });
    expect(await runWrite(fixture(), write, SHORT_MS)).toBe("unknown");
    expect(link.tookMs).toBeLessThanOrEqual(SHORT_MS + TIMEOUT_MS);
    await link.holdLate()();
    expect(await write.timesApplied()).toBe(0);
  });
}

const POSSIBLE = { applied: [1], not_applied: [0], unknown: [0, 1] } as const;

function itReportsTrueOutcomes(fixture: () => Fixture, { cost }: WriteDriver): void {
  it("reports a true outcome each of 300 times, under all faults at once", {
    tags: ["exhaustive", "race"],
  }, async () => {
    const { link } = fixture();
    const probability = 0.2 / cost.roundTrips;
    const kinds = ["drop-request", "drop-response", "garbage", "error", "delay", "delay-response"];
    for (const [seed, kind] of kinds.entries()) {
      const delayed = kind.startsWith("delay") ? { delayMs: LATE_MS } : {};
      link.faults.add({ target: "*", kind, probability, seed, ...delayed });
    }
    link.faults.add({ target: "*", kind: "duplicate", delayMs: 30, probability: 0.3 });
    const results: { readonly write: Write; readonly outcome: Outcome }[] = [];
    const held: (() => Promise<void>)[] = [];
    while (results.length < 300) {
      const write = await fixture().next();
      const outcome = await runWrite(fixture(), write, 900);
      results.push({ write, outcome });
      if (outcome === "applied") await link.deliverLate();
      else held.push(link.holdLate());
    }
    for (const deliver of held) await deliver();
    for (const [at, { write, outcome }] of results.entries()) {
      expect(POSSIBLE[outcome], `write ${at}: ${outcome}`).toContain(await write.timesApplied());
    }
    expect(results.filter(({ outcome }) => outcome === "applied").length).toBeGreaterThan(100);
    expect(results.filter(({ outcome }) => outcome === "unknown").length).toBeGreaterThan(0);
  });
}

function itHandlesFullStore(fixture: () => Fixture): void {
  it("is not applied by a full store, says so, and counts once when there is space again", async () => {
    const write = await fixture().next();
    onTestFinished(async () => void (await fixture().setFull(false)));
    await fixture().setFull(true);
    expect(await runWrite(fixture(), write, LONG_MS)).toBe("not_applied");
    await fixture().setFull(false);
    expect(await write.timesApplied()).toBe(0);
    expect(await write.send(LONG_MS)).toBe("applied");
    expect(await write.timesApplied()).toBe(1);
  });
}

function runWrite({ link }: Fixture, write: Write, deadlineMs: number): Promise<Outcome> {
  return link.run(() =>
    write.send(deadlineMs).catch((error: unknown) => {
      if (error instanceof Error && "outcome" in error) return error.outcome as Outcome;
      throw error;
    }),
  );
}

/**
 * Builds a write to a new key, for patterns with versions. A duplicate application is detectable: it would be reported
 * as an update, or leave a different version than the one returned.
 */
export function firstWrite(record: {
  put(
    deadlineMs: number,
  ): Promise<{ readonly kind: string; readonly version?: string | null } | Outcome>;
  /** Returns the stored version, or null if the key does not exist. */
  version(): Promise<string | null>;
}): Write {
  let returnedVersion: string | null = null;
  return {
    async send(deadlineMs) {
      const written = await record.put(deadlineMs);
      if (typeof written === "string") return written;
      expect(written).toMatchObject({ kind: "written", isCreated: true, isReplayed: false });
      returnedVersion = written.version ?? null;
      return "applied";
    },
    async timesApplied() {
      const stored = await record.version();
      if (stored === null) return 0;
      return returnedVersion === null || returnedVersion === stored ? 1 : 2;
    },
  };
}
