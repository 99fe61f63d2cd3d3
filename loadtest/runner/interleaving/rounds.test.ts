import { describe, it } from "vitest";
import { randomStream } from "../../protocol/random.ts";
import { playConcurrentRounds, playRounds } from "./rounds.ts";

/** Plays three patterns of 1,000 requests and a reference, on a clock that each request advances by `requestMs`. */
async function play(requestMs: number) {
  const turns: { name: string; round: number; requests: number }[] = [];
  const sentBy = (name: string) =>
    turns.reduce((sum, turn) => sum + (turn.name === name ? turn.requests : 0), 0);
  let nowMs = 0;
  const player = (name: string) => ({
    isDone: () => sentBy(name) >= 1_000,
    async play(round: number, requests: number) {
      turns.push({ name, round, requests });
      nowMs += requests * requestMs;
    },
  });
  const clock = { random: randomStream(1), nowMs: () => nowMs };
  await playRounds(["a", "b", "c"].map(player), player("reference"), clock);
  const inRound = (round: number) => turns.filter((turn) => turn.round === round);
  return { turns, sentBy, inRound };
}

describe("the rounds", () => {
  it("give everyone one turn each, in changing order", async ({ expect }) => {
    const { inRound } = await play(1);
    const orders = Array.from({ length: 20 }, (_, round) => inRound(round).map(({ name }) => name));
    for (const order of orders) expect(order.toSorted()).toEqual(["a", "b", "c", "reference"]);
    expect(new Set(orders.map(String)).size).toBeGreaterThan(10);
  });

  it("give the reference a tenth of the patterns' requests", async ({ expect }) => {
    const { sentBy } = await play(1);
    expect(sentBy("reference")).toBe(Math.floor((sentBy("a") * 3) / 10));
  });

  it("shrink to two seconds if the target is slow", async ({ expect }) => {
    const { inRound } = await play(100);
    const requests = inRound(10).reduce((sum, turn) => sum + turn.requests, 0);
    expect(requests).toBeGreaterThan(10);
    expect(requests).toBeLessThanOrEqual(20);
  });
});

describe("concurrent rounds", () => {
  it("spread the reference's requests until the slowest pattern is done", async ({ expect }) => {
    const player = (perRound: number, total: number) => {
      const slices: number[] = [];
      const sent = () => slices.reduce((sum, count) => sum + count, 0);
      return { perRound, slices, sent, isDone: () => sent() >= total };
    };
    const [fast, slow, reference] = [player(20, 1_000), player(10, 1_000), player(20, 200)];
    await playConcurrentRounds(
      { patterns: [fast, slow], reference },
      async (_, grants) => {
        for (const [one, requests] of grants) one.slices.push(Math.min(one.perRound, requests));
      },
      randomStream(1),
    );
    expect([fast, slow, reference].map(({ slices }) => slices.length)).toEqual([50, 100, 99]);
    expect(reference.sent()).toBe(199);
  });
});
