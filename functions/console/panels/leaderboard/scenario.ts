/**
 * @module
 * Fifty players send their results to a board. After each round, the whole board is compared with the locally computed
 * totals, which would reveal a result that counted twice.
 */
import { signal } from "@preact/signals";
import { newId } from "../../../../shared/client/platform/new-id.ts";
import type { DemoContext } from "../../demo-runtime/demo-context.ts";
import { unwrap } from "../../view/unwrap.ts";
import { countWrongRanks, type Points, type RankedEntry, withResult } from "./expected-ranking.ts";

/** The player who represents the user. */
export const ME = "You";
export const PLAYERS = (
  `${ME} Ada Aiko Amir Ana Ben Bo Carla Chen Cleo Dan Dara Eva Emil Fay Finn Gia Hana Hugo Ida Ines Ivan Jana Jay Joy Kai ` +
  "Kim Lea Leo Lin Luz Mara Max Mei Mia Nico Nina Noor Olga Omar Otto Pia Rao Rita Ravi Sam Sara Tom Uma Zoe"
).split(" ");

type Result = Pick<RankedEntry, "member" | "score">;

const randomUpTo = (max: number) => 1 + Math.floor(Math.random() * max);
const randomResultsForAll = (max: number) =>
  PLAYERS.map((member) => ({ member, score: randomUpTo(max) }));
const randomResult = () => ({
  member: PLAYERS[randomUpTo(PLAYERS.length) - 1] ?? ME,
  score: randomUpTo(100),
});

export class Players {
  readonly description = signal("The players are joining the board …");
  /** The board's entries, best first. Empty until every player has a result. */
  readonly entries = signal<readonly RankedEntry[]>([]);
  /** The number of positions that differ from the expected ranking. */
  readonly wrong = signal(0);
  /** Whether the board disappeared after it had accepted results. */
  readonly isLost = signal(false);
  readonly results = signal(0);
  readonly requests = signal(0);
  readonly #context: DemoContext;
  readonly #path: { readonly board: string };
  #points: Points = new Map();
  #lastRound: Promise<unknown> = Promise.resolve();

  constructor(context: DemoContext) {
    this.#context = context;
    this.#path = { board: context.prefix };
    context.addCleanup("DELETE /leaderboard/boards/{board}", { path: this.#path });
    const round = () =>
      this.entries.value.length === 0
        ? this.#createBoard()
        : this.#play([randomResult(), randomResult()], 1);
    context.every(700, () => this.#runSerially(round));
  }

  get myPlace(): number | undefined {
    return this.entries.value.find(({ member }) => member === ME)?.rank;
  }

  playAll(): Promise<void> {
    this.description.value = "50 players play, and each sends its result twice …";
    return this.#playAndDescribe(
      randomResultsForAll(100),
      2,
      "50 results arrived twice, and each counted once.",
    );
  }

  playMine(): Promise<void> {
    this.description.value = "You have won, and your phone sends the result 5 times …";
    const results = [{ member: ME, score: 200 }];
    return this.#playAndDescribe(results, 5, "Your result arrived 5 times and counted once.");
  }

  #playAndDescribe(results: readonly Result[], times: number, claim: string): Promise<void> {
    return this.#runSerially(async () => {
      const from = this.myPlace;
      await this.#play(results, times);
      const to = this.myPlace;
      const moved = from === to ? `stayed at rank ${to}` : `went from rank ${from} to rank ${to}`;
      this.description.value = `**${claim}** You ${moved}.`;
    });
  }

  /** Creates the board. The players start with enough points that a single result does not reshuffle the ranking. */
  async #createBoard(): Promise<void> {
    const { kv, withRetries } = this.#context;
    this.isLost.value = this.results.value > 0;
    this.#points = new Map();
    const body = { order: "desc", mode: "increment", tie: "member" } as const;
    const board = { path: this.#path, body };
    await unwrap(withRetries(() => kv.request("PUT /leaderboard/boards/{board}", board)));
    await this.#play(randomResultsForAll(1_000), 1);
    this.description.value =
      "50 players collect points, and you are one of them. Phones resend a result when they get no response. It must count only once.";
  }

  /** Sends each result `times` times at once, and then compares the board. */
  async #play(results: readonly Result[], times: number): Promise<void> {
    const { kv, withRetries } = this.#context;
    const path = this.#path;
    const sent = results.flatMap((body) => {
      const submission = { path, body, idempotencyKey: newId() };
      const send = () =>
        withRetries(() => kv.request("POST /leaderboard/boards/{board}/scores", submission));
      this.#points = withResult(this.#points, body.member, body.score);
      return Array.from({ length: times }, send);
    });
    await Promise.all(sent);
    this.results.value += results.length;
    this.requests.value += sent.length;
    const top = { path, query: { limit: PLAYERS.length } };
    const { data } = await withRetries(() =>
      kv.request("GET /leaderboard/boards/{board}/top", top),
    );
    this.entries.value = data?.entries ?? [];
    if (data !== undefined) this.wrong.value = countWrongRanks(data.entries, this.#points);
  }

  /** Serializes the rounds, so that no result is in flight while the board is compared. */
  #runSerially(work: () => Promise<void>): Promise<void> {
    const done = this.#lastRound.then(work);
    this.#lastRound = done.catch(() => undefined);
    return done;
  }
}
