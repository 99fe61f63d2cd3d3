/**
 * @module
 * Validates a session. `failures` are errors of the pattern, and `doubts` are reasons why the measurements cannot be
 * trusted.
 *
 * Most doubts concern the load generator, which must not limit the throughput of a single caller. Different causes
 * have different symptoms, so three are checked:
 *
 * 1. the CPU time of the generator, compared with what it may use (CPU affinity, cgroup quota, GOMAXPROCS);
 * 2. the time that the caller spent between a response and the next request;
 * 3. whether the system stopped or throttled the generator, or kept it on CPUs that were fully busy.
 *
 * With many callers, the generator may legitimately be the bottleneck, and the report then names it as such.
 */

import type { JourneyMeta } from "../protocol/journey-meta.ts";
import type { RequestRecord } from "../protocol/k6-output.ts";
import { isRejection } from "../protocol/rejections.ts";
import {
  CUT_SHORT,
  type Load,
  type Resources,
  type Run,
  type Session,
  testsOverload,
} from "../run-file/schema.ts";
import { formatInteger, percent } from "../statistics/format.ts";
import { computeLoadStats, loadSpan, type Span, sumBy } from "../statistics/load-numbers.ts";
import {
  CALLERS_IDLE_MAX,
  cpusUsedBy,
  GENERATOR_BUSY_MAX,
  OTHER_PROGRAMS_CPU_MAX,
  otherProgramsShare,
} from "../statistics/resources.ts";

/**
 * Pauses between requests up to this long are normal: k6 needs about half of this at best. Against a fast service they
 * are a large fraction of the time, but do not invalidate the session.
 */
const NORMAL_PAUSE_MS_MAX = 0.5;
/** Maximum fraction of the time for which a cgroup quota may throttle the generator. */
const THROTTLED_SHARE_MAX = 0.05;
/** Maximum utilization of the CPUs that the generator is pinned to. */
const PINNED_BUSY_MAX = 0.95;
/** Samples are taken several times a second. A longer gap means that the machine was overloaded. */
const SAMPLE_GAP_MAX_MS = 1_000;
const LISTED_CODES_MAX = 5;

/** Maximum fraction of requests that the service may reject while there is only one caller. */
const SINGLE_CALLER_REJECTED_MAX = 0.01;

interface SessionResults {
  readonly records: readonly RequestRecord[];
  readonly loads: readonly Load[];
  /** Findings of the journey, which compares the stored data with the expected result of all requests. */
  readonly findings: Session["findings"];
  /** Findings of the history check, which takes rejected requests into account. */
  readonly history: Session["findings"];
  readonly operations: JourneyMeta["operations"];
  /** The rejected requests that the journey was told about. Its findings already allow for these. */
  readonly unknown?: readonly number[] | undefined;
}

interface CheckOutcome {
  readonly failures: string[];
  /** Checks that are inconclusive because writes were rejected. */
  readonly inconclusive: string[];
}

export function checkResponses({
  records,
  loads,
  findings,
  history,
  operations,
  unknown,
}: SessionResults): CheckOutcome {
  const wrongResponses = records.filter((record) => record.error !== null && !isRejection(record));
  const singleCaller = loads.filter(({ kind }) => kind === "response").flatMap(listOutcomes);
  const singleCallerRejected = singleCaller.filter(isRejection);
  const hasTooManyRejections =
    singleCallerRejected.length > singleCaller.length * SINGLE_CALLER_REJECTED_MAX;
  const allowedFor = new Set(unknown);
  // Rejected reads change nothing, so they cannot explain lost data.
  const rejectedWrites = records.filter(
    (record) =>
      isRejection(record) &&
      !allowedFor.has(record.index) &&
      operations[record.operation]?.kind !== "read",
  ).length;
  // If writes were rejected, the stored data may legitimately differ from the expected result.
  const isInconclusive = rejectedWrites > 0 && wrongResponses.length === 0;
  return {
    failures: [
      ...(wrongResponses.length > 0
        ? [`errors and wrong responses: ${formatErrorCount(wrongResponses, records)}`]
        : []),
      ...(hasTooManyRejections
        ? [
            `rejected or unanswered with a single caller: ${formatErrorCount(singleCallerRejected, singleCaller)}`,
          ]
        : []),
      ...describeViolations(isInconclusive ? history : [...findings, ...history]).map(
        (violation) => `check failed: ${violation}`,
      ),
    ],
    inconclusive: describeViolations(isInconclusive ? findings : []).map(
      (violation) =>
        `${rejectedWrites} requests were rejected, so this check is inconclusive: ${violation}`,
    ),
  };
}

const describeViolations = (findings: Session["findings"]): string[] =>
  findings
    .filter((finding) => finding.violations.length > 0)
    .map(({ name, violations }) => `${name} (${violations[0]})`);

const listOutcomes = ({ requests: { outcome, outcomes } }: Load) =>
  outcome.flatMap((index) => outcomes[index] ?? []);

/** Formats a count of errors, such as `12 of 4,000 (deadline, no_reply)`. */
function formatErrorCount(
  failedRecords: readonly Pick<RequestRecord, "error">[],
  allRecords: readonly unknown[],
): string {
  const codes = [...new Set(failedRecords.map(({ error }) => error))]
    .slice(0, LISTED_CODES_MAX)
    .join(", ");
  return `${formatInteger(failedRecords.length)} of ${formatInteger(allRecords.length)} (${codes})`;
}

interface SampledLoads {
  readonly loads: readonly Load[];
  readonly resources: Resources | null;
}

