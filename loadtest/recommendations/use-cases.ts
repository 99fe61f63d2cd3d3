/**
 * @module
 * The use cases, the patterns that serve each, and when an alternative is better. This is fixed knowledge, not
 * measurement. Other products and all prices come from `local/cli/costs/`.
 */
import { ALTERNATIVES } from "../../local/cli/costs/alternatives.ts";
import { FIXED_PLANS } from "../../local/cli/costs/prices.ts";
import type { PatternId } from "../../shared/patterns.ts";

export interface Job {
  readonly id: string;
  /** Completes "I need …". */
  readonly need: string;
  /** Every pattern that does the job, with its guarantees and requirements. */
  readonly patterns: readonly (readonly [PatternId, reason: string])[];
  /** The scenario whose table supports the advice, if the figures of ordinary loads do not. */
  readonly evidence?: "outage" | "hot-key";
  /** An alternative to the ten patterns: when to use it, and what it lacks. */
  readonly otherwise: string;
}

function describeAlternative(pattern: PatternId, condition: string): string {
  const { name, lacks } = ALTERNATIVES[pattern];
  return `${name}, if ${condition}. ${lacks}`;
}

/** What the ring and the quorum need to survive the loss of a database. A new deployment has only one database. */
const DATABASE_REQUIREMENT = "three independent databases in REDIS_NODES";
/** A provider's failover can roll a database back, which can lose an update in both. */
const NOT_FOR_MONEY = "Neither the quorum nor the ring suits money or stock.";
const REDIS_GB_MAX = Math.max(...FIXED_PLANS.map(({ gb }) => gb));

/** The patterns that can replace each other, with what each guarantees. */
export const KEY_VALUE_GUARANTEES: readonly (readonly [PatternId, guarantee: string])[] = [
  ["coordinator-ring", "Linearizable, replicated"],
  ["quorum-consistency", "Linearizable, replicated"],
  ["sharding-replica", "Latest write from the primary; replicas lag"],
  ["cache-aside", "Fresh reads; stored in Postgres"],
  ["bloom-sstable", "Linearizable, in one Durable Object"],
];
export const KEY_VALUE_PATTERNS = KEY_VALUE_GUARANTEES.map(([id]) => id);

export const JOBS: readonly Job[] = [
  {
    id: "rankings",
    need: "rankings",
    patterns: [["leaderboard", "Ranks are exact, and a retried submit counts once."]],
    otherwise: describeAlternative("leaderboard", "you only show the top scores"),
  },
  {
    id: "limits",
    need: "API limits",
    patterns: [
      [
        "rate-limiting",
        "One limit across all Workers. With the default burst, one window can allow twice the limit.",
      ],
    ],
    otherwise: describeAlternative("rate-limiting", "a few extra requests are acceptable"),
  },
  {
    id: "sessions",
    need: "logins and carts",
    patterns: [
      [
        "session-store",
        "Concurrent edits to different fields are all saved, and a revoked session stays revoked.",
      ],
    ],
    otherwise: "A signed cookie, if you never need to revoke a session early. It needs no store.",
  },
  {
    id: "database-reads",
    need: "faster database reads",
    patterns: [
      [
        "cache-aside",
        "Writes through the cache are visible immediately, others after kv.forget or expiry.",
      ],
    ],
    otherwise: describeAlternative("cache-aside", "the data rarely changes"),
  },
  {
    id: "survival",
    need: "keys that survive the loss of a database",
    patterns: [
      [
        "quorum-consistency",
        `Calls continue on the other two when a database fails. Needs ${DATABASE_REQUIREMENT}. ${NOT_FOR_MONEY}`,
      ],
      [
        "coordinator-ring",
        `Writes wait up to a few seconds when a leader fails. Needs ${DATABASE_REQUIREMENT}. ${NOT_FOR_MONEY}`,
      ],
    ],
    evidence: "outage",
    otherwise: describeAlternative("coordinator-ring", "one provider is enough, as for most apps"),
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
    otherwise: describeAlternative("distributed-lock", "no other program is involved"),
  },
  {
    id: "messages",
    need: "messages",
    patterns: [
      [
        "line-streams",
        "At-least-once delivery per group, optionally ordered per key. Cheap in batches.",
      ],
    ],
    otherwise: describeAlternative("line-streams", "each message is an independent job"),
  },
  {
    id: "large-state",
    need: "many small writes to sorted keys",
    patterns: [
      ["bloom-sstable", "Needs no database. A store holds 8 GiB, or 64 GiB with an R2 bucket."],
    ],
    otherwise: describeAlternative("bloom-sstable", "you want queries and indexes"),
  },
  {
    id: "beyond-one-redis",
    need: "more data than one Redis holds",
    patterns: [
      [
        "sharding-replica",
        "Add databases without downtime. Losing one can lose its last writes, and blocks new ones until you promote its replica.",
      ],
    ],
    evidence: "outage",
    otherwise: `A larger Redis database: Upstash has plans of up to ${REDIS_GB_MAX} GB. Postgres or R2, if most of the data is rarely read.`,
  },
  {
    id: "counters",
    need: "a busy counter, money or limited stock",
    patterns: [
      [
        "bloom-sstable",
        "Use kv.store().increment, which never conflicts. Its min option prevents overselling, and a batch transfers atomically. The figures in this row are for mixed reads and writes, not for increments on a hot key.",
      ],
    ],
    evidence: "hot-key",
    otherwise:
      "A conditional UPDATE in Postgres, if the data is already there. A retry can apply it twice.",
  },
];
