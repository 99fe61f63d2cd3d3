import * as z from "zod";
import { implicitConstraint } from "../../http/openapi/implicit-constraint.ts";
import {
  ForeignId,
  Name,
  NextNames,
  namesPageQuery,
  queryInteger,
  TimeZone,
} from "../../http/request/names.ts";
import { Time } from "../../http/request/time.ts";
import { MODES, ORDERS, RANK_MODES, TIES } from "../board-config.ts";
import { decodePosition } from "../board-list.ts";
import { PERIODS } from "../open-rankings.ts";
import { PAGE_ENTRIES_MAX, RADIUS_MAX, RANKS_MAX } from "../read-ranking.ts";
import { RESTORE_MODES } from "../restore-scores.ts";
import { SCORE_MAX } from "../score-encoding.ts";
import { AHEAD_MINUTES_MAX, METADATA_BYTES_MAX } from "../submission.ts";
import { WINDOWS } from "../time-windows.ts";
import { CURSOR_CHARACTERS_MAX } from "./cursor.ts";

/** Maximum number of scores in a batch. */
const SCORES_MAX = 100;

const RADIUS_DEFAULT = 5;
const LIMIT_DEFAULT = 10;
/** Number of entries in a range when `to` is omitted. */
export const RANGE_LENGTH_DEFAULT = 100;

export const BoardParams = z.strictObject({ board: Name });

export const MemberParams = z.strictObject({
  board: Name,
  member: ForeignId.meta({ examples: ["ann"] }),
});

const definitionFields = {
  order: z.enum(ORDERS).meta({
    description: "`desc`: the highest score is the best. `asc`: the lowest score is the best",
  }),
  mode: z.enum(MODES).meta({
    description:
      "What a submission does to a member's score: `set` replaces it, `best` keeps the better one, `increment` adds to it",
  }),
  tie: z.enum(TIES).meta({
    description:
      "Which of two equal scores ranks higher: the one that was reached first (`earliest`), the one that was reached last (`latest`), or the one whose member comes first in byte order (`member`). Resubmitting the same score does not change its position",
  }),
};

const Windows = z.array(z.enum(WINDOWS)).max(WINDOWS.length);

/** Existing clients expect only these two values in responses, so dense ranks use a separate field. */
const RankMode = z.enum(RANK_MODES).exclude(["dense"]).meta({
  description:
    "How ranks are counted. `ordinal`: 1, 2, 3, 4. `competition`: equal scores share the better rank, 1, 2, 2, 4",
});

const Dense = z.literal(true).optional().meta({
  description: "With `rankMode` `competition`: no rank is skipped, 1, 2, 2, 3",
});

const BoardTimeZone = TimeZone.optional().meta({
  description:
    "The IANA time zone at whose midnight windows start, such as `Europe/Berlin`. Default: `UTC`",
});

export const BoardBody = z
  .strictObject({
    order: definitionFields.order.default("desc"),
    mode: definitionFields.mode,
    tie: definitionFields.tie.default("earliest"),
    windows: Windows.refine((windows) => new Set(windows).size === windows.length, {
      error: "must not contain a window twice",
    })
      .transform((windows) => WINDOWS.filter((window) => windows.includes(window)))
      .prefault([])
      .meta({
        ...implicitConstraint({ uniqueItems: true }),
        description: "Rankings by day, ISO week or month, in addition to the all-time ranking",
      }),
    rankMode: RankMode.default("ordinal"),
    dense: Dense,
    timeZone: BoardTimeZone,
  })
  .refine(({ dense, rankMode }) => !dense || rankMode === "competition", {
    error: "requires the rankMode competition",
    path: ["dense"],
  });

export const BoardResponse = z.strictObject({
  board: Name,
  ...definitionFields,
  windows: Windows,
  rankMode: RankMode,
  dense: Dense,
  timeZone: BoardTimeZone,
  revision: z
    .string()
    .meta({ description: "Changes when the board is created and when it is reset" }),
  createdAt: z.int().meta({ description: "Unix time in milliseconds" }),
});

export const BoardsQuery = namesPageQuery((cursor) => decodePosition(cursor) !== null);

