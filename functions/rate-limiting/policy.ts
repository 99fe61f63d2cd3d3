/**
 * @module
 * A policy, and the text that it is stored as:
 *
 *     <revision> 1 gcra 100 60000 100 closed <since>
 *
 * First the revision, then the version of this format, algorithm, limit, windowMs, burst and onError. The revisions of a
 * tenant only rise, also when a policy is deleted and created again. So everybody can tell which of two policies of one
 * name is newer. `since` may be absent.
 *
 * A quota has its time zone at the end. Before it stands a fixed window of the same length: versions that know no quotas
 * count by that.
 *
 *     <revision> 1 fixed-window 10000 86400000 10000 open <since> Europe/Berlin
 */
import { PERIOD_MS } from "../../shared/protocols/rate-limiting/limits.ts";
import { MalformedReply } from "../../shared/redis/reply.ts";
import { PERIODS, type Period } from "./quota/periods.ts";

/** The algorithms that count in windows of any length. */
export const ALGORITHMS = ["gcra", "fixed-window", "sliding-window", "token-bucket"] as const;
export const ON_ERROR = ["closed", "open"] as const;

export type Algorithm = (typeof ALGORITHMS)[number];
export type OnError = (typeof ON_ERROR)[number];

/** The algorithms with a burst of their own. With the others the whole limit may pass at once. */
const WITH_BURST: ReadonlySet<PolicyDefinition["algorithm"]> = new Set(["gcra", "token-bucket"]);

/** What the caller chooses. */
export interface PolicyDefinition {
  readonly algorithm: Algorithm | "quota";
  /** Units per window. */
  readonly limit: number;
  readonly windowMs: number;
  /** Units that may pass at once. Equals the limit when the algorithm has no burst. */
  readonly burst: number;
  /** Whether checks fail (`closed`) or pass (`open`) while the store does not answer. */
  readonly onError: OnError;
  /** Whose midnight begins a new period. Only a quota has one. */
  readonly timeZone?: string | undefined;
}

/** A limit that resets each day, week or month. */
export interface QuotaDefinition extends Pick<PolicyDefinition, "limit" | "onError"> {
  readonly algorithm: "quota";
  /** A week begins on Monday. */
  readonly period: Period;
  /** A name of the IANA database, such as `Europe/Berlin`. A new period begins at its midnight. Default `UTC`. */
  readonly timeZone?: string | undefined;
}

export function quotaOf({ limit, onError, period, timeZone }: QuotaDefinition): PolicyDefinition {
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

/** Of a quota. */
export function periodOf({ windowMs }: Pick<PolicyDefinition, "windowMs">): Period {
  return PERIODS.find((period) => PERIOD_MS[period] === windowMs) ?? "month";
}

export interface Policy extends PolicyDefinition {
  readonly name: string;
  readonly revision: number;
  /**
   * The revision with which the policy was created, if a deleted policy of the same name may have left counters: they do
   * not count for this one.
   */
  readonly since?: number;
  /** What its counters are called, if not by its name (`counter-names.ts`). */
  readonly counter?: string;
  /** Numbers of the other policies that an app has made with this name, if this one's counters have that name. */
  readonly others?: ReadonlySet<string>;
  /** Its numbers travel with each call and may differ between calls, so its counters must not depend on them. */
  readonly isPerCall?: true;
}

export function hasBurst(algorithm: PolicyDefinition["algorithm"]): boolean {
  return WITH_BURST.has(algorithm);
}

export function isGcra({ algorithm }: Pick<PolicyDefinition, "algorithm">): boolean {
  return algorithm === "gcra";
}

/** Whether the policy counts in levels, by the clock of the store. Only such policies can judge together. */
export function hasLevels({ algorithm }: Pick<PolicyDefinition, "algorithm">): boolean {
  return algorithm === "gcra" || algorithm === "quota";
}

/** The highest cost that can ever pass. */
export function costMax({ burst }: Pick<PolicyDefinition, "burst">): number {
  return burst;
}

/**
 * What must not change in a stored policy. With another algorithm or other windows every key would begin a new count
 * beside its old one. And a bucket keeps what it has, which may be more than a smaller burst.
 */
export function continuityOf(definition: PolicyDefinition): string {
  const { algorithm, windowMs, burst, timeZone } = definition;
  if (algorithm === "gcra") return algorithm;
  if (algorithm === "quota") return `${algorithm}/${windowMs}/${timeZone}`;
  return algorithm === "token-bucket"
    ? `${algorithm}/${windowMs}/${burst}`
    : `${algorithm}/${windowMs}`;
}

const FORMAT = "1";

/** Without `since` and the time zone. */
export function definitionText(definition: PolicyDefinition): string {
  const { algorithm, limit, windowMs, burst, onError } = definition;
  const known = algorithm === "quota" ? "fixed-window" : algorithm;
  return [FORMAT, known, limit, windowMs, burst, onError].join(" ");
}

/** @throws MalformedReply when the text is not of this format */
export function parsePolicy(name: string, text: string): Policy {
  const [revision, format, algorithm, limit, windowMs, burst, onError, since, timeZone] =
    text.split(" ");
  if (format !== FORMAT) throw new MalformedReply();
  return {
    name,
    revision: wholeNumber(revision),
    algorithm: timeZone === undefined ? oneOf(ALGORITHMS, algorithm) : "quota",
    limit: wholeNumber(limit),
    windowMs: wholeNumber(windowMs),
    burst: wholeNumber(burst),
    onError: oneOf(ON_ERROR, onError),
    ...(since === undefined ? {} : { since: wholeNumber(since) }),
    ...(timeZone === undefined ? {} : { timeZone }),
  };
}

function wholeNumber(text: string | undefined): number {
  const number = Number(text);
  if (!Number.isSafeInteger(number) || number < 1) throw new MalformedReply();
  return number;
}

function oneOf<Value extends string>(values: readonly Value[], text: string | undefined): Value {
  const found = values.find((value) => value === text);
  if (found === undefined) throw new MalformedReply();
  return found;
}
