/**
 * @module
 * The loads of a session: a warm-up, one caller (`response`), more and more callers (`capacity`), and constant rates below the
 * capacity that was just found (`steady`).
 */

import { highest, holdsLimit } from "../numbers/capacity.ts";
import { singleLoad } from "../numbers/load-numbers.ts";
import { STEADY_PARTS, TIERS, type TierId, WORKING_PART } from "../protocol/tiers.ts";
import type { Load, Run } from "../run-file/schema.ts";
import type { SendLoad, WantedLoad } from "../send/send-loads.ts";

/** Afterwards the code is compiled and the connections to the stores are open. */
const WARMUP: WantedLoad = {
  ...{ kind: null, tier: null, part: null, perSecond: null },
  ...{ callers: 8, requests: 2_000, forMs: 800 },
};
/** A response load ends early if the answers take longer than this, so that a service that only times out does not block the run. */
const RESPONSE_MS_EACH = 150;
const RESPONSE_MS_MIN = 300_000;
const LEVEL_MS = 600;
/** No callers are added once the limit is broken and an answer takes so long: soon the service would refuse requests. */
const OVERLOADED_MS = 1_000;
/** Bounds the cost of a run against a deployment. */
const LEVEL_REQUESTS_MAX = 2_000;
/** A P99 needs ten slower requests. Three repeats with so many requests each have them. */
const TAIL_REQUESTS = 340;
const STEADY_MS_MIN = 1_000;
const STEADY_MS_MAX = 4_000;

export interface SessionPlan {
  /** A warm-up is only needed if the Worker has just started. */
  readonly hasWarmup: boolean;
  readonly tiers: readonly TierId[];
  /** The most callers of the capacity loads. */
  readonly callersMax: number;
  readonly limit: Run["limit"];
}

/** 2, 4, 8, … up to `callersMax`. One caller is measured by the response loads. */
function levelsUpTo(callersMax: number): number[] {
  const levels: number[] = [];
  for (let callers = 2; callers < callersMax; callers *= 2) levels.push(callers);
  return callersMax > 1 ? [...levels, callersMax] : [];
}

/** The most requests that a session with this plan sends. */
export function requestsAtMost({ hasWarmup, tiers, callersMax }: SessionPlan): number {
  const counted = TIERS.filter(({ id }) => tiers.includes(id)).map(({ requests }) => requests);
  const timed = levelsUpTo(callersMax).length + STEADY_PARTS.length;
  return (
    (hasWarmup ? (WARMUP.requests ?? 0) : 0) +
    counted.reduce((sum, requests) => sum + requests, 0) +
    timed * LEVEL_REQUESTS_MAX
  );
}

/** Virtual users that k6 needs for the plan. */
export const usersOf = ({ hasWarmup, callersMax }: SessionPlan): number =>
  Math.max(callersMax, hasWarmup ? WARMUP.callers : 1);

export async function drive(
  send: SendLoad,
  { hasWarmup, tiers, callersMax, limit }: SessionPlan,
): Promise<void> {
  if (hasWarmup) await send(WARMUP);
  const none = { tier: null, part: null, requests: null, perSecond: null, forMs: null };
  const loads: Load[] = [];
  for (const { id, requests } of TIERS.filter((tier) => tiers.includes(tier.id))) {
    const forMs = Math.max(RESPONSE_MS_MIN, requests * RESPONSE_MS_EACH);
    const load = await send({ ...none, kind: "response", tier: id, callers: 1, requests, forMs });
    loads.push(load);
    // A heavier load would not end in time either.
    if (load.requests.endStepMs.length < requests) break;
  }
  const [lightest] = loads;
  const levels = lightest === undefined ? [] : [lightest];
  for (const callers of levelsUpTo(callersMax)) {
    const bounds = { forMs: LEVEL_MS, requests: LEVEL_REQUESTS_MAX };
    const level = await send({ ...none, ...bounds, kind: "capacity", callers });
    levels.push(level);
    if (slowestMs(level) > OVERLOADED_MS && !holdsLimit([singleLoad(level)], limit)) break;
  }
  const capacity = capacityOf(levels, limit);
  for (const part of STEADY_PARTS) {
    const perSecond = Math.min(capacity * part, (LEVEL_REQUESTS_MAX * 1_000) / STEADY_MS_MIN);
    if (perSecond < 1) return;
    const neededMs = part === WORKING_PART ? Math.ceil((TAIL_REQUESTS / perSecond) * 1_000) : 0;
    const forMs = Math.min(STEADY_MS_MAX, Math.max(STEADY_MS_MIN, neededMs));
    const load = { part, perSecond, forMs, callers: callersMax };
    await send({ ...none, ...load, kind: "steady" });
  }
}

const slowestMs = ({ requests }: Load): number =>
  requests.durationUs.reduce((slowest, us) => Math.max(slowest, us), 0) / 1_000;

/** As the report defines it, from the loads of this session alone. If even one caller breaks the limit: the rate of one caller. */
function capacityOf(loads: readonly Load[], limit: Run["limit"]): number {
  const levels = loads.filter(({ requests }) => requests.durationUs.length > 0).map(singleLoad);
  const broken = levels.findIndex((level) => !holdsLimit([level], limit));
  const holding = broken === -1 ? levels : levels.slice(0, Math.max(1, broken));
  return highest(holding, ({ perSecond }) => perSecond)?.perSecond ?? 0;
}
