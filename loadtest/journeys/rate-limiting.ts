/**
 * @module
 * Rate limiting under load: checks of one policy, of two policies together and of a fixed window, and reads of the
 * current usage. The content of every response is checked. After the load, each caller's usage must equal the number of
 * its allowed requests.
 */
import { batchCalls, type Call, policyCalls } from "../../local/command-support/plain-requests.ts";
import type { JourneyMeta } from "../protocol/journey-meta.ts";
import type { Observation } from "../protocol/k6-output.ts";
import type { Client } from "./lib/client.ts";
import {
  bodyFields,
  checkResponse,
  type Fields,
  finding,
  isObject,
  type ResponseCheck,
  range,
  requireStatus,
  toObservation,
} from "./lib/expect.ts";
import { defineJourney, type FinishedRun, type Run } from "./lib/journey.ts";
import {
  CALLER_COUNTS,
  type CheckKind,
  chooseFixedWindowMs,
  DAY_MS,
  finalUsage,
  LIMIT,
  type PlannedRequest,
  planRequest,
} from "./models/limits.ts";

export const meta = {
  pattern: "rate-limiting",
  workload:
    "50% checks by gcra, 20% by two gcra policies together, 10% by a fixed window, 20% reads of current usage; 400, 200 and 200 callers chosen by Zipf 0.99, each with a limit of 20",
  verifies:
    "every caller was allowed each request up to its limit and none above it, and a check of two policies counted on both or neither",
  consistency: "linearizable",
  operations: [
    { id: "check", label: "Check", kind: "write", share: 0.5, storeCommands: 4 },
    {
      id: "joint",
      label: "Check two policies at once",
      kind: "write",
      share: 0.2,
      storeCommands: 5,
    },
    { id: "fixed", label: "Check a fixed window", kind: "write", share: 0.1, storeCommands: 3 },
    { id: "look", label: "Read current usage", kind: "read", share: 0.2, storeCommands: 3 },
  ],
  evidence: [
    { id: "allowed", label: "allowed checks", required: "always" },
    { id: "rejected", label: "rejected checks", required: "always" },
  ],
  overheadRequests: 2_100,
  overheadCommands: 7_000,
} as const satisfies JourneyMeta;

const SHARES = meta.operations.map((operation) => operation.share);

/**
 * The checks assume that nothing is replenished during a load, so refilling one unit takes a day. The heavy tier takes
 * turns with the other patterns, and can last hours against a deployment.
 */
const DEFINITIONS = {
  check: { algorithm: "gcra", limit: LIMIT, windowMs: LIMIT * DAY_MS, onError: "closed" },
  joint: { algorithm: "gcra", limit: LIMIT, windowMs: LIMIT * DAY_MS, onError: "closed" },
  pair: { algorithm: "gcra", limit: 30, windowMs: 30 * DAY_MS, onError: "closed" },
  fixed: {
    algorithm: "fixed-window",
    limit: LIMIT,
    windowMs: chooseFixedWindowMs(Date.now()),
    onError: "closed",
  },
} as const;

type PolicyId = keyof typeof DEFINITIONS;

const POLICIES = Object.keys(DEFINITIONS) as PolicyId[];
const KINDS = Object.keys(CALLER_COUNTS) as CheckKind[];

const policyName = (run: Run, policy: PolicyId) => `lab-${run.id}-${policy}`;
const keyName = (key: number) => `caller ${key}`;
const callsFor = (run: Run, policy: PolicyId, key = 0) =>
  policyCalls(policyName(run, policy), keyName(key));

export const { options, setup, run, teardown } = defineJourney({
  meta,
  setup: prepare,
  request,
  verify,
  cleanUp(service, run) {
    // The counters of the other policies expire within 20 days.
    service.sendAll(range(CALLER_COUNTS.fixed).map((key) => callsFor(run, "fixed", key).reset()));
    service.sendAll(POLICIES.map((policy) => callsFor(run, policy).delete()));
  },
});

function prepare(service: Client, run: Run): Observation[] {
  const creations = POLICIES.map((policy) => callsFor(run, policy).create(DEFINITIONS[policy]));
  for (const reply of service.sendAll(creations))
    requireStatus(reply, [200, 201], "creating a policy");
  return KINDS.flatMap((kind) =>
    range(CALLER_COUNTS[kind]).map((key) => observation("write", kind, key, 0)),
  );
}

