/**
 * @module
 * Defines a policy and its stored text format:
 *
 *     <revision> 1 gcra 100 60000 100 closed <since>
 *
 * The fields are the revision, the format version, algorithm, limit, windowMs, burst, onError and the optional `since`.
 * A tenant's revisions only increase, even when a policy is deleted and created again, so the higher revision always
 * identifies the newer of two policies with the same name.
 *
 * A quota is stored as a fixed window of the same length, followed by its time zone. Versions that do not support
 * quotas apply that fixed window.
 *
 *     <revision> 1 fixed-window 10000 86400000 10000 open <since> Europe/Berlin
 */

import { PERIOD_MS } from "../../shared/protocols/rate-limiting/limits.ts";
import { MalformedReply, oneOf } from "../../shared/redis/reply.ts";
import { PERIODS, type Period } from "./quota/periods.ts";

/** The algorithms that count in windows of any length. */
export const ALGORITHMS = ["gcra", "fixed-window", "sliding-window", "token-bucket"] as const;
export const ON_ERROR = ["closed", "open"] as const;

/** @useDeclaredType */
export type Algorithm = (typeof ALGORITHMS)[number];
/** @useDeclaredType */
export type OnError = (typeof ON_ERROR)[number];

/** The algorithms that have a `burst` setting. The others allow the whole limit at once. */
const BURST_ALGORITHMS: ReadonlySet<PolicyDefinition["algorithm"]> = new Set([
  "gcra",
  "token-bucket",
]);

/** The settings of a policy that the caller chooses. */
export interface PolicyDefinition {
  /** See `docs/guides/rate-limiting.md#choose-an-algorithm`. */
  readonly algorithm: Algorithm | "quota";
  /** Units per window. */
  readonly limit: number;
  /** The window's length. */
  readonly windowMs: number;
  /** Units that can be consumed at once. Equals the limit if the algorithm has no burst. */
  readonly burst: number;
  /** Whether checks fail (`closed`) or are allowed (`open`) while the store is unavailable. */
  readonly onError: OnError;
  /** Quotas only. The time zone at whose midnight a new period starts. */
  readonly timeZone?: string | undefined;
  /** Monthly quotas only, and never stored. The day on which a new period starts. */
  readonly resetDay?: number | undefined;
}

/** A limit that resets each day, week or month. */
export interface QuotaDefinition extends Pick<PolicyDefinition, "limit" | "onError"> {
  /** Counts per calendar period. */
  readonly algorithm: "quota";
  /** A week begins on Monday. */
  readonly period: Period;
  /** An IANA time zone, such as `Europe/Berlin`. Periods start at its midnight. Default: `UTC`. */
  readonly timeZone?: string | undefined;
}

export function toQuotaDefinition({
  limit,
  onError,
  period,
  timeZone,
}: QuotaDefinition): PolicyDefinition {
  const windowMs = PERIOD_MS[period];
  return {
    algorithm: "quota",
    limit,
    windowMs,
    burst: limit,
    onError,
    timeZone: timeZone ?? "UTC",
  };
}

/** Returns the period of a quota. */
export function periodOf({ windowMs }: Pick<PolicyDefinition, "windowMs">): Period {
  return PERIODS.find((period) => PERIOD_MS[period] === windowMs) ?? "month";
}

export interface Policy extends PolicyDefinition {
  readonly name: string;
  readonly revision: number;
  /**
   * The revision at which the policy was created. Set if a deleted policy of the same name may have left counters
   * behind, which this policy must ignore.
   */
  readonly since?: number;
  /** The name of an inline policy's counters (see `counter-names.ts`). A stored policy counts under its `name`. */
  readonly counter?: string;
  /** The names under which a key's level may be stored. A new level gets the first. Default: only `counter`. */
  readonly levelNames?: readonly string[] | undefined;
}

/** Whether the policy comes with each call, so that its limits may differ from call to call. */
export function isInline({ counter }: Policy): boolean {
  return counter !== undefined;
}

export function hasBurst(algorithm: PolicyDefinition["algorithm"]): boolean {
  return BURST_ALGORITHMS.has(algorithm);
}

export function isGcra({ algorithm }: Pick<PolicyDefinition, "algorithm">): boolean {
  return algorithm === "gcra";
}

/**
 * Whether the policy counts in levels (`gcra.ts`), by the store's clock. Only such policies can be combined in one
 * decision.
 */
export function hasLevels({ algorithm }: Pick<PolicyDefinition, "algorithm">): boolean {
  return algorithm === "gcra" || algorithm === "quota";
}

/** The highest cost that the policy can ever allow. */
export function costMax({ burst }: Pick<PolicyDefinition, "burst">): number {
  return burst;
}

/**
 * Encodes the settings of a stored policy that must not change. With another algorithm or window, every key would start
 * a new count next to its old one.
 */
export function continuityKey(definition: PolicyDefinition): string {
  const { algorithm, windowMs, timeZone } = definition;
  if (algorithm === "gcra") return algorithm;
  if (algorithm === "quota") return `${algorithm}/${windowMs}/${timeZone}`;
  return `${algorithm}/${windowMs}`;
}

const FORMAT_VERSION = "1";

/** Formats the definition part of the stored text, which excludes the revision, `since` and the time zone. */
export function definitionText(definition: PolicyDefinition): string {
  const { algorithm, limit, windowMs, burst, onError } = definition;
  const storedAlgorithm = algorithm === "quota" ? "fixed-window" : algorithm;
  return [FORMAT_VERSION, storedAlgorithm, limit, windowMs, burst, onError].join(" ");
}

/** @throws MalformedReply when the text is not of this format */
export function parsePolicy(name: string, text: string): Policy {
  const [revision, format, algorithm, limit, windowMs, burst, onError, since, timeZone] =
    text.split(" ");
  if (format !== FORMAT_VERSION) throw new MalformedReply();
  return {
    name,
    revision: parsePositiveInteger(revision),
    algorithm: timeZone === undefined ? oneOf(ALGORITHMS, algorithm) : "quota",
    limit: parsePositiveInteger(limit),
    windowMs: parsePositiveInteger(windowMs),
    burst: parsePositiveInteger(burst),
    onError: oneOf(ON_ERROR, onError),
    ...(since === undefined ? {} : { since: parsePositiveInteger(since) }),
    ...(timeZone === undefined ? {} : { timeZone }),
  };
}

function parsePositiveInteger(text: string | undefined): number {
  const number = Number(text);
  if (!Number.isSafeInteger(number) || number < 1) throw new MalformedReply();
  return number;
}
