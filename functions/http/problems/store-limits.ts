/**
 * @module
 * What a caller is told when a database refuses everybody until somebody changes its plan, its settings or a secret.
 */
import { SUBREQUESTS } from "../../../shared/kernel/errors.ts";
import { MAX_REQUESTS } from "../../../shared/redis/classify-error.ts";
import type { Problem } from "./problem-reply.ts";

type StoreLimit = Pick<Problem, "detail" | "retryable" | "retryAfterMs">;

export const USED_UP: StoreLimit = {
  detail:
    "The plan or the budget of the Redis database allows no further commands until next month. Change the plan in the Upstash console, or raise the budget.",
  retryable: false,
  retryAfterMs: 60_000,
};

/** Somebody must do something first. */
const closed = (detail: string): StoreLimit => ({ detail, retryable: false, retryAfterMs: 60_000 });

const WRONG_DATABASE_URL = closed(
  "Neon does not know the database, the user or the password in DATABASE_URL. Copy the connection string from the Neon console, and set the secret again.",
);

/** By the `storeCode` of an UpstreamError (`classify-error.ts` of each store). */
export const STORE_LIMITS: ReadonlyMap<string | null, StoreLimit> = new Map([
  [
    "QUOTA",
    closed(
      "The Neon project has used up an amount of its plan, such as compute time or data transfer, until next month. Change the plan in the Neon console.",
    ),
  ],
  [
    "FREE_TIER",
    closed(
      "The Cloudflare account has used up what the Free plan allows Durable Objects, until midnight UTC. Change to the Workers Paid plan.",
    ),
  ],
  [
    SUBREQUESTS,
    {
      detail:
        "One request has made more subrequests than the Workers plan allows, which is 50 on the Free plan. Ask for less at once, or change to the Workers Paid plan.",
    },
  ],
  ["DISABLED", closed("The Neon endpoint is disabled. Enable it in the Neon console.")],
  [
    "NOT_ALLOWED",
    closed("Neon allows only some addresses. Remove the IP allow list in the Neon console."),
  ],
  ["NO_ENDPOINT", WRONG_DATABASE_URL],
  ["28P01", WRONG_DATABASE_URL],
  ["3D000", WRONG_DATABASE_URL],
  [
    "53100",
    {
      detail:
        "The Postgres database is full and takes no writes. Delete data, or change to a plan with more capacity.",
    },
  ],
  [
    "WRONGPASS",
    closed(
      "The Redis database does not know its token. Copy it from the Upstash console, and set the secret again.",
    ),
  ],
  [MAX_REQUESTS, USED_UP],
  [
    "MAX_REQUEST_SIZE",
    {
      detail: "The Redis database takes no request of this size. Send less at once.",
      retryable: false,
    },
  ],
  [
    "OOM",
    {
      detail:
        "The Redis database is full and takes no writes. Delete data, or change to a plan with more capacity.",
    },
  ],
]);
