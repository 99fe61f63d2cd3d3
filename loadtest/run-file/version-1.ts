/**
 * @module
 * Converts version 1 runs. They measured each load once, with 16 callers and in a separate session.
 */
import * as z from "zod";
import { TIER_IDS } from "../protocol/tiers.ts";
import { RUN_FORMAT, type Run, runSchema, type Session } from "./schema.ts";

const { shape: run } = runSchema;
const { shape: session } = run.sessions.element;
const { shape: load } = session.loads.element;
const count = z.int().nonnegative();

const measurement = z.strictObject({
  pattern: session.pattern,
  tier: z.enum(TIER_IDS),
  requestsExpected: count,
  vus: count,
  warmupRequests: count,
  requests: load.requests,
  cost: session.cost,
  stores: session.stores,
  findings: session.findings,
  generator: z
    .strictObject({ requests: count, dropped: count, checksPassed: count, checksFailed: count })
    .nullable(),
  resources: session.resources.unwrap().omit({ machineCpuMs: true }).nullable(),
  verdict: run.verdict,
});

const runSchema1 = z.strictObject({
  format: z.literal(RUN_FORMAT),
  version: z.literal(1),
  id: run.id,
  startedAt: run.startedAt,
  seed: run.seed,
  target: run.target,
  fingerprint: run.fingerprint,
  patterns: run.patterns,
  measurements: z.array(measurement).min(1),
  verdict: run.verdict,
});

/** The default limit of later versions. */
const LIMIT: Run["limit"] = { quantile: 0.99, ms: 50 };
/** Matches the reasons that are failures of the pattern. All other reasons are doubts about the measurement. */
const FAILURE_PATTERN = /^(?:errors and wrong answers|this does not hold|failed checks)/;

export const version1Schema = runSchema1.transform(
  ({ version: _, measurements, ...unchangedFields }): Run => ({
    ...unchangedFields,
    version: 2,
    limit: LIMIT,
    sessions: measurements.map(toSession),
    outages: [],
  }),
);

function toSession(measured: z.infer<typeof measurement>): Session {
  const { tier, vus, requests, resources, verdict, cost, stores, findings } = measured;
  return {
    pattern: measured.pattern,
    repeat: 0,
    isFreshProcess: false,
    // In version 1, the store counters excluded the warm-up requests.
    warmupRequests: 0,
    loads: [
      {
        kind: "response",
        tier,
        callers: Math.max(1, vus),
        perSecond: null,
        part: null,
        plannedMs: null,
        startMs: 0,
        requests,
      },
    ],
    cost,
    stores,
    findings,
    resources: resources && { ...resources, machineCpuMs: null },
    failures: verdict.reasons.filter((reason) => FAILURE_PATTERN.test(reason)),
    doubts: verdict.reasons.filter((reason) => !FAILURE_PATTERN.test(reason)),
    discarded: [],
  };
}
