/**
 * @module
 * Plans the loads of a run. A session is one repeat of one pattern. It consists of a warm-up, a single caller
 * (`response`), increasing numbers of callers (`capacity`), and constant rates below the capacity just measured
 * (`steady`). `overload.ts` adds the last loads.
 */

import { REQUESTS_PER_REFERENCE } from "../protocol/reference.ts";
import { firstIndexes, type Schedule } from "../protocol/tasks.ts";
import {
  STEADY_FRACTIONS,
  SUSTAINED_MS,
  TARGET_UTILIZATION,
  TIERS,
  type TierId,
} from "../protocol/tiers.ts";
import { type Load, type Run, testsOverload } from "../run-file/schema.ts";
import { highest, isSustained, meetsLimit } from "../statistics/capacity.ts";
import { computeLoadStats, sumBy } from "../statistics/load-numbers.ts";
import { SDK_NAME } from "../statistics/sdk-comparison.ts";
import type { PlannedLoad } from "./cost.ts";
import type { DiscoveredJourney } from "./discover.ts";
import { defaultRepeats, type LabOptions } from "./options.ts";
import { holdOverload, overloadRequestsMax } from "./overload.ts";

export interface LoadSpec {
  /** The responses of a warm-up are checked, but not measured. */
  readonly kind: Load["kind"] | "warm-up";
  readonly callers: number;
  /** A load ends after this many requests or after `forMs`, whichever comes first. */
  readonly requests: number;
  readonly forMs?: number;
  /**
   * The tiers of a `response` load, lightest first. The last tier is the whole load, and the others are prefixes of it.
   */
  readonly tiers?: readonly TierId[];
  /** The rate of a `steady` load, and that rate as a fraction of the capacity. */
  readonly perSecond?: number;
  readonly part?: number;
  /** How long a deployment takes to respond to a single caller. */
  readonly responseMs?: number;
}

export type SendLoad = (spec: LoadSpec) => Promise<Load>;

export interface PlannedSession extends Pick<LabOptions, "tiers" | "vus" | "limit"> {
  /** The session's position in the plan. */
  readonly step: number;
  /** Display name, such as `leaderboard, repeat 2`. */
  readonly name: string;
  readonly journey: DiscoveredJourney;
  readonly repeat: number;
  readonly repeats: number;
  /** A deployment needs no warm-up, because its Worker is already running. Its requests cost money, so it gets fewer. */
  readonly isRemote: boolean;
  /**
   * - `response`: one caller, whose requests are interleaved with those of the other patterns in the same `group`;
   * - `throughput`: many callers, and then constant rates, while nothing else runs;
   * - `peak`: the best number of callers, in turns with the other patterns;
   * - `sdk`: one caller that alternates between our limiter and `@upstash/ratelimit`.
   */
  readonly kind: "response" | "throughput" | "peak" | "sdk";
  /** Display name of the sessions that are measured together, such as `response times, repeat 2`. */
  readonly group: string;
  /** Whether this is the single series for the heavier tiers. */
  readonly isLong: boolean;
  readonly isSdk: boolean;
  /** Whether the reference takes turns with the `response` sessions. Only a run with a long series needs it. */
  readonly hasReference: boolean;
}

/** The warm-up load, which gets the code JIT-compiled and opens the connections to the stores. */
const WARMUP: LoadSpec = { kind: "warm-up", callers: 8, requests: 2_000, forMs: 800 };
/** Interleaved sessions warm up at the same time. They get more time, so that each sends the same number of requests. */
const SHARED_WARMUP: LoadSpec = { ...WARMUP, callers: 2, forMs: 120_000 };
/** A Worker reaches its full speed only after about 2,500 requests. */
const THROUGHPUT_WARMUP: LoadSpec = { ...WARMUP, requests: 3_000, forMs: 20_000 };
const WARMUPS = {
  response: SHARED_WARMUP,
  throughput: THROUGHPUT_WARMUP,
  peak: THROUGHPUT_WARMUP,
  sdk: WARMUP,
};
const SDK_TIERS: TierId[] = ["light"];
export const PEAK_TURN = { forMs: 500, requests: 10_000 } as const;
/** The measured rounds of the `peak` sessions, which follow one unmeasured round. */
export const PEAK_ROUNDS = 10;
const LEVEL_DURATION_MS = 600;
/** Against a deployment, a level also lasts long enough for each caller to receive this many responses. */
const LEVEL_RESPONSES_MIN = 10;
/**
 * Stop adding callers once the limit is missed and a response takes this much longer than the distance explains,
 * because the service would soon start rejecting requests.
 */
