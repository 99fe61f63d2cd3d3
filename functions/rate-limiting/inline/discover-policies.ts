/**
 * @module
 * Finds the policies that an app defines in code. They are never stored, so they are reconstructed from the middleware that
 * this isolate created at startup, and from the counters in the store: see `counter-names.ts` for what their names contain.
 */
import { attemptRead } from "../../../shared/kernel/attempts.ts";
import { PERIOD_MS } from "../../../shared/protocols/rate-limiting/limits.ts";
import type { ScanPosition } from "../../../shared/protocols/rate-limiting/store-operations.ts";
import {
  SCAN_REQUESTS_MAX,
  type ScanResult,
  scanPage,
} from "../../http/key-value/skip-empty-pages.ts";
import { APP_TENANT } from "../../runtime/main-redis.ts";
import type { LimiterContext } from "../context.ts";
import { buildLevel, toLevelRules } from "../gcra.ts";
import { ALGORITHMS, type Policy, type PolicyDefinition } from "../policy.ts";
import { limitKeys } from "../redis/keys.ts";
import { declaredCounters } from "./counter-names.ts";

export interface DiscoveredPolicy extends Omit<PolicyDefinition, "onError"> {
  readonly name: string;
  /** A setting that the store does not record. It is reported as 1, or as UTC. */
  readonly unknown?: "limit" | "timeZone";
}

/** One caller's counter. */
interface Counter {
  readonly isQuota: boolean;
  readonly isWindow: boolean;
  /** The policy's `counter`. */
  readonly name: string;
  readonly key: string;
}

const REQUESTS_PER_STEP = 2;
/** Calls to Durable Objects have a separate and much higher limit, so one page can visit all objects of a tenant. */
const OBJECT_STEPS_MAX = 40;

/**
 * Returns one page of policies. A policy that is charged with different limits, such as one per plan, is listed once
 * for each limit.
 */
export async function discoverPolicies(
  context: LimiterContext,
  start: ScanPosition,
): Promise<ScanResult<DiscoveredPolicy, ScanPosition>> {
  const { store, attempts, space } = context;
  const inMiddleware = declaredCounters().flatMap(parseFixedLimitCounter);
  const declared = space.tenant === APP_TENANT ? inMiddleware : [];
  const prefix = limitKeys(space).inlinePrefix;
  const step = async (cursor: ScanPosition | null) => {
    const { names, next } = await attemptRead(attempts, (timeoutMs) =>
      store.run("scanCounts", { prefix, ...(cursor ?? start) }, timeoutMs),
    );
    const counters = names.map((name) => parseCounter(name.slice(prefix.length)));
    // Another tenant sees a middleware's policy once it has been counted there. Only a gcra's counter records all settings.
    const counted = inMiddleware.filter(({ name, algorithm }) =>
      counters.some(
        (counter) =>
          counter.name === name &&
          (algorithm === "quota" ? counter.isQuota : algorithm !== "gcra" && counter.isWindow),
      ),
    );
    const known = [...declared, ...counted];
    const countersToProbe = counters.filter(
      ({ name, isWindow }) =>
        !isWindow &&
        parseFixedLimitCounter(name).length === 0 &&
        !known.some((candidate) => candidate.name === name),
    );
    const discovered = [
      ...counted,
      ...counters.flatMap(({ name }) => [
        ...parseFixedLimitCounter(name),
        ...parseWindowCounter(name),
      ]),
      ...(await probeLevelPolicies(context, countersToProbe)),
    ];
    return { items: deduplicate(discovered), next };
  };
  const stepsMax =
    store.dependency === "redis" ? SCAN_REQUESTS_MAX / REQUESTS_PER_STEP : OBJECT_STEPS_MAX;
  const { items, next } = await scanPage(attempts.deadline, step, stepsMax);
  return { items: deduplicate([...declared, ...items]), next };
}

/**
 * Parses the name of a stored counter.
 * @param text `<kind>:<counter>:<caller>`, followed by the window number for a window counter
 */
function parseCounter(text: string): Counter {
  const [kind, name = "", key = ""] = text.split(":").map(decodeURIComponent);
  return { isQuota: kind === "quota", isWindow: kind === "counter", name, key };
}

/**
 * Reconstructs a policy from a counter name that contains its limits. Returns an empty list for any other name.
 * @param counter `<name> <algorithm> <limit> <windowMs> <burst>`, followed by a quota's time zone and day
 */
function parseFixedLimitCounter(counter: string): DiscoveredPolicy[] {
  const [name = "", text, limit, windowMs, burst, timeZone, day] = counter.split(" ");
  const algorithm = [...ALGORITHMS, "quota" as const].find((candidate) => candidate === text);
  if (algorithm === undefined) return [];
  const numbers = { limit: Number(limit), windowMs: Number(windowMs), burst: Number(burst) };
  return [{ name, algorithm, ...numbers, timeZone, ...(day && { resetDay: Number(day) }) }];
}

/**
 * Reconstructs a policy from a counter name that contains only its window. Returns an empty list for any other name.
 * @param counter `<name> <algorithm>/<windowMs>`
 */
function parseWindowCounter(counter: string): DiscoveredPolicy[] {
  const [name = "", text, windowMs] = counter.split(/[ /]/);
  const algorithm = ALGORITHMS.find((candidate) => candidate === text);
  if (algorithm === undefined || algorithm === "gcra" || !counter.includes(`${text}/`)) return [];
  return [{ name, algorithm, limit: 1, windowMs: Number(windowMs), burst: 1, unknown: "limit" }];
}

/**
 * A policy that is older than any real one. Checking against it makes a level reply with the limits that it was charged
 * under.
 */
const OUTDATED_POLICY = {
  revision: 0,
  limit: 1,
  windowMs: PERIOD_MS.day,
  burst: 1,
  onError: "closed",
} as const;

async function probeLevelPolicies(
  context: LimiterContext,
  counters: readonly Counter[],
): Promise<DiscoveredPolicy[]> {
  if (counters.length === 0) return [];
  const probes = counters.map(({ name: counter, key, isQuota }) => {
    const kind = isQuota
      ? ({ algorithm: "quota", timeZone: "UTC" } as const)
      : ({ algorithm: "gcra" } as const);
    const policy: Policy = {
      ...OUTDATED_POLICY,
      ...kind,
      name: counter.split(" ", 1).join(""),
      counter,
    };
    return { policy, check: { ...toLevelRules(buildLevel(context, policy, key)), cost: 1 } };
  });
  const checks = probes.map(({ check }) => check);
  const reply = await attemptRead(context.attempts, (timeoutMs) =>
    context.store.run("judgeLevels", { checks, charges: false }, timeoutMs),
  );
  return probes.flatMap(({ policy: { name, algorithm, timeZone } }, i): DiscoveredPolicy[] => {
    const rate = reply.kind === "stale" ? reply.newer[i] : null;
    if (!rate) return [];
    const { limit, windowMs, burst } = rate;
    const discovered = { name, algorithm, limit, windowMs, burst, timeZone };
    return [timeZone === undefined ? discovered : { ...discovered, unknown: "timeZone" }];
  });
}

function deduplicate(policies: readonly DiscoveredPolicy[]): DiscoveredPolicy[] {
  return [...new Map(policies.map((policy) => [JSON.stringify(policy), policy])).values()];
}
