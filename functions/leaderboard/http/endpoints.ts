import { revisionQuery } from "../../http/definition-revision.ts";
import type { EndpointSpec } from "../../http/endpoint.ts";
import { SCAN_PAGE_DESCRIPTION } from "../../http/key-value/skip-empty-pages.ts";
import { IDEMPOTENCY_KEY } from "../../http/request/headers.ts";
import { JSON_DEPTH_MAX } from "../../http/request/json-depth.ts";
import {
  AroundQuery,
  BoardBody,
  BoardParams,
  BoardResponse,
  BoardsQuery,
  BoardsResponse,
  EntriesResponse,
  MemberParams,
  MetadataBody,
  RangeQuery,
  RankAmongResponse,
  RankingChoiceQuery,
  RankResponse,
  RanksBody,
  RanksResponse,
  ResetResponse,
  RestoreBody,
  SubmitBatchBody,
  SubmitBatchResponse,
  SubmitBody,
  SubmitResponse,
  TopQuery,
  TopResponse,
} from "./schema.ts";

const REPLAY_HEADERS = {
  "Idempotency-Replayed":
    "`true` when this is the stored response to an earlier request with the same Idempotency-Key. A result is stored for 24 hours, or until the board is reset or deleted. A rejection is stored only until its request expires",
};

const STORE_PROBLEMS = { 503: ["redis_unavailable"], 504: ["deadline"] } as const;

const READ_PROBLEMS = {
  404: ["no_such_board"],
  422: ["no_such_window"],
  ...STORE_PROBLEMS,
} as const;

const SUBMIT_PROBLEMS = {
  404: ["no_such_board"],
  409: ["board_full", "metadata_full"],
  413: ["too_large"],
  422: ["score_range", "idempotency_mismatch"],
  503: ["redis_unavailable", "ambiguous"],
  504: ["deadline"],
} as const;

