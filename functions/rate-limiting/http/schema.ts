/**
 * @module
 * The shapes of requests and replies. `endpoints.ts` says which endpoint has which.
 */
import * as z from "zod";
import type { Place } from "../../../shared/protocols/rate-limiting/store-operations.ts";
import { isScanCursor } from "../../../shared/redis/scan.ts";
import { DefinitionRevision } from "../../http/definition-revision.ts";
import { implicitConstraint } from "../../http/openapi/implicit-constraint.ts";
import { EXAMPLE, Name, NextNames, pageCursor, TimeZone } from "../../http/request/names.ts";
import { isUtf8Within } from "../../http/request/utf8-text.ts";
import { CHECKS_MAX } from "../check.ts";
import {
  ALGORITHMS,
  hasBurst,
  LIMIT_MAX,
  ON_ERROR,
  type PolicyDefinition,
  quotaOf,
  WINDOW_MS_MAX,
} from "../policy.ts";
import { PERIODS } from "../quota/periods.ts";

/** In bytes of UTF-8. */
const KEY_BYTES_MAX = 512;

/** Any well-formed text, since it may be an address, a path or the name of a person. */
const Key = z
  .string()
  .min(1)
  .refine((key) => isUtf8Within(key, KEY_BYTES_MAX), {
    error: `must be valid Unicode of at most ${KEY_BYTES_MAX} bytes in UTF-8`,
  })
  .meta({
    description: `Whom or what to count, such as a user, an address or a path: any text of 1 to ${KEY_BYTES_MAX} bytes`,
    ...EXAMPLE,
  });

const Cost = z
  .int()
  .min(1)
  .max(LIMIT_MAX)
  .meta({ description: "How many units this takes. Default: 1" });

export const PolicyParams = z.strictObject({ policy: Name });

export const KeyParams = z.strictObject({ policy: Name, key: Key });

const Units = z.int().min(1).max(LIMIT_MAX);

const definition = {
  algorithm: z.enum([...ALGORITHMS, "quota"]).meta({
    description:
      "`gcra` is exact: units come back one by one. `quota` starts anew with each day, week or month. Both go by the clock of the store, and only they can be combined in one check. The others go by the clock of the Worker",
  }),
  limit: Units.meta({ description: "How many units may pass in each window or period" }),
};

const WindowMs = z.int().min(1).max(WINDOW_MS_MAX).meta({
  description: "Length of the window in milliseconds. Of a quota: how long its period is at most",
});

const OnError = z.enum(ON_ERROR).meta({
  description:
    "What happens while the store does not answer. `closed`: checks fail with 503 shortly before the deadline. `open`: checks pass after 300 ms",
});

const Burst = Units.meta({
  description:
    "How many units may pass at once. Only with `gcra` and `token-bucket`. Default: the limit",
});

const calendar = {
  period: z
    .enum(PERIODS)
    .optional()
    .meta({ description: "Only with `quota`: when it starts anew. A week begins on Monday" }),
  timeZone: TimeZone.optional().meta({
    description:
      "Only with `quota`: at whose midnight a period begins, such as `Europe/Berlin`. Default: `UTC`",
    examples: ["Europe/Berlin"],
  }),
};

const isQuota = (algorithm: PolicyDefinition["algorithm"]) => algorithm === "quota";

/** Which algorithms a field belongs to, and what to say when it is there with another one. */
const FIELDS = [
  {
    field: "windowMs",
    fits: (algorithm: PolicyDefinition["algorithm"]) => !isQuota(algorithm),
    isRequired: true,
    fault: "cannot be set with the algorithm quota, which has a period",
  },
  {
    field: "burst",
    fits: hasBurst,
    isRequired: false,
    fault: "can only be set with the algorithm gcra or token-bucket",
  },
  {
    field: "period",
    fits: isQuota,
    isRequired: true,
    fault: "can only be set with the algorithm quota",
  },
  {
    field: "timeZone",
    fits: isQuota,
    isRequired: false,
    fault: "can only be set with the algorithm quota",
  },
] as const;

