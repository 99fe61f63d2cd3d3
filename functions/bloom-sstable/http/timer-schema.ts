/** @module How requests and responses describe timers. */
import * as z from "zod";
import { Name } from "../../http/request/names.ts";
import { Time } from "../../http/request/time.ts";

const TOPIC = {
  description:
    "The topic of line-streams that is sent `{ store, key, at }`, from `at` until the key is deleted or its timer is changed. The API key needs that pattern's write scope too",
};
const AT = {
  description:
    "When the timer is due, in Unix milliseconds or ISO 8601. At most 366 days ahead. A time in the past means now",
};

export const Timer = z.strictObject({ topic: Name.meta(TOPIC), at: Time.meta(AT) });

export const StoredTimer = z
  .object({ topic: z.string(), at: z.int() })
  .optional()
  .meta({ description: "The key's timer, with its time in Unix milliseconds" });

export const TIMER_HEADER = "Kv-Timer";
export const TIMER_HEADER_DESCRIPTION =
  "The key's timer: its time in Unix milliseconds, a space, and its topic. Omitted if it has none";

/** Without any of these, the key keeps its timer. */
export const TIMER_QUERY = {
  // With an example, the API reference would send it without `timerAt`.
  timerTopic: Name.meta({ examples: [] })
    .optional()
    .meta({ description: `With \`timerAt\`. ${TOPIC.description}` }),
  timerAt: z.string().optional().meta(AT),
  cancelTimer: z.literal("true").optional().meta({
    description: "Cancels the key's timer. Default: the key keeps it",
  }),
};

const ListedTimer = z.object({
  key: z.string(),
  topic: z.string(),
  at: z.int(),
  sends: z.int().meta({ description: "How often it was sent" }),
  sendAt: z.int().meta({ description: "When it is sent next, unless its key expires then" }),
});

export const TimerStats = z
  .object({
    count: z.int(),
    overdue: z.int().meta({ description: "Timers that are due, and not in the outbox yet" }),
    overdueMs: z.int().meta({ description: "How long the earliest of them has waited" }),
    sent: z.int().meta({ description: "Timers that were sent, and are still set" }),
    repeating: z.int().meta({ description: "Those of them that were sent four times or more" }),
    next: ListedTimer.nullable(),
    mostSent: z.array(ListedTimer).readonly().meta({ description: "Up to ten" }),
    isHeld: z.boolean().meta({ description: "Whether an unfinished import holds them back" }),
  })
  .optional()
  .meta({
    description: "Omitted if the store has never had a timer. Each count ends at 1,000",
  });
