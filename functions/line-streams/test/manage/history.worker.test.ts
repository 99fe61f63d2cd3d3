/** Mixes the operator's calls with sends, cancellations, lost responses and restarts. The seed chooses the steps. */
import { runDurableObjectAlarm, runInDurableObject } from "cloudflare:test";
import { afterEach, describe, expect, it, vi } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import type { SentMessage } from "../../../../shared/client/patterns/line-streams/methods.ts";
import { seededRandom } from "../../../../shared/kernel/seeded-random.ts";
import { RetryAfterError } from "../../consumers/index.ts";
import { createConsumedTopic, redis } from "../consumers/fixture.ts";

const HOUR_MS = 3_600_000;
const STEPS = 80;
const KEYS = ["a", "b", "c"];

afterEach(() => void vi.restoreAllMocks());

/** Loses about every tenth response about the topic, but not so many in a row that it would be an outage. */
function loseResponses(topic: string, random: () => number) {
  const original = globalThis.fetch;
  const losses = { count: 0, sinceLast: 0 };
  vi.spyOn(globalThis, "fetch").mockImplementation(async (url, init) => {
    const response = await original(url, init);
    const body = String(init?.body);
    if (!body.includes(topic) || !/evalsha/i.test(body)) return response;
    losses.sinceLast += 1;
    if (losses.sinceLast < 6 || random() > 0.2) return response;
    losses.count += 1;
    losses.sinceLast = 0;
    await response.text();
    throw new Error("Network connection lost.");
  });
  return losses;
}

/** The messages are numbers. Every third one fails once, and asks for an hour's delay. */
function startHandler(settings: object) {
  const failed = new Set<unknown>();
  const succeeded = new Set<number>();
  const overlaps: unknown[] = [];
  let runningKeys = new Set<unknown>();
  const consumed = createConsumedTopic({
    ...settings,
    maxDeliveries: 100,
    onError() {},
    async handle({ key, payload }) {
      const running = runningKeys;
      if (running.has(key)) overlaps.push(payload);
      running.add(key);
      await scheduler.wait(20);
      running.delete(key);
      if (Number(payload) % 3 === 0 && !failed.has(payload)) {
        failed.add(payload);
        throw new RetryAfterError("Busy", HOUR_MS);
      }
      succeeded.add(Number(payload));
    },
  });
  /** Also skips the visibility timeouts of the interrupted messages. */
  async function restart() {
    await runInDurableObject(consumed.object(), (_, state) => {
      runningKeys = new Set();
      state.abort();
    }).catch(() => {});
    await consumed.expireDeliveries();
    await redis("HDEL", consumed.groupKeys.group, "quiet");
    await runDurableObjectAlarm(consumed.object());
  }
  return { ...consumed, succeeded, overlaps, restart };
}

/** Returns the possible steps, and the messages that they have put into the topic, in order. */
function createSteps({ topic, restart }: ReturnType<typeof startHandler>, random: () => number) {
  const group = topic.group("g");
  const appended: { n: number; key: string | undefined }[] = [];
  const delayed: { n: number; key: string | undefined; sent: SentMessage }[] = [];
  let deliveriesAtPause: Map<string, number> | null = null;
  const readDeliveries = async () =>
    new Map((await group.inFlight()).messages.map(({ id, deliveries }) => [id, deliveries]));
  const readLag = async () => (await group.waiting()).messages.length;
  let receivedAtPause = 0;
  const pickKey = () => `${KEYS[Math.floor(random() * KEYS.length)]}`;
  const steps = {
    restart,
    async send(n: number) {
      const key = pickKey();
      await topic.send(n, { key });
      appended.push({ n, key });
    },
    async delay(n: number) {
      const key = pickKey();
      delayed.push({
        n,
        key,
        sent: await topic.send(n, { key, delayMs: HOUR_MS, idempotencyKey: `${n}` }),
      });
    },
    async deliverAndCancel() {
      const [message] = delayed.splice(Math.floor(random() * delayed.length), 1);
      if (message === undefined) return;
      const deliver = () => topic.deliverNow(message.sent);
      const cancel = () => topic.cancel(`${message.n}`);
      const [{ applied }, canceled] =
        random() < 0.5
          ? [await deliver(), await cancel()]
          : await Promise.all([deliver(), cancel()]);
      expect(canceled).toEqual({ cancelled: Number(!applied), tooLate: Number(applied) });
      if (applied) appended.push(message);
    },
    async retry() {
      for await (const message of group.inFlight()) await group.retryNow(message);
    },
    async pause() {
      await group.pause();
      if (deliveriesAtPause !== null) return;
      deliveriesAtPause = await readDeliveries();
      receivedAtPause = appended.length - (await readLag());
    },
    async resume() {
      if (deliveriesAtPause !== null) {
        expect(appended.length - (await readLag()), "messages received").toBe(receivedAtPause);
        for (const [id, count] of await readDeliveries())
          expect(count).toBeLessThanOrEqual(deliveriesAtPause.get(id) ?? -1);
      }
      deliveriesAtPause = null;
      await group.resume();
    },
  };
  return { steps, appended, delayed };
}

describe.for([{}, { ordered: true }, { perKey: 1 }])("a history of a group with %j", (settings) => {
  it.for([1, 2])("keeps the guarantees (seed %i)", { tags: ["race"] }, async (seed) => {
    for (const level of ["warn", "error"] as const) spyOnLog(level);
    const random = seededRandom(seed);
    const handler = startHandler(settings);
    const losses = loseResponses(handler.name, seededRandom(seed));
    const { steps, appended, delayed } = createSteps(handler, random);
    const choices = [...Object.values(steps), steps.send, steps.send, steps.delay, steps.resume];
    await steps.send(0);
    for (let n = 1; n <= STEPS; n += 1) await choices[Math.floor(random() * choices.length)]?.(n);
    await steps.resume();
    // A fetch that a restart has interrupted can still reach Redis, and hold its messages for 30 s.
    await expect
      .poll(() => steps.retry().then(handler.stats), { timeout: 90_000 })
      .toMatchObject({ lag: 0, pending: 0, dead: 0 });

    const expected = new Set(appended.map(({ n }) => n));
    expect([handler.succeeded, new Set(handler.payloads())]).toEqual([expected, expected]);
    expect((await handler.topic.delayed()).messages.map(({ payload }) => payload)).toEqual(
      delayed.map(({ n }) => n),
    );
    for (const key of KEYS) {
      const inOrder = appended.filter((message) => message.key === key).map(({ n }) => n);
      expect(
        (await handler.topic.retained({ key })).messages.map(({ payload }) => payload),
      ).toEqual(inOrder);
      if (settings.ordered)
        expect([...handler.succeeded].filter((n) => inOrder.includes(n))).toEqual(inOrder);
    }
    if (settings.perKey) expect(handler.overlaps).toEqual([]);
    expect(losses.count).toBeGreaterThan(0);
  });
});
