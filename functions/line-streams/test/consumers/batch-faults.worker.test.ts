/** Runs `handleAll` through a seeded mix of bad messages, rate limits, outages, timeouts, evictions and deploys, on the Free plan. */
import { afterEach, beforeEach, it, vi } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { seededRandom } from "../../../../shared/kernel/seeded-random.ts";
import { PermanentError, RetryAfterError } from "../../consumers/index.ts";
import { createBatchedTopic, limitSubrequests, numbered, skipWaits } from "./batch-fixture.ts";
import { until } from "./fixture.ts";

const COUNT = 96;
const DEFECTS = ["throws", "throws", "permanent", "fails", "hangs", "crashes"] as const;
/** The faults of the destination and the platform. An outage lasts for several calls. */
const FAULTS = ["outage", "timeout", "eviction", "greed"] as const;

const RETRY_AFTER_MS = 60;
/** Deploys arrive during waits. An eviction stands for one that interrupts a call. */
const DEPLOYS_MAX = 12;

/**
 * A limit of a few calls in each window, of which other clients may take some or all. A window begins with its first
 * rejection, so a stalled machine changes nothing. The delay that it names does not depend on the window.
 */
function drawRateLimit(random: () => number, windowMs = RETRY_AFTER_MS, clock = Date.now) {
  const callsPerWindow = 2 + Math.floor(random() * 6);
  const othersShare = random() < 0.3 ? 0 : 0.5 * random();
  // Several long windows in a row would be an outage.
  const takenChance = windowMs === RETRY_AFTER_MS ? othersShare : 0;
  let callsLeft = 0;
  let opensAtMs: number | undefined;
  const limit = {
    rejections: 0,
    earlyCalls: 0,
    check() {
      if (opensAtMs !== undefined && clock() >= opensAtMs) {
        callsLeft = random() < takenChance ? 0 : Math.ceil(callsPerWindow * (1 - othersShare));
        opensAtMs = undefined;
      }
      if (opensAtMs !== undefined) limit.earlyCalls += 1;
      callsLeft -= 1;
      if (callsLeft >= 0) return;
      limit.rejections += 1;
      // A timer may fire slightly early by this clock.
      opensAtMs ??= clock() + windowMs - 10;
      throw new RetryAfterError("Too many requests", RETRY_AFTER_MS);
    },
  };
  return limit;
}

beforeEach(() => void [spyOnLog("warn"), spyOnLog("error")]);
afterEach(() => void vi.restoreAllMocks());

