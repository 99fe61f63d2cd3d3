import * as z from "zod";
import type { ScanPosition } from "../../../shared/protocols/rate-limiting/store-operations.ts";
import { isScanCursor } from "../../../shared/redis/scan.ts";
import { DefinitionRevision, Replacements } from "../../http/definition-revision.ts";
import { implicitConstraint } from "../../http/openapi/implicit-constraint.ts";
import { EXAMPLE, Name, NextNames, pageCursor, TimeZone } from "../../http/request/names.ts";
import { CHECK_TIMEOUT_MS_MAX, CHECKS_MAX } from "../check.ts";
import { toStorableId } from "../client-key.ts";
import { parseDefinition, type SettingIssue } from "../parse-definition.ts";
import { ALGORITHMS, hasBurst, ON_ERROR } from "../policy.ts";
import { PERIODS } from "../quota/periods.ts";
import { roundUp } from "../round-up.ts";

/** Any text is allowed, since a key may be an address, a path or a person's name. */
const Key = z
  .string()
  .min(1)
  .meta({
    description:
      "Who or what is counted, such as a user, an IP address or a path: any non-empty string",
    ...EXAMPLE,
  })
  .transform(toStorableId);

const Amount = z.number().max(Number.MAX_SAFE_INTEGER);

const Cost = Amount.min(0).meta({
  description: "The number of units to consume. A fraction is rounded up. Default: 1",
});

export const PolicyParams = z.strictObject({ policy: Name });

export const KeyParams = z.strictObject({ policy: Name, key: Key });

export const KeyBody = z.strictObject({ key: Key });

const Units = z.int().min(1);

const definition = {
  algorithm: z.enum([...ALGORITHMS, "quota"]).meta({
    description:
      "`gcra` is exact, and refills one unit at a time. `quota` resets each day, week or month. Both use the store's clock, and only they can be combined in one check. The others use the Worker's clock",
  }),
  limit: Units.meta({ description: "Units allowed per window or period" }),
};

const WindowMs = z.int().min(1).meta({
  description:
    "Length of the window in milliseconds. For a quota: the longest length of its period",
});

const OnError = z.enum(ON_ERROR).meta({
  description:
    "What happens while the store is unavailable. `closed` (the default): checks fail with 503 shortly before the deadline. `open`: checks are allowed after 300 ms, or after about three round trips if the store is far away",
});

const Burst = Units.meta({
  description: "Units allowed at once. Only with `gcra` and `token-bucket`. Default: the limit",
});

const calendar = {
  period: z
    .enum(PERIODS)
    .optional()
    .meta({ description: "Only with `quota`: when it resets. Weeks start on Monday" }),
  timeZone: TimeZone.optional().meta({
    description:
      "Only with `quota`: the time zone at whose midnight periods start, such as `Europe/Berlin`. Default: `UTC`",
    examples: ["Europe/Berlin"],
  }),
};

/** Checks only the types of the settings. `parseDefinition` validates how they combine. */
export const settings = {
  ...definition,
  windowMs: z.number().min(1).optional().meta({
    description:
      "The length of the window in milliseconds. A fraction is rounded up. Not for `quota`",
  }),
  burst: Burst.optional(),
  onError: OnError.default("closed"),
  ...calendar,
};

/** Makes a validation fail with these issues. */
export function rejectSettings(issues: readonly SettingIssue[], context: z.RefinementCtx): never {
  for (const { setting, message } of issues) {
    context.addIssue({ code: "custom", path: [setting], message });
  }
  return z.NEVER;
}

export const ResetDay = z.int().min(1).max(31).optional().meta({
  description:
    "Only with the period `month`: the day on which periods start. A shorter month uses its last day. Default: 1",
});

const NO_RESET_DAY =
  "has resetDay, but a stored policy cannot vary by customer. Use kv.limiter or the middleware";

export const PolicyBody = z
  .strictObject(settings, {
    error: (issue) =>
      issue.code === "unrecognized_keys" && issue.keys.includes("resetDay")
        ? NO_RESET_DAY
        : undefined,
  })
  .meta(
    implicitConstraint({
      allOf: [
        {
          if: { properties: { algorithm: { enum: ALGORITHMS.filter(hasBurst) } } },
          else: { properties: { burst: false } },
        },
        {
          if: { properties: { algorithm: { const: "quota" } } },
          // biome-ignore lint/suspicious/noThenProperty: a keyword of JSON Schema
          then: { required: ["period"], properties: { windowMs: false } },
          else: { required: ["windowMs"], properties: { period: false, timeZone: false } },
        },
      ],
    }),
  )
  .transform((input, context) => {
    const { definition, issues } = parseDefinition(input, true);
    return definition === null || issues.length > 0 ? rejectSettings(issues, context) : definition;
  });

