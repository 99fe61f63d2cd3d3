/**
 * @module
 * The requests of `kv.limiter`, which carry their policy.
 */
import * as z from "zod";
import { PLAIN_NAME } from "../../../shared/kernel/name-rule.ts";
import { EXAMPLE, NextNames } from "../../http/request/names.ts";
import { clientKey, warnIfUnidentified } from "../client-key.ts";
import { parseInlinePolicy } from "../inline/inline-policies.ts";
import {
  checkFields,
  LimitedQuery,
  Ms,
  ResetDay,
  rejectSettings,
  reserveFields,
  SETTLEMENT_RULE,
  Settlement,
  settings,
} from "./schema.ts";

const policy = z
  .strictObject({
    name: z.string().meta({
      description: "Calls with the same name share their counters, whatever their limits are",
      pattern: PLAIN_NAME.source,
      ...EXAMPLE,
    }),
    ...settings,
    resetDay: ResetDay,
    revision: z.int().min(1).optional().meta({
      description: "Has no effect, because the policy of each call applies",
    }),
  })
  .meta({
    description:
      "The same object that the middleware takes. It is not stored. A caller with the `write` scope can send any limit and reset any key, so give that scope only to your own servers",
  })
  .transform((input, context) => {
    const parsed = parseInlinePolicy(input);
    return Array.isArray(parsed) ? rejectSettings(parsed, context) : parsed;
  });

const KEY_RULE = "must be a non-empty string, or an object with apiKey, user or address";

const Id = z.string().nullable().optional();

const key = z
  .union([z.string(), z.strictObject({ apiKey: Id, user: Id, address: Id })], { error: KEY_RULE })
  .meta({
    description:
      "Who is counted. A string is a user ID, or any other key of your own. In an object, the first of `apiKey`, `user` and `address` that is neither null nor empty counts, as in the middleware",
    ...EXAMPLE,
  })
  .transform((input, context) => {
    const { apiKey, user, address } = typeof input === "string" ? { user: input } : input;
    if (!apiKey && !user && address === undefined) {
      context.addIssue({ code: "custom", message: KEY_RULE });
      return z.NEVER;
    }
    const caller = {
      apiKey: apiKey || undefined,
      user: user || undefined,
      address: address || undefined,
    };
    warnIfUnidentified(caller);
    return clientKey(caller);
  });

export const LimiterKeyBody = z.strictObject({ policy, key });

export const LimiterUsageBody = LimiterKeyBody.extend({
  useRecordedLimit: z.boolean().optional().meta({
    description:
      "For per-plan limits with `gcra` or `quota`: applies the limit of the key's last check instead of the policy's. Default: false",
  }),
});

export const LimiterCheckBody = z.strictObject({ policy, key, ...checkFields });

export const LimiterReserveBody = z.strictObject({ policy, key, ...reserveFields });

export const LimiterSettleBody = Settlement.safeExtend({ policy, key }).meta(SETTLEMENT_RULE);

export const LimiterLimitedBody = LimitedQuery.extend({ policy });

const ListedKey = z
  .union([
    z.string(),
    z.strictObject({ apiKey: z.string() }),
    z.strictObject({ address: z.string() }),
  ])
  .meta({ description: "In the form that the other endpoints take" });

export const LimiterLimitedReply = z.strictObject({
  keys: z.array(z.strictObject({ key: ListedKey, resetMs: Ms, retryAfterMs: Ms })),
  cursor: NextNames,
});
