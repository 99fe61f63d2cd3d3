/**
 * @module
 * Shorthands for calling the pattern in tests.
 */
import type { CallerOperation } from "../../../shared/kernel/idempotency.ts";
import type { BoardDefinition } from "../board-config.ts";
import { createBoard } from "../board-lifecycle.ts";
import type { RankingChoice } from "../open-rankings.ts";
import { readRange } from "../read-ranking.ts";
import { submitScores } from "../submit-scores.ts";
import type { Fixture } from "./fixture.ts";
import { definitionOf } from "./fixture.ts";

export const ALL_TIME: RankingChoice = { window: undefined, period: "current" };

export function windowed(
  window: RankingChoice["window"],
  period: RankingChoice["period"] = "current",
): RankingChoice {
  return { window, period };
}

export interface SubmitOptions {
  readonly caller?: CallerOperation;
  readonly deadlineMs?: number;
  /** JSON text, applied to every score. */
  readonly metadata?: string;
}

export function createCalls(fixture: Fixture) {
  return {
    /** Creates a board with a unique name. */
    async newBoard(definition: Partial<BoardDefinition> = {}): Promise<string> {
      const name = `board-${crypto.randomUUID()}`;
      const { kind } = await createBoard(fixture.request(), name, definitionOf(definition));
      if (kind !== "created") throw new Error(`the board is ${kind}`);
      return name;
    },

    submit(
      board: string,
      scores: readonly (readonly [member: string, score: number])[],
      { caller, deadlineMs = 10_000, metadata }: SubmitOptions = {},
    ) {
      const submissions = scores.map(([member, score]) => ({
        member,
        score,
        metadata: metadata ?? null,
      }));
      return submitScores(fixture.request({ deadlineMs }), board, submissions, caller ?? null);
    },

    /** The top hundred entries as `member score`, best first. */
    async standings(board: string, choice: RankingChoice = ALL_TIME): Promise<string[]> {
      const page = await readRange(fixture.request(), board, choice, { from: 1, to: 100 });
      if (page.kind !== "page") throw new Error(`cannot read: ${page.kind}`);
      return page.entries.map(({ member, score }) => `${member} ${score}`);
    },
  };
}

export function withIdempotencyKey(
  idempotencyKey: string,
  scope = "scores",
): { caller: CallerOperation } {
  return { caller: { idempotencyKey, scope } };
}