const OVERLOAD_LATENCY_MS = 1_000;
/** The maximum number of requests per load level, which bounds the cost of a run against a deployment. */
const LEVEL_REQUESTS_MAX = 2_000;
/**
 * The number of requests for measuring the P99. A P99 needs ten samples above it, and three repeats of this size
 * provide them.
 */
const TAIL_SAMPLE_SIZE = 340;
const STEADY_MS_MIN = 1_000;
const STEADY_MS_MAX = 4_000;
const STEADY_PER_SECOND_MAX = 2_000;
const SPARE_CALLERS = 4;
/** The further fractions of the peak throughput to try, until one is sustained. */
const LOWER_FRACTIONS = [0.35, 0.25, 0.15, 0.1];
/**
 * Locally, a rate that failed still counts if it then holds this many times in a row. A single retry could fall between
 * two pauses that recur.
 */
const CONFIRMATIONS = 2;

/**
 * Plans the repeats one after another. Only the lightest tier is repeated. The heavier tiers run in separate sessions at
 * the end, so that they affect no other measurement.
 *
 * @param sdkJourneys comparisons with an SDK, which are part of each repeat
 */
export function planSessions(
  journeys: readonly DiscoveredJourney[],
  options: Pick<LabOptions, "tiers" | "vus" | "limit" | "repeats" | "isQuick">,
  isRemote: boolean,
  sdkJourneys: readonly DiscoveredJourney[] = [],
): PlannedSession[] {
  const { vus, limit } = options;
  if (options.tiers.length === 0) return [];
  const repeats = options.repeats ?? defaultRepeats(journeys.length, isRemote);
  const chosenTiers = TIERS.map(({ id }) => id).filter((id) => options.tiers.includes(id));
  const [lightest, heavier] = [chosenTiers.slice(0, 1), chosenTiers.slice(1)];
  const sessionsOf = (kind: PlannedSession["kind"], repeat: number, tiers: readonly TierId[]) => {
    const [isSdk, isLong] = [kind === "sdk", tiers === heavier];
    const when = isLong
      ? "heavier tiers"
      : kind === "peak"
        ? "peak throughput"
        : `repeat ${repeat + 1}`;
    return (isSdk ? sdkJourneys : journeys).map((journey) => {
      const subject = isSdk ? SDK_NAME : journey.meta.pattern;
      const name = `${subject}${kind === "throughput" ? ", throughput" : ""}, ${when}`;
      const group = kind === "response" ? `response times, ${when}` : kind === "peak" ? when : name;
      return { journey, kind, repeat, tiers, name, group, isSdk, isLong };
    });
  };
  // The first throughput session of a repeat starts the generator's threads, which can lower its result. Each repeat
  // therefore starts with another pattern.
  const throughputOf = (repeat: number) => {
    const inOrder = sessionsOf("throughput", repeat, []);
    const first = repeat % inOrder.length;
    return [...inOrder.slice(first), ...inOrder.slice(0, first)];
  };
  const sessions = [
    ...firstIndexes(repeats).flatMap((repeat) => [
      ...sessionsOf("response", repeat, lightest),
      ...throughputOf(repeat),
      ...sessionsOf("sdk", repeat, SDK_TIERS),
    ]),
    ...(isRemote || journeys.length < 2 ? [] : sessionsOf("peak", 0, [])),
    ...(heavier.length === 0 ? [] : sessionsOf("response", 0, heavier)),
  ].filter(({ kind }) => kind === "response" || !options.isQuick);
  const hasReference = chosenTiers.some((tier) => tier !== "light");
  const common = { repeats, vus, limit, isRemote, hasReference };
  return sessions.map((session, step) => ({ ...session, ...common, step }));
}

const warmupOf = ({ isRemote, kind }: PlannedSession): LoadSpec[] =>
  isRemote ? [] : [WARMUPS[kind]];

/**
 * Sends the loads of a session. A `peak` session only warms up here, because its turns depend on the other sessions.
 *
 * @param responseMs how long a deployment took to respond to a single caller of this pattern, or 0 for a local target
 */
export async function sendLoads(
  send: SendLoad,
  plan: PlannedSession,
  responseMs = 0,
): Promise<void> {
  const { kind, tiers } = plan;
  for (const warmup of warmupOf(plan)) await send(warmup);
  if (kind === "peak") return;
  if (kind === "throughput") {
    const sendAtDistance: SendLoad = (spec) => send({ ...spec, responseMs });
    const levels = await sendLevels(sendAtDistance, plan, responseMs);
    await sendSteadyLoads(sendAtDistance, estimateCapacity(levels, plan), plan);
    await holdOverload(send, plan, levels);
  } else await send({ kind: "response", tiers, callers: 1, requests: requestCount(tiers) });
}