function request(service: Client, run: Run, index: number) {
  const plannedRequest = planRequest(run.seed, index, SHARES);
  const { operation, kind, key } = plannedRequest;
  const isUsageRead = operation >= KINDS.length;
  const reply = service.send(
    isUsageRead ? callsFor(run, kind, key).usage() : buildCheckCall(run, plannedRequest),
  );
  const outcome = checkResponse(reply, isUsageRead ? [200] : [200, 429], (body) => {
    if (isUsageRead) return checkDecision(body, null, kind, key);
    const passed = reply.status === 200;
    if (body["allowed"] !== passed)
      return { violation: "wrong_answer: status and `allowed` contradict each other" };
    if (!passed && reply.header("Retry-After") === null)
      return { violation: "wrong_answer: the header Retry-After is missing" };
    if (kind !== "joint") return checkDecision(body, passed, kind, key);
    const { results } = body;
    if (Array.isArray(results) && results.length === 2 && isObject(results[0])) {
      return checkDecision(results[0], passed, kind, key);
    }
    return { violation: "wrong_answer: there are not two results" };
  });
  const decision = reply.status === 200 ? "allowed" : "rejected";
  const attempted =
    outcome.violation === null || isUsageRead ? undefined : observation("write", kind, key, 0);
  return { operation, ...outcome, attempted, event: isUsageRead ? undefined : decision };
}

function buildCheckCall(run: Run, { kind, key: number }: PlannedRequest): Call {
  const key = keyName(number);
  if (kind !== "joint") return callsFor(run, kind).check({ key });
  const policies = [policyName(run, "joint"), policyName(run, "pair")];
  return batchCalls.check({ checks: policies.map((policy) => ({ policy, key })) });
}

/** Checks one rate-limit decision. `passed` is `null` for a read of the current usage. */
function checkDecision(
  result: Fields,
  passed: boolean | null,
  kind: CheckKind,
  key: number,
): ResponseCheck {
  const { limit, remaining, retryAfterMs } = result;
  if (limit !== LIMIT) return { violation: `wrong_limit: ${limit} instead of ${LIMIT}` };
  if (typeof remaining !== "number" || remaining < 0 || remaining > LIMIT) {
    return { violation: `wrong_remaining: ${remaining}` };
  }
  if (passed === false && remaining !== 0)
    return { violation: `refused_early: ${remaining} units were left` };
  if (passed === true && remaining === LIMIT)
    return { violation: "uncharged: the check was not counted" };
  if (typeof retryAfterMs !== "number" || (passed === false && retryAfterMs <= 0)) {
    return { violation: `wrong_retry: ${retryAfterMs}` };
  }
  const observationKind = passed === true ? "write" : "read";
  return { violation: null, history: [observation(observationKind, kind, key, LIMIT - remaining)] };
}

function verify(service: Client, run: FinishedRun) {
  const known = run.indexes.filter((index) => !run.unknown.has(index));
  const expected = finalUsage(run.seed, known, SHARES);
  const highest = run.unknown.size === 0 ? expected : finalUsage(run.seed, run.indexes, SHARES);
  const final: Observation[] = [];
  const findings = KINDS.map((kind) => {
    const used = readUsage(service, run, kind, CALLER_COUNTS[kind]);
    for (const [key, units] of used.entries()) final.push(observation("read", kind, key, units));
    // The usage shows how many of the checks with an unknown outcome were counted.
    expected[kind] = expected[kind].map((lowest, key) =>
      Math.min(Math.max(lowest, used[key] ?? 0), highest[kind][key] ?? 0),
    );
    const name = `every caller's usage of the ${kind} policy equals its requests, up to the limit`;
    return compareUsage(name, used, expected[kind]);
  });
  const pairUsage = readUsage(service, run, "pair", CALLER_COUNTS.joint);
  findings.push(
    compareUsage("a check of two policies counted on both or neither", pairUsage, expected.joint),
  );
  return { findings, final };
}

function readUsage(service: Client, run: Run, policy: PolicyId, keys: number): number[] {
  const calls = range(keys).map((key) => callsFor(run, policy, key).usage());
  return service.sendAll(calls).map((reply) => {
    const { remaining } = bodyFields(reply);
    return typeof remaining === "number" ? DEFINITIONS[policy].limit - remaining : -1;
  });
}

function compareUsage(name: string, used: readonly number[], expected: readonly number[]) {
  const differences = used.flatMap((units, key) =>
    units === expected[key] ? [] : [`${keyName(key)} used ${units} instead of ${expected[key]}`],
  );
  return finding(name, used.length, differences);
}

/** Usage only increases during a run, so it serves as the version. */
const observation = (kind: Observation["kind"], policy: CheckKind, key: number, used: number) =>
  toObservation(kind, `${policy}-${key}`, used);