export const PolicyBody = z
  .strictObject({
    ...definition,
    windowMs: WindowMs.optional(),
    burst: Burst.optional(),
    onError: OnError,
    ...calendar,
  })
  .superRefine((given, c) => {
    for (const { field, fits, isRequired, fault } of FIELDS) {
      const isGiven = given[field] !== undefined;
      const isFitting = fits(given.algorithm);
      if (isGiven && !isFitting) c.addIssue({ code: "custom", path: [field], message: fault });
      if (!isGiven && isFitting && isRequired) {
        c.addIssue({ code: "custom", path: [field], message: "is missing" });
      }
    }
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
  .transform((given): PolicyDefinition => {
    const { algorithm, limit, windowMs = 1, burst = limit, onError } = given;
    if (algorithm !== "quota") return { algorithm, limit, windowMs, burst, onError };
    const { period = "day", timeZone = "UTC" } = given;
    return quotaOf({ algorithm, limit, onError, period, timeZone });
  });

export const PolicyReply = z.strictObject({
  policy: Name,
  ...definition,
  windowMs: WindowMs,
  burst: Burst,
  onError: OnError,
  ...calendar,
  revision: z.int().min(1).meta({ description: "Rises with each change of the policy" }),
  definitionRevision: DefinitionRevision,
});

export const PoliciesReply = z.strictObject({ policies: z.array(PolicyReply) });

export const CheckBody = z.strictObject({ key: Key, cost: Cost.default(1) });

export const ChecksBody = z.strictObject({
  checks: z
    .array(z.strictObject({ policy: Name, key: Key, cost: Cost.default(1) }))
    .min(1)
    .max(CHECKS_MAX)
    .refine(
      (checks) =>
        new Set(checks.map(({ policy, key }) => `${policy} ${key}`)).size === checks.length,
      { error: "must not contain the same policy and key twice" },
    )
    .meta(implicitConstraint({ uniqueItems: true })),
});

const RESERVATION_MS = 300_000;
/** The level of a quota outlives its period by this much. */
const RESERVATION_MS_MAX = 3_600_000;

export const ReserveBody = z.strictObject({
  key: Key,
  cost: Units.meta({ description: "The most that the work may take" }),
  ttlMs: z.int().min(1).max(RESERVATION_MS_MAX).default(RESERVATION_MS).meta({
    description: "When the units return by themselves. Default: 5 minutes",
  }),
});

export const SettleBody = z
  .strictObject({
    key: Key,
    units: z.int().min(-LIMIT_MAX).max(LIMIT_MAX).meta({
      description:
        "What the work took, less the cost that was checked. Below 0 gives units back, above 0 charges more, even if it is not left. With `reservation`: all that it took",
    }),
    reservation: Name.optional().meta({
      description: "Ends this reservation. Only its first settlement counts",
    }),
  })
  .refine(({ units, reservation }) => reservation === undefined || units >= 0, {
    path: ["units"],
    error: "must be at least 0 with a reservation: all that the work took",
  })
  .meta(
    implicitConstraint({
      dependentSchemas: { reservation: { properties: { units: { minimum: 0 } } } },
    }),
  );

const Ms = z.int().min(0);

export const VerdictReply = z.strictObject({
  allowed: z.boolean(),
  limit: Units,
  remaining: z.int().min(0).meta({
    description: "How many units may pass now",
  }),
  resetMs: Ms.meta({
    description:
      "Milliseconds until all units are back. With an algorithm other than `gcra`: until the window or period ends",
  }),
  retryAfterMs: Ms.meta({
    description:
      "Milliseconds until the same check may pass, if nothing else passes before; 0 when it passed",
  }),
});

/** A cursor is `<part>.<after>`. */
export function placeOf(cursor: string): Place {
  const [part = "", ...after] = cursor.split(".");
  return { part: cursor === "" ? "0" : part, after: after.join(".") };
}

export const LimitedQuery = z.strictObject({
  cursor: pageCursor((cursor) => isScanCursor(placeOf(cursor).part)),
});

export const LimitedReply = z.strictObject({
  keys: z.array(z.strictObject({ key: z.string(), resetMs: Ms, retryAfterMs: Ms })),
  cursor: NextNames,
});

export const ReservedReply = VerdictReply.extend({
  reservation: z
    .string()
    .optional()
    .meta({ description: "Only when allowed. Send it with the settlement" }),
});

export const SettledReply = VerdictReply.extend({
  settled: z.int().meta({
    description:
      "The part of `units` that took effect. Nobody gets back more than the key has used, and a key owes at most `limit` units",
  }),
});

export const VerdictsReply = z.strictObject({
  allowed: z
    .boolean()
    .meta({ description: "True when all policies let it pass. Only then it is counted" }),
  results: z.array(VerdictReply).meta({ description: "In the order of the checks" }),
});

export const ProtectedReply = z.strictObject({ ok: z.literal(true) });