const levelDurationMs = (responseMs: number): number =>
  Math.max(LEVEL_DURATION_MS, Math.round(LEVEL_RESPONSES_MIN * responseMs));

/** Roughly how long the loads of a `throughput` session take against a deployment. */
export function throughputDurationMs({ vus }: PlannedSession, responseMs: number): number {
  const aroundMs = (callers: number) => leadMs({ callers, responseMs }, "remote") + responseMs;
  return (
    sumBy(levelsUpTo(vus), (callers) => aroundMs(callers) + levelDurationMs(responseMs)) +
    STEADY_FRACTIONS.length * (aroundMs(vus) + SUSTAINED_MS)
  );
}

/** Sends the loads of the reference for a group of `response` sessions. */
export async function sendReferenceLoads(
  send: SendLoad,
  group: readonly PlannedSession[],
): Promise<void> {
  for (const warmup of group.slice(0, 1).flatMap(warmupOf)) await send(warmup);
  await send({ kind: "response", callers: 1, requests: sumBy(group, referenceRequestCount) });
}

const referenceRequestCount = ({ kind, hasReference, tiers }: PlannedSession): number =>
  kind === "response" && hasReference ? requestCount(tiers) / REQUESTS_PER_REFERENCE : 0;

/** Doubles the callers until the service is overloaded. */
async function sendLevels(
  send: SendLoad,
  { vus, limit }: PlannedSession,
  responseMs: number,
): Promise<Load[]> {
  const overloadUs = (OVERLOAD_LATENCY_MS + responseMs) * 1_000;
  const levels: Load[] = [];
  for (const callers of levelsUpTo(vus)) {
    const bounds = { forMs: levelDurationMs(responseMs), requests: LEVEL_REQUESTS_MAX };
    const level = await send({ kind: "capacity", callers, ...bounds });
    levels.push(level);
    const isOverloaded = level.requests.durationUs.some((us) => us > overloadUs);
    if (isOverloaded && !meetsLimit([computeLoadStats(level)], limit)) break;
  }
  return levels;
}

/**
 * Searches for the sustained rate, starting at `TARGET_UTILIZATION`. A rate is sent for `SUSTAINED_MS` unless a higher
 * one has held or a lower one has failed. If it is one of the `STEADY_FRACTIONS`, it is then still sent briefly.
 */
async function sendSteadyLoads(send: SendLoad, peak: number, plan: PlannedSession): Promise<void> {
  const requestsMax = steadyRequestsMax(plan);
  let requestsForLowerRates = requestsMax;
  let [highestHeld, lowestFailed] = [0, 1];
  const parts = new Set([TARGET_UTILIZATION, ...STEADY_FRACTIONS.toReversed(), ...LOWER_FRACTIONS]);
  for (const part of parts) {
    const isUndecided = part > highestHeld && part < lowestFailed;
    const perSecond = Math.min(peak * part, STEADY_PER_SECOND_MAX);
    const isLower = LOWER_FRACTIONS.includes(part);
    if (perSecond < 1 || (isLower && !isUndecided)) return;
    const countFor = (ms: number) => Math.floor((perSecond * ms) / 1_000);
    const isAffordable = countFor(SUSTAINED_MS) <= (isLower ? requestsForLowerRates : requestsMax);
    if (isLower && !isAffordable) continue;
    const tailMs =
      part === TARGET_UTILIZATION ? Math.ceil((TAIL_SAMPLE_SIZE / perSecond) * 1_000) : 0;
    const shortestMs = isUndecided && isAffordable ? SUSTAINED_MS : STEADY_MS_MIN;
    const forMs = Math.min(STEADY_MS_MAX, Math.max(shortestMs, tailMs));
    const requests = countFor(forMs);
    if (isLower) requestsForLowerRates -= requests;
    const callers = steadyCallers(perSecond, plan);
    const spec: LoadSpec = { kind: "steady", callers, part, perSecond, forMs, requests };
    const holds = async () => isSustained(await send(spec), plan.limit);
    const mayRetry = isUndecided && !plan.isRemote;
    if ((await holds()) || (mayRetry && (await holdsRepeatedly(holds))))
      highestHeld = Math.max(highestHeld, part);
    else lowestFailed = Math.min(lowestFailed, part);
  }
}

/**
 * Each caller takes CPU time from a local service. With this many, a request starts late only if its caller's previous
 * one took longer than the limit.
 */
function steadyCallers(perSecond: number, { vus, limit, isRemote }: PlannedSession): number {
  return isRemote ? vus : Math.min(vus, Math.ceil((perSecond * limit.ms) / 1_000) + SPARE_CALLERS);
}

async function holdsRepeatedly(holds: () => Promise<boolean>): Promise<boolean> {
  for (let held = 0; held < CONFIRMATIONS; held += 1) if (!(await holds())) return false;
  return true;
}

