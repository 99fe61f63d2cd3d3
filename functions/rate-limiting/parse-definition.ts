/**
 * @module
 * Validates a policy's settings for the middleware, `kv.limiter` and stored policies. It does not import zod, so that a
 * Worker with only the middleware stays small.
 */
import { abbreviationProblem, isTimeZone } from "../../shared/kernel/time-zone.ts";
import { EXACT_INTEGER_MAX } from "../../shared/protocols/rate-limiting/store-operations.ts";
import {
  ALGORITHMS,
  hasBurst,
  ON_ERROR,
  type PolicyDefinition,
  toQuotaDefinition,
} from "./policy.ts";
import { PERIODS } from "./quota/periods.ts";
import { roundUp } from "./round-up.ts";

/**
 * The largest `limit`, `burst` and `windowMs`: the largest integer that a `RateLimit` header can carry (RFC 9651). A
 * key's debt can double that amount, and a quota is exact up to 2^51 units (gcra-state.lua).
 */
export const SETTING_MAX = 999_999_999_999_999;

type Setting =
  "algorithm" | "limit" | "windowMs" | "burst" | "period" | "timeZone" | "resetDay" | "onError";

/** A definition that has not been validated. It may come from JavaScript or from `env`. */
export type DefinitionInput = { readonly [Name in Setting]?: unknown };

export interface SettingIssue {
  /** `invalid`: unusable. `ignored`: it has no effect with this algorithm. `inexact`: counts may be off by rounding. */
  readonly kind: "invalid" | "ignored" | "inexact";
  readonly setting: Setting | "name" | "revision";
  /** The rest of a sentence that starts with the setting's name. */
  readonly message: string;
}

export interface ParsedDefinition {
  /** The definition with defaults applied, or null if a setting is invalid. */
  readonly definition: PolicyDefinition | null;
  readonly issues: readonly SettingIssue[];
}

/** @param mayBeStored leaves an abbreviated time zone to the caller, who accepts it for a policy that already has it */
export function parseDefinition(input: DefinitionInput, mayBeStored = false): ParsedDefinition {
  const issues: SettingIssue[] = [];
  const oneOf = <Value>(setting: Setting, values: readonly Value[], fallback?: Value) => {
    const value = input[setting] === undefined ? fallback : input[setting];
    const match = values.find((candidate) => candidate === value);
    if (match === undefined) issues.push(invalid(setting, `one of ${values.join(", ")}`, value));
    return match;
  };
  const parsePositiveInteger = (setting: Setting, value: unknown) => {
    if (isPositiveInteger(value)) return value;
    issues.push(invalid(setting, "a positive integer", input[setting]));
    return 1;
  };
  const ignore = (setting: Setting, message: string) => {
    if (input[setting] !== undefined) issues.push({ kind: "ignored", setting, message });
  };

  const algorithm = oneOf("algorithm", [...ALGORITHMS, "quota"] as const);
  const limit = parsePositiveInteger("limit", input.limit);
  const onError = oneOf("onError", ON_ERROR, "closed") ?? "closed";
  if (algorithm === undefined) return { definition: null, issues };

  let burst = limit;
  if (!hasBurst(algorithm))
    ignore("burst", "can only be set with the algorithm gcra or token-bucket");
  else if (input.burst !== undefined) burst = parsePositiveInteger("burst", input.burst);

  let definition: PolicyDefinition;
  if (algorithm === "quota") {
    ignore("windowMs", "cannot be set with the algorithm quota, which has a period");
    const period = oneOf("period", PERIODS) ?? "day";
    const { timeZone = "UTC" } = input;
    if (typeof timeZone !== "string" || !isTimeZone(timeZone)) {
      issues.push(invalid("timeZone", "an IANA time zone, such as Europe/Berlin or UTC", timeZone));
    }
    const message = mayBeStored ? undefined : abbreviationProblem(timeZone);
    if (message) issues.push({ kind: "invalid", setting: "timeZone", message });
    definition = toQuotaDefinition({
      algorithm,
      limit,
      onError,
      period,
      timeZone: String(timeZone),
    });
  } else {
    ignore("period", "can only be set with the algorithm quota");
    ignore("timeZone", "can only be set with the algorithm quota");
    const duration = typeof input.windowMs === "number" ? roundUp(input.windowMs) : input.windowMs;
    definition = {
      algorithm,
      limit,
      windowMs: parsePositiveInteger("windowMs", duration),
      burst,
      onError,
    };
  }
  const { resetDay } = input;
  if (algorithm !== "quota" || input.period !== "month")
    ignore("resetDay", "can only be set with the period month");
  else if (isPositiveInteger(resetDay) && resetDay <= 31) definition = { ...definition, resetDay };
  else if (resetDay !== undefined) issues.push(invalid("resetDay", "a day from 1 to 31", resetDay));
  if (issues.some(({ kind }) => kind === "invalid")) return { definition: null, issues };
  return { definition, issues: [...issues, ...exactnessIssues(definition)] };
}

export function isPositiveInteger(value: unknown): value is number {
  return typeof value === "number" && Number.isSafeInteger(value) && value >= 1;
}

/** @param expected what the setting must be */
export function invalid(
  setting: SettingIssue["setting"],
  expected: string,
  value: unknown,
): SettingIssue {
  const formatted = typeof value === "string" ? JSON.stringify(value) : String(value);
  const message = value === undefined ? "is missing" : `must be ${expected}, not ${formatted}`;
  return { kind: "invalid", setting, message };
}

/** Lua and JavaScript count in doubles, so no intermediate value may exceed `EXACT_INTEGER_MAX`. */
function exactnessIssues(definition: PolicyDefinition): SettingIssue[] {
  const { algorithm, limit, windowMs, burst } = definition;
  const tooLarge = (setting: Setting, rule: string): SettingIssue[] => [
    { kind: "inexact", setting, message: `is too large to be counted exactly: ${rule}` },
  ];
  for (const setting of ["limit", "windowMs", "burst"] as const) {
    if (definition[setting] > SETTING_MAX) return tooLarge(setting, `use at most ${SETTING_MAX}`);
  }
  // In the worst case, a key has used its whole burst and is a further `limit` units in debt.
  if (algorithm === "gcra" && (burst + limit) * windowMs > EXACT_INTEGER_MAX) {
    const unitsMax = Math.floor(EXACT_INTEGER_MAX / windowMs);
    return tooLarge(
      burst > limit ? "burst" : "limit",
      `with this windowMs, limit plus burst can be at most ${unitsMax}. Use a shorter window or the algorithm quota`,
    );
  }
  if (
    algorithm === "token-bucket" &&
    (Math.ceil(burst / limit) + 1) * windowMs > EXACT_INTEGER_MAX
  ) {
    return tooLarge(
      "burst",
      `an empty bucket must refill within ${EXACT_INTEGER_MAX} ms. Lower it, or raise limit`,
    );
  }
  return [];
}
