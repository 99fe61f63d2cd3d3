import { expect, it } from "vitest";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { type Blame, searchBatch } from "./batch-search.ts";

const BATCH = Array.from({ length: 100 }, (_, n) => n);

/** `respond` gets a call's items and its number, from 1, and returns null if it succeeds. */
async function search(
  respond: (items: readonly number[], call: number) => Blame | null,
  { random = (): number => 0, isLastDelivery = (_item: number): boolean => false } = {},
) {
  const calls: (readonly number[])[] = [];
  const done: number[] = [];
  const retries: { readonly items: readonly number[]; readonly after: readonly number[] }[] = [];
  await searchBatch(BATCH, {
    random,
    isLastDelivery,
    async call(items) {
      const blame = respond(items, calls.push(items));
      if (blame === null) done.push(...items);
      const retry = async (failed: readonly number[]) => {
        if (failed.length > 0) retries.push({ items: failed, after: items });
      };
      return blame && { items, blame, retry };
    },
  });
  return { calls, done, retries, retried: retries.map(({ items }) => items) };
}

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

it("stops searching when an outage begins halfway", async () => {
  const { calls, done, retried } = await search((_, call) => (call === 2 ? null : "unknown"));
  expect([done, retried.map(({ length }) => length)]).toEqual([[0], [...Array(9).fill(1), 90]]);
  expect(calls.length).toBeLessThan(30);
});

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
      { random, isLastDelivery: (item) => last.has(item) },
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