interface MeasuredSession extends SampledLoads, Pick<Session, "findings"> {
  readonly isComplete: boolean;
  readonly gaps: readonly string[];
}

export function findDoubts({
  loads,
  findings,
  resources,
  isComplete,
  gaps,
}: MeasuredSession): string[] {
  return [
    ...gaps,
    ...loads
      .filter(isEmpty)
      .map(({ callers, kind }) => `a load of ${callers} callers (${kind}) has no result`),
    !isComplete && "the load generator did not finish",
    findings.length === 0 && "the stored data was not verified after the load",
    ...findDisturbances({ loads, resources }),
  ].filter((doubt) => doubt !== false);
}

/**
 * Returns the doubts that concern the machine: it was too busy, or the lab cannot tell whether it was. They spoil
 * absolute times, tails and throughput, but neither counts nor the ratios between patterns that took turns.
 */
export function findDisturbances({ loads, resources }: SampledLoads): string[] {
  return [
    ...loads.filter((load) => !isEmpty(load)).map(findSlowGenerator),
    ...(resources === null
      ? ["CPU and memory were not sampled"]
      : findResourceDoubts(loads, resources)),
  ].filter((doubt) => doubt !== false);
}

const isEmpty = ({ requests }: Load): boolean => requests.endStepMs.length === 0;

function findSlowGenerator(load: Load): string | false {
  const { idleShare: idle, meanMs } = computeLoadStats(load);
  const pauseMs = (meanMs * idle) / (1 - idle);
  return (
    load.kind === "response" &&
    idle > CALLERS_IDLE_MAX &&
    pauseMs > NORMAL_PAUSE_MS_MAX &&
    `the load generator was too slow: its caller spent ${percent(idle)} of the time between requests (allowed: ${percent(CALLERS_IDLE_MAX)})`
  );
}

function findResourceDoubts(loads: readonly Load[], resources: Resources): (string | false)[] {
  const { timesMs, processes, generator } = resources;
  const { limits, stoppedSamples, throttledMs, allowedCpusBusy } = generator;
  const { allowedCpus, machineCpus, limitedBy } = limits;
  const limit = limitedBy === null ? "" : ` (limited by ${limitedBy})`;
  const spans = loads.map(loadSpan);
  const interference = otherProgramsShare(resources, spans) ?? 0;
  const singleCaller = loads.filter(({ kind }) => kind === "response").map(loadSpan);
  const share = (cpusUsedBy(resources, "generator", singleCaller) ?? 0) / allowedCpus;
  const pinnedBusy = allowedCpus < machineCpus ? (allowedCpusBusy ?? 0) : 0;
  const endMs = Math.max(0, ...spans.map(({ toMs }) => toMs));
  // Ignore gaps between loads, when the lab itself is busy. An interleaved load is sampled only between its turns.
  // An overload may starve the sampler too.
  const timedSpans = loads
    .filter((load) => load.slices === undefined && !testsOverload(load))
    .map(loadSpan);
  const gapMs = timesMs.reduce((longestMs, atMs, index) => {
    const overlapMs = ({ fromMs, toMs }: Span) =>
      Math.min(atMs, toMs) - Math.max(timesMs[index - 1] ?? atMs, fromMs);
    return Math.max(
      longestMs,
      sumBy(timedSpans, (span) => Math.max(0, overlapMs(span))),
    );
  }, 0);
  return [
    interference > OTHER_PROGRAMS_CPU_MAX &&
      `other programs or virtual machines used ${percent(interference)} of the CPU (allowed: ${percent(OTHER_PROGRAMS_CPU_MAX)})`,
    !processes.some(({ role }) => role === "generator") &&
      "CPU and memory of the load generator were not sampled",
    share >= GENERATOR_BUSY_MAX &&
      `the load generator was the bottleneck for a single caller: it used ${percent(share)} of the ${allowedCpus} CPUs that it may use${limit}`,
    stoppedSamples > 0 &&
      `the load generator was slowed down: it was suspended by a signal in ${stoppedSamples} samples`,
    throttledMs > sumBy(spans, ({ fromMs, toMs }) => toMs - fromMs) * THROTTLED_SHARE_MAX &&
      `the load generator was slowed down: a cgroup quota throttled it for ${Math.round(throttledMs)} ms`,
    pinnedBusy > PINNED_BUSY_MAX &&
      `the load generator was slowed down: it may use only ${allowedCpus} of ${machineCpus} CPUs${limit}, and these were ${percent(pinnedBusy)} busy`,
    ((timesMs[0] ?? 1) > 0 || (timesMs.at(-1) ?? 0) < endMs) &&
      "CPU and memory were not sampled for every load",
    gapMs > SAMPLE_GAP_MAX_MS &&
      `the machine was overloaded: CPU and memory were not sampled for ${Math.round(gapMs)} ms`,
  ];
}

/**
 * Decides whether a whole run is valid. A reason that several repeats share is listed once.
 *
 * @param unfinished why sessions are missing, if any are
 */
export function validateRun(
  sessions: readonly Session[],
  unfinished: string | null = null,
): Run["verdict"] {
  const reasons = new Set(
    sessions.flatMap(({ pattern, failures, doubts }) =>
      [...failures, ...doubts].map((reason) =>
        reason === CUT_SHORT ? reason : `${pattern}: ${reason}`,
      ),
    ),
  );
  if (unfinished !== null) reasons.add(unfinished);
  return { valid: reasons.size === 0, reasons: [...reasons] };
}