export const BoardsResponse = z.strictObject({
  boards: z.array(z.strictObject({ board: Name })),
  cursor: NextNames,
});

const Score = z.int().min(-SCORE_MAX).max(SCORE_MAX);

/** Accepts any JSON number. An out-of-range score is rejected later, with status 422. */
const ScoreInput = z
  .unknown()
  .transform((value, ctx): number => {
    if (typeof value === "number") return value;
    const message = value === undefined ? "is missing" : "must be a number";
    ctx.issues.push({ code: "custom", input: value, message });
    return z.NEVER;
  })
  .meta({ type: "integer", minimum: -SCORE_MAX, maximum: SCORE_MAX });

const Metadata = z.unknown().meta({
  description: `Any JSON value of at most ${METADATA_BYTES_MAX} bytes`,
});

const ScoreBody = z.strictObject({
  member: ForeignId,
  score: ScoreInput.meta({
    description: "With mode `increment`: the amount to add to the member's score",
  }),
  metadata: Metadata.meta({
    description: `Any JSON value of at most ${METADATA_BYTES_MAX} bytes, returned with this score in each ranking where it counts. With mode \`increment\`, all rankings share it. If omitted, the member's all-time metadata is kept, and returned with this score. To change only the metadata, use \`PATCH\` on the member`,
  }).optional(),
});

export const MetadataBody = z.strictObject({
  metadata: Metadata.refine((value) => value !== undefined, "is missing").meta({
    description: `Any JSON value of at most ${METADATA_BYTES_MAX} bytes, returned with the member in every window. It replaces the stored one as a whole`,
  }),
});

const ScoresBody = z.strictObject({
  scores: z.array(ScoreBody).min(1).max(SCORES_MAX),
});

const EarnedAt = Time.meta({
  description: `When the scores were earned, in Unix milliseconds or ISO 8601. They count for all time, and in each window whose current or previous period contains this time. Up to ${AHEAD_MINUTES_MAX} minutes ahead counts as now, and a later time is rejected. Default: now`,
}).optional();

export const SubmitBody = ScoreBody.extend({ at: EarnedAt });

export const SubmitBatchBody = ScoresBody.extend({ at: EarnedAt });

const ALL_TIME_HINT = "Omit both for the all-time ranking";

export const RestoreBody = ScoresBody.extend({
  window: z
    .enum(WINDOWS)
    .optional()
    .meta({ description: `The window of the ranking. ${ALL_TIME_HINT}` }),
  endsAt: z
    .int()
    .optional()
    .meta({
      description: `The period of the window, as the \`endsAt\` that reads return. ${ALL_TIME_HINT}`,
    }),
  mode: z.enum(RESTORE_MODES).optional().meta({
    description:
      "For a member that has a score: `set` (default) replaces it, `keep` leaves it, `best` takes the better one, `add` adds to it",
  }),
  ifScore: Score.nullable().optional().meta({
    description:
      "For one score with mode `set`: fails with `score_changed` unless the member has this score in the ranking, or already has the new one. `null` stands for no score",
  }),
  requestId: Name.optional().meta({
    description: "For `add`: retries within a day are applied once, unless the board is reset",
  }),
})
  .refine(({ window, endsAt }) => (window === undefined) === (endsAt === undefined), {
    error: "must be sent together with window",
    path: ["endsAt"],
  })
  .refine(
    ({ ifScore, mode = "set", scores }) =>
      ifScore === undefined || (mode === "set" && scores.length === 1),
    {
      error: "needs mode set, and exactly one score",
      path: ["ifScore"],
    },
  )
  .refine(({ mode, requestId }) => mode !== "add" || requestId !== undefined, {
    error: "is missing",
    path: ["requestId"],
  });

const Rank = z.int().min(1);
const EndsAt = z.int().optional().meta({
  description:
    "Only with `window`: when the period ends, or has ended. Unix time in milliseconds. Periods end at midnight in the board's time zone, and weeks end on Sunday",
});
const Total = z.int().min(0).meta({ description: "Number of entries in the ranking" });

