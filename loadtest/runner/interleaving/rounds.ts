/**
 * @module
 * Randomized multiple interleaved trials (Abedi and Brecht, 2017). In each round, every pattern sends one short slice of
 * its load, in random order, while the others wait. A change in the machine's speed therefore affects all of them alike.
 *
 * Against a deployment, the patterns mostly wait for the network, so they send their slices at the same time.
 */
import { REQUESTS_PER_REFERENCE } from "../../protocol/reference.ts";
import { sumBy } from "../../statistics/load-numbers.ts";

const SLICE_REQUESTS = { first: 5, max: 50 } as const;
/** Slices shrink until a round is this short. Durable Objects leave memory after ten idle seconds. */
const ROUND_MS_MAX = 2_000;

export interface Player {
  /** Whether it has sent its whole load, or has failed. */
  isDone(): boolean;
  /** Lets it send at most `requests` requests, and resolves when it has stopped. */
  play(round: number, requests: number): Promise<void>;
}

/** Plays rounds until all patterns are done. The reference's requests are spread evenly over theirs. */
export async function playRounds(
  patterns: readonly Player[],
  reference: Player | null,
  { random, nowMs }: { readonly random: () => number; readonly nowMs: () => number },
): Promise<void> {
  let size: number = SLICE_REQUESTS.first;
  let unmatchedRequests = 0;
  for (let round = 0; ; round += 1) {
    const turns = patterns.filter((one) => !one.isDone()).map((one) => [one, size] as const);
    if (turns.length === 0) return;
    unmatchedRequests += turns.length * size;
    const referenceSize = Math.floor(unmatchedRequests / REQUESTS_PER_REFERENCE);
    unmatchedRequests %= REQUESTS_PER_REFERENCE;
    if (reference?.isDone() === false && referenceSize > 0) turns.push([reference, referenceSize]);
    const startMs = nowMs();
    for (const [player, requests] of shuffle(turns, random)) await player.play(round, requests);
    const fitting = Math.floor((size * ROUND_MS_MAX) / Math.max(1, nowMs() - startMs));
    size = Math.max(1, Math.min(SLICE_REQUESTS.max, fitting));
  }
}

/** A player, and the most requests that it may send in a round. */
type Grant<One> = readonly [player: One, requests: number];

/**
 * Plays rounds in which everyone sends at the same time. The journeys end their slices after a second
 * (`protocol/tasks.ts`), so the slowest pattern hardly waits, but it is not known in advance how much each will send.
 * The reference therefore matches what the patterns have sent so far, which makes it last as long as they do.
 */
export async function playConcurrentRounds<One extends { isDone(): boolean; sent(): number }>(
  { patterns, reference }: { readonly patterns: readonly One[]; readonly reference: One | null },
  play: (round: number, grants: readonly Grant<One>[]) => Promise<void>,
  random: () => number,
): Promise<void> {
  for (let round = 0; ; round += 1) {
    const grants = patterns
      .filter((one) => !one.isDone())
      .map((one): Grant<One> => [one, SLICE_REQUESTS.max]);
    if (grants.length === 0) return;
    const due = Math.floor(sumBy(patterns, (one) => one.sent()) / REQUESTS_PER_REFERENCE);
    if (reference?.isDone() === false && due > reference.sent())
      grants.push([reference, due - reference.sent()]);
    // The first requests of a round may queue at the target, so no pattern must always be the last.
    await play(round, shuffle(grants, random));
  }
}

export const shuffle = <Item>(items: readonly Item[], random: () => number): Item[] =>
  items
    .map((item) => ({ item, order: random() }))
    .toSorted((a, b) => a.order - b.order)
    .map(({ item }) => item);