export const PolicyReply = z.strictObject({
  policy: Name,
  ...definition,
  windowMs: WindowMs,
  burst: Burst,
  onError: OnError,
  ...calendar,
  revision: z.int().min(1).meta({ description: "Increases with each change of the policy" }),
  definitionRevision: DefinitionRevision,
  replacements: Replacements,
  declared: z
    .strictObject({ limit: z.int(), windowMs: WindowMs, burst: Burst, onError: OnError })
    .optional()
    .meta({
      description:
        "From a GET: the settings that code declared last, if it ever has. They differ from those in force after an operator's change",
    }),
});

export const PoliciesReply = z.strictObject({ policies: z.array(PolicyReply) });

const costField = { cost: Cost.default(1).transform(roundUp) };

const timeoutField = {
  timeoutMs: z.number().min(1).max(CHECK_TIMEOUT_MS_MAX).optional().meta({
    description:
      "How long to wait for the store before `onError` decides. The deadline applies as well. Default: it follows the round-trip time",
  }),
};

export const checkFields = { ...costField, ...timeoutField };

export const CheckBody = z.strictObject({ key: Key, ...checkFields });

export const ChecksBody = z.strictObject({
  checks: z
    .array(z.strictObject({ policy: Name, key: Key, ...costField }))
    .min(1)
    .max(CHECKS_MAX)
    .refine(
      (checks) =>
        new Set(checks.map(({ policy, key }) => `${policy} ${key}`)).size === checks.length,
      { error: "must not contain the same policy and key twice" },
    )
    .meta(implicitConstraint({ uniqueItems: true })),
  ...timeoutField,
});

const RESERVATION_TTL_MS = 300_000;
/** Matches the time for which a quota's level is retained after its period ends. */
const RESERVATION_TTL_MS_MAX = 3_600_000;

export const reserveFields = {
  cost: Amount.min(0)
    .meta({ description: "The most units that the work can use. A fraction is rounded up" })
    .transform(roundUp),
  ttlMs: z
    .number()
    .max(RESERVATION_TTL_MS_MAX)
    .default(RESERVATION_TTL_MS)
    .meta({
      description:
        "When an unsettled reservation is released. It is rounded up, to at least 1. Default: 5 minutes",
    })
    .transform((ttlMs) => Math.max(1, roundUp(ttlMs))),
  ...timeoutField,
};

export const ReserveBody = z.strictObject({ key: Key, ...reserveFields });

export const Settlement = z
  .strictObject({
    units: Amount.min(-Number.MAX_SAFE_INTEGER)
      .meta({
        description:
          "The actual usage minus the checked cost: negative to refund, positive to charge more, even beyond what is left. With `reservation`: the total usage. A fraction is rounded up",
      })
      .transform(roundUp),
    reservation: Name.optional().meta({
      description: "Ends this reservation. Only its first settlement counts",
    }),
  })
  .refine(({ units, reservation }) => reservation === undefined || units >= 0, {
    path: ["units"],
    error: "must be at least 0 with a reservation, because it is the total usage",
  });

export const SETTLEMENT_RULE = implicitConstraint({
  dependentSchemas: { reservation: { properties: { units: { minimum: 0 } } } },
});

export const SettleBody = Settlement.safeExtend({ key: Key }).meta(SETTLEMENT_RULE);

export const Ms = z.int().min(0);

export const CheckReply = z.strictObject({
  allowed: z.boolean(),
  limit: Units,
  remaining: z.int().min(0).meta({
    description: "Units available now",
  }),
  resetMs: Ms.meta({
    description:
      "Milliseconds until the allowance is full again. With an algorithm other than `gcra`: until the window or period ends",
  }),
  retryAfterMs: Ms.meta({
    description:
      "Milliseconds until the same check can be allowed, if nothing else is consumed first. 0 if it was allowed",
  }),
  failedOpen: z.boolean().optional().meta({
    description:
      "True if the store was unavailable and `onError` allowed the request, which may not have been counted. Otherwise omitted",
  }),
});

/** A cursor is `<part>.<after>`. */
export function formatCursor(position: ScanPosition | null): string | null {
  return position && `${position.part}.${position.after}`;
}

export function parseCursor(cursor: string): ScanPosition {
  const [part = "", ...after] = cursor.split(".");
  return { part: cursor === "" ? "0" : part, after: after.join(".") };
}

export const LimitedQuery = z.strictObject({
  cursor: pageCursor((cursor) => isScanCursor(parseCursor(cursor).part)),
});

export const LimitedReply = z.strictObject({
  keys: z.array(z.strictObject({ key: z.string(), resetMs: Ms, retryAfterMs: Ms })),
  cursor: NextNames,
});

export const ReservedReply = CheckReply.extend({
  reservation: z
    .string()
    .optional()
    .meta({ description: "Only when allowed. Send it with the settlement" }),
});

export const SettledReply = CheckReply.extend({
  settled: z.int().meta({
    description:
      "The part of `units` that took effect. A refund never exceeds the usage, and a key owes at most `limit` units",
  }),
});

export const ChecksReply = z.strictObject({
  allowed: z
    .boolean()
    .meta({ description: "True if all policies allow it. Only then is it counted" }),
  results: z.array(CheckReply).meta({ description: "In the order of the checks" }),
});

export const ProtectedReply = z.strictObject({ ok: z.literal(true) });
