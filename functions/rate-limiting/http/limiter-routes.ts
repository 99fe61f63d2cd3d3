/**
 * @module
 * The routes of `kv.limiter`. Each request carries its policy, so nothing is stored or read first.
 *
 * Checks, reservations and settlements use the counters of the middleware's policy functions. Reading, listing and
 * resetting also reach the counters of the middleware's fixed policy lists.
 */
import { warnOnce } from "../../../shared/kernel/warnings.ts";
import { type Endpoint, endpoint } from "../../http/endpoint.ts";
import { empty, json } from "../../http/reply.ts";
import { check } from "../check.ts";
import { parseClientKey } from "../client-key.ts";
import { toHoldId } from "../gcra.ts";
import { isInList, perCallPolicy, possibleCounters } from "../inline/counter-names.ts";
import type { Policy } from "../policy.ts";
import { listLimited, readUsage, resetUsage } from "../usage.ts";
import { createInlineContext } from "./call-context.ts";
import {
  LIMITER_CHECK,
  LIMITER_LIMITED,
  LIMITER_RESERVE,
  LIMITER_RESET,
  LIMITER_SETTLE,
  LIMITER_USAGE,
} from "./endpoints.ts";
import { checkReply, reserveReply, settleReply, singleCheckFields } from "./replies.ts";
import { formatCursor, parseCursor } from "./schema.ts";

export const limiterRoutes: readonly Endpoint[] = [
  endpoint("POST /limiter/check", LIMITER_CHECK, async (call) => {
    const { policy, key, cost, timeoutMs } = call.body;
    const context = { ...createInlineContext(call), timeoutMs };
    const decision = await check(context, [{ policy: toChargedPolicy(policy), key, cost }]);
    return checkReply(decision, singleCheckFields(policy.name, "body.policy"));
  }),
  endpoint("POST /limiter/reserve", LIMITER_RESERVE, async (call) => {
    const { policy, key, cost, ttlMs, timeoutMs } = call.body;
    const context = { ...createInlineContext(call), timeoutMs };
    const reservation = context.newId();
    const hold = { id: toHoldId(reservation), ttlMs };
    const checks = [{ policy: toChargedPolicy(policy), key, cost }];
    const decision = await check(context, checks, { hold });
    return reserveReply(decision, singleCheckFields(policy.name, "body.policy"), reservation);
  }),
  endpoint("POST /limiter/settle", LIMITER_SETTLE, (call) =>
    settleReply(call, createInlineContext(call), {
      ...call.body,
      policy: toChargedPolicy(call.body.policy),
    }),
  ),
  endpoint("POST /limiter/usage", LIMITER_USAGE, async (call) => {
    const { policy, key } = call.body;
    return json(await readUsage(createInlineContext(call), possibleCounters(policy), key), 200);
  }),
  endpoint("POST /limiter/limited", LIMITER_LIMITED, async (call) => {
    const { policy, cursor } = call.body;
    const page = await listLimited(
      createInlineContext(call),
      possibleCounters(policy),
      parseCursor(cursor),
    );
    const keys = page.items.map((item) => ({ ...item, key: parseClientKey(item.key) }));
    return json({ keys, cursor: formatCursor(page.next) }, 200);
  }),
  endpoint("POST /limiter/reset", LIMITER_RESET, async (call) => {
    const { policy, key } = call.body;
    await resetUsage(createInlineContext(call), possibleCounters(policy), key);
    return empty(204);
  }),
];

/** The policy with the counters that `kv.limiter` charges. */
function toChargedPolicy(policy: Policy): Policy {
  if (isInList(policy)) {
    warnOnce(
      `kv.limiter: the middleware has the policy "${policy.name}" in a list, so check, reserve and settle count separately from it. To share one count, give the middleware a function: policies: () => [policy].`,
    );
  }
  return perCallPolicy(policy);
}
