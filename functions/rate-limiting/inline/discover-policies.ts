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
import { ALGORITHMS, isGcra, type Policy, type PolicyDefinition } from "../policy.ts";
import { limitKeys } from "../redis/keys.ts";
import { declaredPolicies } from "./counter-names.ts";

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
  const inMiddleware = declaredPolicies();
  const declared = space.tenant === APP_TENANT ? inMiddleware : [];
  const prefix = limitKeys(space).inlinePrefix;
  const step = async (cursor: ScanPosition | null) => {
    const { names, next } = await attemptRead(attempts, (timeoutMs) =>
      store.run("scanCounts", { prefix, ...(cursor ?? start) }, timeoutMs),
    );
    const counters = names.map((name) => parseCounter(name.slice(prefix.length)));
    // Another tenant sees a middleware's policy once it has been counted there.
    const counted = inMiddleware.filter((policy) =>
      counters.some((one) => isCounterOf(policy, one)),
    );
    // Only a gcra's level records all settings, which may be those of another plan.
    const undeclared = counters.filter((one) =>
      counted.every((policy) => isGcra(policy) || !isCounterOf(policy, one)),
    );
    const levels = undeclared.filter(({ isWindow }) => !isWindow);
    const discovered = [
      ...counted,
      ...undeclared.flatMap(({ name }) => parseWindowCounter(name)),
      ...(await probeLevelPolicies(context, levels)),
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

function isCounterOf(
  { algorithm, counter, levelNames }: Policy,
  { name, isQuota, isWindow }: Counter,
): boolean {
  if (levelNames === undefined) return name === counter;
  return !isWindow && isQuota === (algorithm === "quota") && levelNames.includes(name);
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
  const identify = ({ name, algorithm, limit, windowMs, burst, unknown }: DiscoveredPolicy) =>
    [name, algorithm, limit, windowMs, burst, unknown].join(" ");
  return [...new Map(policies.map((policy) => [identify(policy), policy])).values()];
}
