import { type Stale, staleOrExpired } from "../../../shared/redis/cached-config.ts";
import type { RedisReply } from "../../../shared/redis/port.ts";
import { list, MalformedReply } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import pendingSource from "./pending.lua";
import { toRows } from "./reply-rows.ts";

/** Reads unacknowledged messages, ordered by partition and id. */
export const runPending = defineScript<
  [group: string, ...partitions: string[]],
  [group: string, name: string, consumer: string, limit: number, from: string],
  { readonly kind: "found"; readonly rows: readonly RedisReply[][] } | Stale
>(pendingSource, (reply) => {
  const [kind, flat] = list(reply);
  if (kind === "pending") return { kind: "found", rows: toRows(list(flat), 5) };
  const correction = staleOrExpired(reply);
  if (correction.kind === "expired") throw new MalformedReply();
  return correction;
});