export const SubmitResponse = z.strictObject({
  applied: z.boolean().meta({
    description:
      "False only with mode `best`, when the score on the board is as good or better. A window may still accept the score",
  }),
  previous: Score.nullable().meta({
    description: "Score of the member before the request; null for a new member",
  }),
  score: Score.meta({ description: "Score of the member after the request" }),
  rank: Rank,
  total: Total,
});

export const SubmitBatchResponse = z.strictObject({
  results: z.array(SubmitResponse).meta({
    description: "In the order of the scores, as if they had been submitted one after another",
  }),
});

const RankingEntry = z.strictObject({
  rank: Rank,
  member: ForeignId,
  score: Score,
  metadata: Metadata.optional(),
});

export const RankResponse = z.strictObject({
  rank: Rank,
  member: ForeignId,
  score: Score,
  total: Total,
  endsAt: EndsAt,
});

export const EntriesResponse = z.strictObject({
  entries: z.array(RankingEntry),
  total: Total,
  endsAt: EndsAt,
});

export const TopResponse = EntriesResponse.extend({
  cursor: z
    .string()
    .nullable()
    .meta({ description: "Send it as `cursor` to read the next page. Null on the last page" }),
});

export const RanksBody = z.strictObject({ members: z.array(ForeignId).min(1).max(RANKS_MAX) });

export const RanksResponse = z.strictObject({
  entries: z.array(
    z.strictObject({ member: ForeignId, rank: Rank.nullable(), score: Score.nullable() }),
  ),
  endsAt: EndsAt,
});

export const RankAmongResponse = z.strictObject({
  entries: z.array(RankingEntry),
  unknown: z
    .array(ForeignId)
    .meta({ description: "Members that are not in this ranking, in the order of the request" }),
  endsAt: EndsAt,
});

export const ResetResponse = z.strictObject({ removed: z.int().min(0) });

const rankingChoiceFields = {
  window: z
    .enum(WINDOWS)
    .optional()
    .meta({ description: "Read the ranking of this window. Default: the all-time ranking" }),
  period: z.enum(PERIODS).optional().meta({
    description: "Which period of the window: the current one (default), or the one before it",
  }),
};

const hasWindowIfPeriod = ({ window, period }: { window?: unknown; period?: unknown }) =>
  period === undefined || window !== undefined;

const NEEDS_WINDOW = { error: "can only be used together with window", path: ["period"] };

export const RankingChoiceQuery = z
  .strictObject(rankingChoiceFields)
  .refine(hasWindowIfPeriod, NEEDS_WINDOW);

export const TopQuery = z
  .strictObject({
    ...rankingChoiceFields,
    limit: queryInteger({ min: 1, max: PAGE_ENTRIES_MAX }).default(LIMIT_DEFAULT),
    cursor: z.string().min(1).max(CURSOR_CHARACTERS_MAX).optional(),
  })
  .refine(hasWindowIfPeriod, NEEDS_WINDOW);

export const AroundQuery = z
  .strictObject({
    ...rankingChoiceFields,
    radius: queryInteger({ min: 0, max: RADIUS_MAX }).default(RADIUS_DEFAULT),
  })
  .refine(hasWindowIfPeriod, NEEDS_WINDOW);

const Position = queryInteger({ min: 1, max: Number.MAX_SAFE_INTEGER });

export const RangeQuery = z
  .strictObject({
    ...rankingChoiceFields,
    from: Position.default(1).meta({
      description:
        "First position, inclusive. Positions count entries from 1, with every `rankMode`",
    }),
    to: Position.optional().meta({
      description: `Last position, inclusive. Default: from + ${RANGE_LENGTH_DEFAULT - 1}`,
    }),
  })
  .refine(hasWindowIfPeriod, NEEDS_WINDOW)
  .refine(({ from, to }) => to === undefined || to >= from, {
    error: "must be at least as large as from",
    path: ["to"],
  })
  .refine(({ from, to }) => to === undefined || to - from < PAGE_ENTRIES_MAX, {
    error: `must be at most from + ${PAGE_ENTRIES_MAX - 1}`,
    path: ["to"],
  });
