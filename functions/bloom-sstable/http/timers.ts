/**
 * @module
 * Validates the timers of writes. Whatever could never be sent must fail here, before the commit.
 */
import type * as z from "zod";
import type { KeyTimer } from "../../../durable-objects/bloom-sstable/table/entry.ts";
import type { NewTimer } from "../../../durable-objects/bloom-sstable/write-types.ts";
import { originalName } from "../../../shared/client/methods/stored-name.ts";
import { invalid } from "../../http/problems/common-problems.ts";
import type { ErrorReply } from "../../http/problems/problem.ts";
import { isTooFarAhead } from "../../http/request/message.ts";
import { Time, toTimeMs } from "../../http/request/time.ts";
import { checkSendPermission } from "./batch-messages.ts";
import type { StoreCall } from "./call-store.ts";
import type { TIMER_QUERY, Timer } from "./timer-schema.ts";

/** Null cancels the key's timer, and undefined keeps it. */
type ParsedTimer = NewTimer | null | undefined;

/** Messages and reads return these names as the library takes them, which a hash does not allow. */
const NAME_RULE = "must have at most 128 characters once it is escaped, to be used with a timer";

/** @param path where the request has the timer, such as `body.timer` */
export function parseTimer(
  call: StoreCall,
  timer: z.output<typeof Timer> | null | undefined,
  path: string,
): ParsedTimer | ErrorReply {
  return timer && toNewTimer(call, timer, { topic: `${path}.topic`, at: `${path}.at` });
}

export function parseTimerQuery(
  call: StoreCall,
  { timerTopic: topic, timerAt, cancelTimer }: z.output<z.ZodObject<typeof TIMER_QUERY>>,
): ParsedTimer | ErrorReply {
  if (topic === undefined && timerAt === undefined) return cancelTimer && null;
  const paths = { topic: "query.timerTopic", at: "query.timerAt" };
  if (cancelTimer) return reject("query.cancelTimer", "cannot be combined with a timer");
  if (topic === undefined) return reject(paths.topic, "is required with timerAt");
  if (timerAt === undefined) return reject(paths.at, "is required with timerTopic");
  const at = Time.safeParse(Number(timerAt) || timerAt);
  if (!at.success) return reject(paths.at, `${at.error.issues[0]?.message}`);
  return toNewTimer(call, { topic, at: at.data }, paths);
}

function toNewTimer(
  call: StoreCall,
  { topic, at }: z.output<typeof Timer>,
  paths: { readonly topic: string; readonly at: string },
): NewTimer | ErrorReply {
  const denial = checkSendPermission(call);
  if (denial !== null) return denial;
  const { deps, principal, params } = call;
  const store = originalName(params.store);
  if (store === null) return invalid("bad_name", [{ at: "path.store", message: NAME_RULE }]);
  if (originalName(topic) === null) return reject(paths.topic, NAME_RULE);
  if (isTooFarAhead(at, deps.clock())) return reject(paths.at, "must be at most 366 days ahead");
  const owner = { instance: deps.config.instance, tenant: principal.tenant, store };
  // A date before 1970 is as overdue as any other.
  return { topic, atMs: Math.max(0, Math.ceil(toTimeMs(at))), owner };
}

function reject(at: string, message: string): ErrorReply {
  return invalid(at.startsWith("query.") ? "bad_query" : "bad_body", [{ at, message }]);
}

/** Returns the field `timer` of an item in a response, if the key has one. */
export function timerField(timer: KeyTimer | undefined) {
  return timer && { timer: { topic: timer.topic, at: timer.atMs } };
}