/** The maximum number of requests for each of the `STEADY_FRACTIONS`, and for all lower rates together. */
const steadyRequestsMax = ({ isRemote }: PlannedSession): number =>
  isRemote ? LEVEL_REQUESTS_MAX : (STEADY_PER_SECOND_MAX * SUSTAINED_MS) / 1_000;

/**
 * Upper bound on the requests that a session sends, including one per caller to open its connection, and its share of
 * the reference's.
 */
export function maxRequestCount(plan: PlannedSession): number {
  const { kind, tiers, vus } = plan;
  const warmup = sumBy(warmupOf(plan), ({ requests, callers }) => requests + callers);
  if (kind === "peak") return warmup + (1 + PEAK_ROUNDS) * (PEAK_TURN.requests + vus);
  if (kind !== "throughput") return warmup + requestCount(tiers) + referenceRequestCount(plan);
  const levels = sumBy(levelsUpTo(vus), (callers) => callers + LEVEL_REQUESTS_MAX);
  const connections = vus * (STEADY_FRACTIONS.length + LOWER_FRACTIONS.length);
  const steady = connections + (STEADY_FRACTIONS.length + 1) * steadyRequestsMax(plan);
  if (plan.isRemote) return levels + steady;
  return warmup + levels + (1 + CONFIRMATIONS) * steady + overloadRequestsMax(plan);
}

export const toPlannedLoad = (session: PlannedSession): PlannedLoad => ({
  meta: session.journey.meta,
  requests: maxRequestCount(session),
});

/**
 * Grace period after the last scheduled request of a constant-rate load. Requests that have not started by then are
 * dropped.
 */
const GRACE_PERIOD_MS = 5_000;
/**
 * Time limit for a load without `forMs`, so that a service that always times out cannot block the run. A deployment may
 * need several round trips between continents for each request.
 */
const TIME_LIMIT = {
  local: { withinMs: 150_000, moreMsEach: 150 },
  remote: { withinMs: 150_000, moreMsEach: 3_000 },
} as const;
/** The time that the callers get to open their connections: a base for the kind of target, plus `each` per caller. */
const CONNECT_TIME_MS = { local: 20, remote: 1_000, each: 5 } as const;
/** DNS, TCP, TLS and the first request. */
const CONNECT_ROUND_TRIPS = 4;

function leadMs(
  { callers, responseMs = 0 }: Pick<LoadSpec, "callers" | "responseMs">,
  target: Run["target"]["kind"],
): number {
  const baseMs = Math.max(CONNECT_TIME_MS[target], Math.round(CONNECT_ROUND_TRIPS * responseMs));
  return callers === 1 ? 0 : baseMs + callers * CONNECT_TIME_MS.each;
}

/** Converts a load into the schedule that the generator follows. `first` is the index of its first request. */
export function toSchedule(spec: LoadSpec, first: number, target: Run["target"]["kind"]): Schedule {
  const { callers, requests, forMs, perSecond } = spec;
  const lateMs = perSecond === undefined ? 0 : GRACE_PERIOD_MS;
  return {
    first,
    requests,
    callers,
    perSecond: perSecond ?? null,
    ...(forMs === undefined ? TIME_LIMIT[target] : { withinMs: forMs + lateMs, moreMsEach: 0 }),
    leadMs: leadMs(spec, target),
    ...(testsOverload(spec) && { expectsRejections: true }),
  };
}

export const requestCount = (tiers: readonly TierId[]): number =>
  TIERS.findLast(({ id }) => tiers.includes(id))?.requests ?? 0;

/** 2, 4, 8, … up to `callersMax`. One caller is measured only if there may be no more. */
function levelsUpTo(callersMax: number): number[] {
  const levels: number[] = [];
  for (let callers = 2; callers < callersMax; callers *= 2) levels.push(callers);
  return [...levels, callersMax];
}

/**
 * Computes the capacity from this session's loads only. If even the fewest callers miss the limit, returns their
 * throughput. Locally, a level above the first miss counts too if it meets the limit, because that miss was a stall.
 */
function estimateCapacity(loads: readonly Load[], { limit, isRemote }: PlannedSession): number {
  const levels = loads
    .filter(({ requests }) => requests.durationUs.length > 0)
    .map(computeLoadStats);
  const firstMissIndex = levels.findIndex((level) => !meetsLimit([level], limit));
  const levelsWithinLimit = levels.filter(
    (level, at) =>
      at === 0 ||
      (isRemote && firstMissIndex !== -1 ? at < firstMissIndex : meetsLimit([level], limit)),
  );
  return highest(levelsWithinLimit, ({ perSecond }) => perSecond)?.perSecond ?? 0;
}
