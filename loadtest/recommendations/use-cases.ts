/**
 * @module
 * The use cases, the patterns that serve each, and when an alternative is better. This is fixed knowledge, not
 * measurement. Other products and all prices come from `local/costs/`.
 */
import { ALTERNATIVES } from "../../local/costs/alternatives.ts";
import { FIXED_PLANS } from "../../local/costs/prices.ts";
import type { PatternId } from "../../shared/patterns.ts";

export interface Job {
  readonly id: string;
  /** Completes "I need …". */
  readonly need: string;
  /** Every pattern that does the job, with what it promises there and what it needs. */
  readonly patterns: readonly (readonly [PatternId, reason: string])[];
  /** What to take instead of any of the ten, when, and what it lacks. */
  readonly otherwise: string;
}

function product(pattern: PatternId, when: string): string {
  const { name, lacks } = ALTERNATIVES[pattern];
  return `${name}, if ${when}. ${lacks}`;
}

/** As on the page of the ring. */
export const LEADER_WAIT = "1 to 3 s";
/** With the one database of a new deployment, neither pattern survives its loss. */
export const DATABASES = "three independent databases in REDIS_NODES";
const REDIS_GB_MAX = Math.max(...FIXED_PLANS.map(({ gb }) => gb));

export const JOBS: readonly Job[] = [
  {
    id: "rankings",
    need: "rankings",
    patterns: [["leaderboard", "Ranks are exact, and a retried submit counts once."]],
    otherwise: product("leaderboard", "you show only the top"),
  },
  {
    id: "limits",
    need: "API limits",
    patterns: [
      [
        "rate-limiting",
        "One limit for all Workers. By default a burst can double it for one window.",
      ],
    ],
    otherwise: product("rate-limiting", "a few extra requests do no harm"),
  },
  {
    id: "sessions",
    need: "logins and carts",
    patterns: [
      ["session-store", "Concurrent edits are all kept, and an ended session stays ended."],
    ],
    otherwise: "A signed cookie, if nothing must be revoked before it expires. It needs no store.",
  },
  {
    id: "database-reads",
    need: "faster database reads",
    patterns: [["cache-aside", "Its own writes are visible immediately, others within 90 s."]],
    otherwise: product("cache-aside", "the data rarely changes"),
  },
  {
    id: "survival",
    need: "keys that survive the loss of a database",
    patterns: [
      ["quorum-consistency", `No pause when a database fails. Needs ${DATABASES}.`],
      ["coordinator-ring", `Writes wait ${LEADER_WAIT} when a leader fails. Needs ${DATABASES}.`],
    ],
    otherwise: product("coordinator-ring", "one provider is enough, as for most apps"),
  },
  {
    id: "one-at-a-time",
    need: "one worker at a time",
    patterns: [
      [
        "distributed-lock",
        "Waiters are served in order. Safe against a paused holder only if the resource checks the fencing token.",
      ],
    ],
    otherwise: product("distributed-lock", "no other program is involved"),
  },
  {
    id: "messages",
    need: "messages",
    patterns: [
      ["line-streams", "At-least-once delivery per group, ordered per key. Cheap in batches."],
    ],
    otherwise: product("line-streams", "each message is an independent job"),
  },
  {
    id: "large-state",
    need: "many small writes to sorted keys",
    patterns: [
      ["bloom-sstable", "Needs no database. A store holds 8 GiB, or 64 GiB with an R2 bucket."],
    ],
    otherwise: product("bloom-sstable", "you want queries and indexes"),
  },
  {
    id: "beyond-one-redis",
    need: "more data than one Redis holds",
    patterns: [
      ["sharding-replica", "Add databases without downtime. Losing one can lose its last writes."],
    ],
    otherwise: `A larger Redis first: Upstash has plans of up to ${REDIS_GB_MAX} GB. Postgres or R2, if most of the data is rarely read.`,
  },
];