it.for([
  { seed: 1, maxDeliveries: 1, windowMs: RETRY_AFTER_MS },
  { seed: 2, maxDeliveries: 2, windowMs: RETRY_AFTER_MS },
  { seed: 3, maxDeliveries: 3, windowMs: RETRY_AFTER_MS },
  { seed: 4, maxDeliveries: 1, windowMs: 60_000 },
  { seed: 5, maxDeliveries: 2, windowMs: 240_000 },
])(
  "handles every good message, and dead-letters only bad ones while the destination is up: %j",
  { tags: ["race"], timeout: 120_000 },
  async ({ seed, maxDeliveries, windowMs }, { expect }) => {
    const random = seededRandom(seed);
    const pick = (count: number) => Math.floor(random() * count);
    const defects = new Map(DEFECTS.map((defect, at) => [at * 16 + pick(16), defect]));
    const runStart = pick(COUNT);
    for (const { payload } of numbered(1 + pick(COUNT - runStart), runStart))
      if (!defects.has(payload)) defects.set(payload, "throws");
    let deploys = 0;
    // A long window takes dozens of waits.
    const deployChance = windowMs === RETRY_AFTER_MS ? 0.3 : 0.01;
    const clock = skipWaits(() => {
      if (deploys === DEPLOYS_MAX || (deploys > 0 && random() > deployChance)) return;
      deploys += 1;
      return () => plan.state?.storage.sync().then(crash);
    });
    const limit = drawRateLimit(random, windowMs, clock);
    // Each fault strikes once at the start, and then at random.
    const firstFaults = [...FAULTS];
    const laterFaults = [...FAULTS, ...FAULTS];
    function nextFault() {
      const faults = firstFaults.length > 0 ? firstFaults : random() < 0.2 ? laterFaults : [];
      return faults.splice(pick(faults.length), 1)[0];
    }
    const reached = new Set<string>();
    const stored = new Set<unknown>();
    const dead = new Set<unknown>();
    /** The good messages whose last delivery met an outage in a call of their own, by ID. */
    const outageVictims = new Map<string, number>();
    let outageCalls = 0;
    let hasCrashed = false;

    function crash() {
      hasCrashed = true;
      plan.state?.abort();
    }
    const isDone = () => new Set([...stored, ...dead]).size === COUNT;
    const hang = () => new Promise(() => {});

    const { topic, group, object, calls, restart, drained, deadPayloads } = createBatchedTopic({
      maxDeliveries,
      batchSize: 25,
      timeoutMs: 20,
      onDeadLetter: ({ payload }) => dead.add(payload),
      // It awaits nothing, so a stalled machine adds no timeout.
      handleAll(messages) {
        limit.check();
        const isLast = messages.some(({ deliveries }) => deliveries === maxDeliveries);
        // No fault begins in a message's very last call, where it could not be told from a defect.
        const lastAlone = isLast && messages.length === 1 ? messages[0] : undefined;
        const fault = lastAlone ? undefined : nextFault();
        if (fault) reached.add(fault);
        if (fault === "outage") outageCalls = 2 + pick(6);
        if (defects.has(Number(lastAlone?.payload))) outageCalls = 0;
        plan.spend(fault === "greed" ? 51 : 1 + pick(6));
        if (fault === "eviction") return crash();
        if (fault === "timeout") return hang();
        outageCalls -= 1;
        if (outageCalls >= 0 && lastAlone)
          outageVictims.set(lastAlone.id, Number(lastAlone.payload));
        if (outageCalls >= 0) throw new Error("The destination is down");
        for (const { payload, fail } of messages) {
          const defect = defects.get(Number(payload));
          if (defect) reached.add(defect);
          if (defect === "throws") throw new Error("Bad row");
          if (defect === "permanent") throw new PermanentError("Bad row");
          if (defect === "hangs") return hang();
          if (defect === "crashes") return crash();
          if (defect === "fails") fail(new Error("Bad row"));
        }
        for (const { payload } of messages) if (!defects.has(Number(payload))) stored.add(payload);
      },
    });
    const plan = limitSubrequests(object());
    await topic.sendAll(numbered(COUNT));
    while (!isDone() || hasCrashed) {
      const callCount = calls.length;
      await until(() => hasCrashed || isDone() || calls.length > callCount);
      if (!hasCrashed) continue;
      hasCrashed = false;
      plan.sent = -Infinity;
      await restart();
    }
    plan.end();
    await drained();

    const victims = [...outageVictims].filter(([, payload]) => !stored.has(payload));
    expect(new Set(await deadPayloads())).toEqual(
      new Set([...defects.keys(), ...new Map(victims).values()]),
    );
    outageCalls = 0;
    laterFaults.length = 0;
    if (victims.length > 0) await group.redrive({ ids: victims.map(([id]) => id) });
    await drained();
    expect(await deadPayloads()).toEqual([...defects.keys()].toSorted((a, b) => a - b));
    expect(stored.size).toBe(COUNT - defects.size);
    expect(reached).toEqual(new Set([...DEFECTS, ...FAULTS]));
    expect(plan.rejected).toBeGreaterThan(0);
    expect(deploys).toBeGreaterThan(1);
    expect(limit.rejections).toBeGreaterThan(0);
  },
);

it.for([1, 2, 3, 4, 5, 6])(
  "handles every good message by its third delivery, and never defies the rate limit: seed %i",
  { tags: ["race"], timeout: 120_000 },
  async (seed, { expect }) => {
    const random = seededRandom(seed);
    // The runs cover more with each seed, up to all but one message.
    const length = Math.ceil(((COUNT - 1) * seed) / 6 - (seed < 6 ? 10 * random() : 0));
    const start = Math.floor(random() * (COUNT - length + 1));
    const isBad = (payload: unknown) =>
      Number(payload) >= start && Number(payload) < start + length;
    const limit = drawRateLimit(random);
    const stored = new Map<unknown, number>();
    const { topic, group, calls, deadPayloads } = createBatchedTopic({
      handleAll(messages) {
        limit.check();
        if (messages.some(({ payload }) => isBad(payload))) throw new Error("Bad row");
        for (const { payload, deliveries } of messages) stored.set(payload, deliveries);
      },
    });
    await topic.sendAll(numbered(COUNT).map((message) => ({ ...message, key: "one partition" })));
    const isLate = () =>
      calls.flat().some(({ payload, deliveries }) => !isBad(payload) && deliveries > 3);
    while (stored.size < COUNT - length && !isLate()) {
      const callCount = calls.length;
      await until(() => calls.length > callCount || stored.size === COUNT - length);
    }
    await group.pause();
    const goodDead = (await deadPayloads()).filter((payload) => !isBad(payload));
    expect([isLate(), goodDead, limit.earlyCalls]).toEqual([false, [], 0]);
    expect(limit.rejections).toBeGreaterThan(0);
  },
);
