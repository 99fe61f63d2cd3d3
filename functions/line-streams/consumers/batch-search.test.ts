import { expect, it } from "vitest";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { type Blame, searchBatch } from "./batch-search.ts";

const BATCH = Array.from({ length: 100 }, (_, n) => n);

/** `respond` gets a call's items and its number, from 1, and returns null if it succeeds. */
async function search(
  respond: (items: readonly number[], call: number) => Blame | null,
  {
    random = (): number => 0,
    isLastDelivery = (_item: number): boolean => false,
    deliveriesOf = (_item: number): number => 1,
    durationMs = 0,
    isFallingBehind = false,
  } = {},
) {
  const calls: (readonly number[])[] = [];
  const done: number[] = [];
  const retries: { readonly items: readonly number[]; readonly after: readonly number[] }[] = [];
  const batch = BATCH.map((n) => ({ n, deliveries: deliveriesOf(n) }));
  const numbers = (messages: readonly { n: number }[]) => messages.map(({ n }) => n);
  await searchBatch(batch, {
    random,
    isFallingBehind,
    isLastDelivery: ({ n }) => isLastDelivery(n),
    async call(messages) {
      const items = numbers(messages);
      const blame = respond(items, calls.push(items));
      if (blame === null) done.push(...items);
      const retry = async (failed: readonly { n: number }[]) => {
        if (failed.length > 0) retries.push({ items: numbers(failed), after: items });
      };
      return blame && { items: messages, blame, durationMs, retry };
    },
  });
  return { calls, done, retries, retried: retries.map(({ items }) => items) };
}

const rejecting = (isBad: (item: number) => boolean) => (items: readonly number[]) =>
  items.some(isBad) ? "unknown" : null;

it("finds a bad message anywhere in at most 16 calls, and retries no other", async () => {
  for (const bad of BATCH.slice(1)) {
    const { calls, retried } = await search((items) => (items.includes(bad) ? "unknown" : null));
    expect(retried).toEqual([[bad]]);
    expect(calls.length).toBeLessThanOrEqual(16);
  }
});

it.for([
  ["unknown", 2],
  ["destination", 1],
] as const)("retries the whole batch in an outage whose blame is %s", async ([blame, count]) => {
  const { calls, retried } = await search(() => blame);
  expect([calls.length, retried]).toEqual([count, [BATCH]]);
});

it.for([
  { durationMs: 30_000, loneRetries: 9 },
  { durationMs: 1_000, loneRetries: 28 },
  { durationMs: 10, loneRetries: 98 },
])(
  "ends a search that meets an outage after a minute, or ten lone failures if that is later: %j",
  async ({ durationMs, loneRetries }) => {
    const respond = (_: unknown, call: number) => (call === 2 ? null : "unknown");
    const { calls, done, retried } = await search(respond, { durationMs });
    expect([done, retried.map(({ length }) => length)]).toEqual([
      [0],
      [...Array(loneRetries).fill(1), 99 - loneRetries],
    ]);
    expect((calls.length - 2) * durationMs).toBeLessThanOrEqual(Math.max(65_000, 25 * durationMs));
  },
);

it("gets past a run of any length", async () => {
  for (let length = 1; length < 99; length += 1) {
    const isBad = (item: number) => item >= 1 && item <= length;
    const { done } = await search(rejecting(isBad), { durationMs: 200 });
    expect(done).toEqual(BATCH.filter((item) => !isBad(item)));
  }
});

it("tries the messages that have never failed first", async () => {
  const isBad = (item: number) => item < 90;
  const deliveriesOf = (item: number) => (isBad(item) ? 2 : 1);
  for (const draw of [0, 0.5, 0.999]) {
    const { calls } = await search(rejecting(isBad), { deliveriesOf, random: () => draw });
    expect(
      calls
        .slice(1, 3)
        .flat()
        .toSorted((a, b) => a - b),
    ).toEqual(BATCH.slice(90));
  }
});

it.for([
  { deliveries: 2, durationMs: 0, callCount: 2 },
  { deliveries: 3, durationMs: 0, callCount: 101 },
  { deliveries: 3, durationMs: 30_000, callCount: 11 },
  { deliveries: 4, durationMs: 0, callCount: 2 },
])(
  "gives each message its own try on the third delivery, unless that is slow: %j",
  async ({ deliveries, durationMs, callCount }) => {
    const settings = { deliveriesOf: () => deliveries, durationMs };
    const { calls, done } = await search(
      rejecting((item) => item < 99),
      settings,
    );
    expect([calls.length, done]).toEqual([callCount, callCount > 100 ? [99] : []]);
  },
);

it.for([
  { deliveries: 2, isFallingBehind: true, callCount: 4 },
  { deliveries: 3, isFallingBehind: true, callCount: 62 },
  { deliveries: 9, isFallingBehind: true, callCount: 4 },
  { deliveries: 10, isFallingBehind: true, callCount: 62 },
  { deliveries: 2, isFallingBehind: false, callCount: 62 },
])(
  "spends a limited rate on new messages rather than on retries: %j",
  async ({ deliveries, isFallingBehind, callCount }) => {
    const isBad = (item: number) => item < 30;
    const { calls, done } = await search(rejecting(isBad), {
      isFallingBehind,
      deliveriesOf: (item) => (isBad(item) ? deliveries : 1),
      isLastDelivery: (item) => isBad(item) && deliveries === 10,
    });
    expect([calls.length, done.length]).toEqual([callCount, 70]);
  },
);

it("does not take a run of bad messages for an outage once a call has succeeded", async () => {
  const isBad = (item: number) => item % 10 > 4;
  const { done } = await search((items) => (items.some(isBad) ? "unknown" : null));
  expect(done).toEqual(BATCH.filter((item) => !isBad(item)));
});

it("does not take many permanent failures for an outage", async () => {
  const { done } = await search((items) => (items.some((item) => item < 99) ? "messages" : null));
  expect(done).toEqual([99]);
});

it("tries last deliveries alone only until one succeeds", async () => {
  const { calls, retried } = await search((_, call) => (call <= 3 ? "unknown" : null), {
    isLastDelivery: () => true,
  });
  expect(calls.map(({ length }) => length)).toEqual([100, 1, 1, 1, 97]);
  expect(retried).toEqual([[0], [1]]);
});

it("settles each message once, and fails a last delivery only alone, whatever the calls return", async () => {
  const BLAMES = ["unknown", "unknown", "messages", "destination"] as const;
  let lastFailures = 0;
  for (let seed = 1; seed <= 300; seed += 1) {
    const random = seededRandom(seed);
    const [failureRate, lastRate] = [random(), random()];
    const last = new Set(BATCH.filter(() => random() < lastRate));
    const { calls, done, retries, retried } = await search(
      () => (random() < failureRate ? (BLAMES[Math.floor(random() * 4)] ?? null) : null),
      {
        random,
        isLastDelivery: (item) => last.has(item),
        deliveriesOf: () => 1 + Math.floor(random() * 4),
        durationMs: 5_000 * random() ** 3,
        isFallingBehind: random() < 0.5,
      },
    );
    expect([...done, ...retried.flat()].toSorted((a, b) => a - b)).toEqual(BATCH);
    expect(calls.length).toBeLessThan(3 * BATCH.length);
    for (const { items, after } of retries) {
      const dead = items.filter((item) => last.has(item));
      if (dead.length > 0) expect(after, `seed ${seed}`).toEqual(dead);
      expect(dead.length).toBeLessThanOrEqual(1);
      lastFailures += dead.length;
    }
  }
  expect(lastFailures).toBeGreaterThan(100);
});
