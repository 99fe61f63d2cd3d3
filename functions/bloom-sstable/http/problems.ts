import { OPS_MAX } from "../../../durable-objects/bloom-sstable/write/idempotency-cache.ts";
import type { Stalled } from "../../../durable-objects/bloom-sstable/write-types.ts";
import { problemsOf, type Refusal } from "../../http/problems/problem.ts";
import { CorruptStore } from "../store-calls.ts";

/** The problems that only this pattern answers. */
export const refuse = problemsOf({
  bad_cursor: {
    status: 400,
    title: "Bad cursor",
    detail:
      "Send the cursor exactly as you received it, to the same store and with the same prefix, or leave it out to start at the beginning.",
    errors: [{ at: "query.cursor", message: "is not a cursor of this list" }],
  },
  corrupt: {
    status: 500,
    title: "Stored data is damaged",
    detail: "POST …/verify lists all damage.",
    retryable: false,
    outcome: "not_applied",
  },
  precondition_failed: {
    status: 412,
    title: "Precondition failed",
    detail:
      "The condition for `key` does not hold, so nothing of the batch was applied. Read the keys, and decide again.",
  },
  stalled: {
    status: 503,
    title: "The store cannot keep up",
    detail:
      "Writes arrive faster than the store can sort them into tables. Nothing of this request was applied.",
    outcome: "not_applied",
  },
  store_full: {
    status: 409,
    title: "The store is full",
    detail:
      "The store takes only deletions until enough of its data is deleted. Spread the keys over more stores.",
    retryable: false,
    outcome: "not_applied",
  },
  too_many_ops: {
    status: 503,
    title: "Too many writes of one store",
    detail: `A store takes at most ${OPS_MAX} writes within one deadline. Spread the keys over more stores, or send a shorter Kv-Deadline-Ms.`,
    outcome: "not_applied",
  },
});

/** Answers a `CorruptStore` that a handler has thrown. */
export function explainCorruptStore(error: unknown): Refusal | null {
  if (!(error instanceof CorruptStore)) return null;
  const { table, block, detail } = error.place;
  const { isClosed } = error;
  const where = block === null ? table : `${table}, block ${block}`;
  const whatToDo = isClosed
    ? 'The store serves no key until POST …/compact with {"dropDamage":true} has left the damaged part out.'
    : "Keys stored elsewhere are served. POST …/verify lists all damage.";
  // The reply to a batch is stored only once the batch was applied.
  const isOfBatch = table === "batches";
  return refuse("corrupt", {
    detail: `Damage in ${where}: ${detail}. ${whatToDo}`,
    ...(isOfBatch ? { outcome: "unknown" } : {}),
  });
}

export function stalled({ retryAfterMs, damage }: Stalled): Refusal {
  if (damage === null) return refuse("stalled", { retryAfterMs });
  const detail = `Compactions have stopped because ${damage.table} is damaged. POST …/compact with {"dropDamage":true} leaves the damaged part out. Nothing of this request was applied.`;
  return refuse("stalled", { retryAfterMs, detail });
}