export const PUT_BOARD = {
  operation: "leaderboard.put-board",
  isMain: true,
  summary: "Create a board. Its configuration cannot be changed later",
  scope: "write",
  mutates: true,
  params: BoardParams,
  query: revisionQuery(
    "Ignored, because a board cannot be changed. Accepted for consistency with policies and groups",
  ),
  body: BoardBody,
  example: { order: "desc", mode: "best", tie: "earliest", windows: ["daily"] },
  replies: {
    200: {
      description: "The board already exists, with this configuration",
      schema: BoardResponse,
    },
    201: { description: "The board was created", schema: BoardResponse },
  },
  problems: { 409: ["board_differs"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const LIST_BOARDS = {
  operation: "leaderboard.list-boards",
  summary: "List the boards",
  scope: "read",
  mutates: false,
  query: BoardsQuery,
  replies: {
    200: {
      description: SCAN_PAGE_DESCRIPTION,
      schema: BoardsResponse,
    },
  },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

export const GET_BOARD = {
  operation: "leaderboard.get-board",
  summary: "Read the configuration of a board",
  scope: "read",
  mutates: false,
  params: BoardParams,
  replies: { 200: { description: "The configuration of the board", schema: BoardResponse } },
  problems: { 404: ["no_such_board"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const DELETE_BOARD = {
  operation: "leaderboard.delete-board",
  summary: "Delete a board with all its entries. Succeeds even if the board does not exist",
  scope: "admin",
  mutates: true,
  params: BoardParams,
  replies: { 204: { description: "The board was deleted, or did not exist" } },
  problems: STORE_PROBLEMS,
} as const satisfies EndpointSpec;

export const RESET = {
  operation: "leaderboard.reset",
  summary: "Remove all entries of a board and keep its configuration",
  scope: "admin",
  mutates: true,
  params: BoardParams,
  replies: {
    200: { description: "The number of members that were removed", schema: ResetResponse },
  },
  problems: { 404: ["no_such_board"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const SUBMIT = {
  operation: "leaderboard.submit",
  isMain: true,
  summary: "Submit a score to a board and its windows",
  scope: "write",
  mutates: true,
  params: BoardParams,
  body: SubmitBody,
  example: { member: "ann", score: 120 },
  headers: [IDEMPOTENCY_KEY],
  replies: {
    200: {
      description: "The member's score and its rank in the all-time ranking",
      schema: SubmitResponse,
      headers: REPLAY_HEADERS,
    },
  },
  problems: SUBMIT_PROBLEMS,
} as const satisfies EndpointSpec;

export const SUBMIT_BATCH = {
  operation: "leaderboard.submit-batch",
  summary: "Submit 1 to 100 scores atomically",
  scope: "write",
  mutates: true,
  params: BoardParams,
  body: SubmitBatchBody,
  example: { scores: ["ben", "cleo"].map((member) => ({ member, score: 90 })) },
  headers: [IDEMPOTENCY_KEY],
  replies: {
    200: {
      description: "One result for each score, in the order of the request",
      schema: SubmitBatchResponse,
      headers: REPLAY_HEADERS,
    },
  },
  problems: SUBMIT_PROBLEMS,
} as const satisfies EndpointSpec;

export const RESTORE = {
  operation: "leaderboard.restore",
  summary:
    "Restore or correct 1 to 100 scores in one ranking atomically, regardless of the board's mode",
  scope: "write",
  mutates: true,
  params: BoardParams,
  body: RestoreBody,
  // Metadata is nested two levels deeper than in a single submit, and everything that a submit accepts must be
  // restorable.
  bodyDepthMax: JSON_DEPTH_MAX + 2,
  example: { scores: [{ member: "ann", score: 120 }] },
  replies: {
    204: {
      description: "The scores were restored. Ties are ordered as in the request",
      headers: { "Idempotency-Replayed": "`true` when this requestId was already applied" },
    },
  },
  problems: {
    404: ["no_such_board"],
    409: ["board_full", "metadata_full"],
    412: ["score_changed"],
    413: ["too_large"],
    422: ["score_range", "no_such_window", "no_such_period", "idempotency_mismatch"],
    ...STORE_PROBLEMS,
  },
} as const satisfies EndpointSpec;

export const SET_METADATA = {
  operation: "leaderboard.set-metadata",
  summary:
    "Replace the metadata of a member, such as its nickname. Its scores and ranks do not change",
  scope: "write",
  mutates: true,
  params: MemberParams,
  body: MetadataBody,
  example: { metadata: { name: "Ann" } },
  replies: { 204: { description: "The member has the new metadata in every window" } },
  problems: {
    404: ["no_such_board", "no_such_member"],
    409: ["metadata_full"],
    413: ["too_large"],
    ...STORE_PROBLEMS,
  },
} as const satisfies EndpointSpec;

export const REMOVE_MEMBER = {
  operation: "leaderboard.remove-member",
  summary:
    "Remove a member from a board and from all its windows. Succeeds even if the member does not exist",
  scope: "write",
  mutates: true,
  params: MemberParams,
  replies: {
    204: {
      description:
        "The member and its metadata were removed from all rankings. Responses stored for an Idempotency-Key may retain its id for up to 24 hours",
    },
  },
  problems: { 404: ["no_such_board"], ...STORE_PROBLEMS },
} as const satisfies EndpointSpec;

export const TOP = {
  operation: "leaderboard.top",
  isMain: true,
  summary: "List the top entries, page by page",
  scope: "read",
  mutates: false,
  params: BoardParams,
  query: TopQuery,
  replies: { 200: { description: "One page, best entry first", schema: TopResponse } },
  problems: { ...READ_PROBLEMS, 400: ["bad_cursor", "stale_cursor"] },
} as const satisfies EndpointSpec;

export const RANGE = {
  operation: "leaderboard.range",
  summary: "Read the entries in a range of positions",
  scope: "read",
  mutates: false,
  params: BoardParams,
  query: RangeQuery,
  replies: { 200: { description: "The entries, best entry first", schema: EntriesResponse } },
  problems: READ_PROBLEMS,
} as const satisfies EndpointSpec;

export const RANK = {
  operation: "leaderboard.rank",
  isMain: true,
  summary: "Read the rank and the score of a member",
  scope: "read",
  mutates: false,
  params: MemberParams,
  query: RankingChoiceQuery,
  replies: { 200: { description: "The rank and the score of the member", schema: RankResponse } },
  problems: { ...READ_PROBLEMS, 404: ["no_such_board", "no_such_member"] },
} as const satisfies EndpointSpec;

export const AROUND = {
  operation: "leaderboard.around",
  summary: "Read a member and its neighbours in the ranking",
  scope: "read",
  mutates: false,
  params: MemberParams,
  query: AroundQuery,
  replies: {
    200: {
      description:
        "The member with `radius` entries on each side. Near the top or bottom of the ranking, the other side has more",
      schema: EntriesResponse,
    },
  },
  problems: { ...READ_PROBLEMS, 404: ["no_such_board", "no_such_member"] },
} as const satisfies EndpointSpec;

export const RANKS = {
  operation: "leaderboard.ranks",
  summary: "Read the ranks of 1 to 100 members",
  scope: "read",
  mutates: false,
  params: BoardParams,
  query: RankingChoiceQuery,
  body: RanksBody,
  example: { members: ["ann", "ben"] },
  replies: {
    200: {
      description:
        "In the order of the request. `rank` and `score` are null for a member that is not in the ranking",
      schema: RanksResponse,
    },
  },
  problems: READ_PROBLEMS,
} as const satisfies EndpointSpec;

export const RANK_AMONG = {
  operation: "leaderboard.rank-among",
  summary: "Rank 1 to 100 members among themselves, such as a player and their friends",
  scope: "read",
  mutates: false,
  params: BoardParams,
  query: RankingChoiceQuery,
  body: RanksBody,
  example: { members: ["ann", "ben"] },
  replies: {
    200: {
      description: "Best first. `rank` counts only these members",
      schema: RankAmongResponse,
    },
  },
  problems: READ_PROBLEMS,
} as const satisfies EndpointSpec;
