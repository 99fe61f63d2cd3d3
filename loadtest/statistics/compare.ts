/**
 * @module
 * Compares two runs by response time with one caller, capacity, and tail latency under load.
 *
 * A machine's speed varies from hour to hour, so only clear differences are reported: both runs are valid, the 95%
 * intervals do not overlap, and the difference is large. The bench finds smaller ones.
 */
import type { PatternId } from "../../shared/patterns.ts";
import { type Run, THROUGHPUT_RUN_VERSION } from "../run-file/schema.ts";
import { ERROR_RATE_MAX } from "./capacity.ts";
import { type Estimate, isSignificantlyBetter } from "./interval.ts";
import { isInterleaved } from "./load-numbers.ts";
import { atTargetUtilization, hasThroughput, type PatternResult, type Results } from "./results.ts";

/** The smallest ratio between two values that is reported as a difference. */
const REPORTED_RATIOS_MIN = { response: 1.25, capacity: 1.25, tail: 2 } as const;
/** The report warns if the calibration times of the two machines differ by more than this fraction. */
const CALIBRATION_DIFFERENCE_MAX = 0.2;

/** `response`: mean response time with one caller. `tail`: P99 at 70% of the capacity. */
export type ComparedMetric = keyof typeof REPORTED_RATIOS_MIN;

export interface MetricComparison {
  readonly pattern: PatternId;
  readonly metric: ComparedMetric;
  /** Milliseconds, or correct responses per second for `capacity`. */
  readonly now: number;
  readonly before: number;
  /** `none` if the two values are indistinguishable. */
  readonly difference: "better" | "worse" | "none";
}

export interface Comparison {
  readonly baselineId: string;
  /** One row for each metric that both runs measured. */
  readonly rows: readonly MetricComparison[];
  /** How many rows are worse, better, and neither. */
  readonly worse: number;
  readonly better: number;
  readonly notDistinguishable: number;
  /** If false, differences in speed are not reported, because outside factors may have affected one of the runs. */
  readonly isTrusted: boolean;
  /** The patterns that have no rows because the runs sent them different workloads. */
  readonly skipped: readonly PatternId[];
  /** No row could have shown a difference in speed, so finding none proves nothing. */
  readonly isInconclusive: boolean;
  /** Reasons why the two runs may not be comparable. */
  readonly caveats: readonly string[];
}

export function compareRuns(now: Results, before: Results): Comparison {
  const isSameGenerator = now.run.generator === before.run.generator;
  const isTrusted = isSameGenerator && !isDoubtful(now.run) && !isDoubtful(before.run);
  const canDiffer = (metric: ComparedMetric) =>
    isTrusted && (isSameMethod(now.run, before.run) || metric === "capacity");
  const pairs = (isSameGenerator ? now.patterns : []).flatMap((result) => {
    const earlier = before.patterns.find(({ pattern }) => pattern.id === result.pattern.id);
    return earlier === undefined ? [] : [{ id: result.pattern.id, result, earlier }];
  });
  const workload = ({ pattern }: PatternResult) => pattern.workloadVersion;
  const skipped = pairs
    .filter(({ result, earlier }) => workload(result) !== workload(earlier))
    .map(({ id }) => id);
  const rows = pairs
    .flatMap(({ id, result, earlier }) =>
      skipped.includes(id) ? [] : comparePattern(result, earlier, canDiffer),
    )
    .filter(({ metric }) => metric === "response" || isSameThroughputMethod(now.run, before.run));
  const count = (kind: MetricComparison["difference"]) =>
    rows.filter(({ difference }) => difference === kind).length;
  return {
    baselineId: before.run.id,
    rows,
    worse: count("worse"),
    better: count("better"),
    notDistinguishable: count("none"),
    isTrusted,
    skipped,
    isInconclusive: !rows.some(({ metric }) => canDiffer(metric)),
    caveats: [
      ...(isSameGenerator ? describeUnmatched(now, before, { rows, skipped }) : []),
      ...findCaveats(now, before),
    ],
  };
}

/** Names each pattern of either run that has no row, with the reason. */
function describeUnmatched(
  now: Results,
  before: Results,
  { rows, skipped }: Pick<Comparison, "rows" | "skipped">,
): string[] {
  const [ids = [], earlierIds = []] = [now, before].map(({ patterns }) =>
    patterns.map(({ pattern }) => pattern.id),
  );
  const reasonFor = (id: PatternId) => {
    if (!earlierIds.includes(id)) return `run ${before.run.id} did not measure it`;
    if (skipped.includes(id)) return "its workload differs between the runs";
    return "the runs have no load of it in common";
  };
  const omitted = earlierIds.filter((id) => !ids.includes(id));
  return [
    ...ids
      .filter((id) => !rows.some(({ pattern }) => pattern === id))
      .map((id) => `${id} is not compared, because ${reasonFor(id)}. Measure a new baseline.`),
    ...(omitted.length === 0 ? [] : [`Only the earlier run measured ${omitted.join(", ")}.`]),
  ];
}

function comparePattern(
  now: PatternResult,
  before: PatternResult,
  canDiffer: (metric: ComparedMetric) => boolean,
): MetricComparison[] {
  const common = now.response.find(({ tier }) => before.response.some((one) => one.tier === tier));
  const metrics: [ComparedMetric, (result: PatternResult) => Estimate | null | undefined][] = [
    ["response", ({ response }) => response.find(({ tier }) => tier === common?.tier)?.meanMs],
    // Only the levels are repeated, and a run of one pattern has no turns.
    // If even one caller misses the limit, use the throughput of one caller.
    ["capacity", ({ capacity }) => (capacity?.bestLevel ?? capacity?.levels[0])?.perSecond],
    ["tail", (result) => atTargetUtilization(result)?.p99Ms],
  ];
  const [isWrong, wasWrong] = [now, before].map(
    ({ wrongAnswers, answers }) => wrongAnswers > answers * ERROR_RATE_MAX,
  );
  // A change in correctness overrides speed: fast errors are not an improvement.
  const correctnessChange = isWrong === wasWrong ? null : isWrong ? "worse" : "better";
  return metrics.flatMap(([metric, getEstimate]) => {
    const [a, b] = [getEstimate(now), getEstimate(before)];
    if (!a || !b) return [];
    const difference =
      correctnessChange ?? (canDiffer(metric) ? classifyDifference(metric, a, b) : "none");
    return [{ pattern: now.pattern.id, metric, now: a.value, before: b.value, difference }];
  });
}

function classifyDifference(metric: ComparedMetric, now: Estimate, before: Estimate) {
  const better = metric === "capacity" ? "higher" : "lower";
  const factor = Math.max(now.value / before.value, before.value / now.value);
  if (factor < REPORTED_RATIOS_MIN[metric]) return "none";
  if (isSignificantlyBetter(now, before, better)) return "better";
  return isSignificantlyBetter(before, now, better) ? "worse" : "none";
}

const isSameMethod = (a: Run, b: Run): boolean =>
  a.method === b.method && a.sessions.some(isInterleaved) === b.sessions.some(isInterleaved);

const isSameThroughputMethod = (a: Run, b: Run): boolean =>
  a.version < THROUGHPUT_RUN_VERSION === b.version < THROUGHPUT_RUN_VERSION;

/** Whether anything other than the patterns may have affected the run's measurements. */
const isDoubtful = ({ sessions }: Run): boolean => sessions.some(({ doubts }) => doubts.length > 0);

/** Returns one sentence for each reason why the runs may not be comparable. */
function findCaveats({ run, patterns }: Results, before: Results): string[] {
  const baseline = before.run;
  const [now, then] = [run.fingerprint, baseline.fingerprint];
  const methodDifference =
    run.method === baseline.method
      ? "only one of the runs interleaved the patterns"
      : "the methods differ: only one of the runs measured all patterns at the same time";
  const doubtful = [run, baseline].filter(isDoubtful).map(({ id }) => id);
  return [
    run.generator !== baseline.generator &&
      `The runs are not compared, because their load generators differ: ${run.generator} in this run, ${baseline.generator} in the other. Measure a new baseline.`,
    !isSameMethod(run, baseline) &&
      `Differences in response time are not reported, because ${methodDifference}. Measure a new baseline.`,
    !isSameThroughputMethod(run, baseline) &&
      [patterns, before.patterns].every(hasThroughput) &&
      "Peak throughput and its P99 are not compared, because the runs measured them with different methods. Measure a new baseline.",
    doubtful.length > 0 &&
      `Speed is not compared, because the numbers of ${doubtful.join(" and ")} cannot be trusted. Measure again.`,
    [run, baseline].some((one) => !one.verdict.valid && !isDoubtful(one)) &&
      "At least one of the two runs is invalid.",
    Math.abs(now.calibrationMs / then.calibrationMs - 1) > CALIBRATION_DIFFERENCE_MAX &&
      `The machines differ in speed: the speed test took ${now.calibrationMs} ms for this run and ${then.calibrationMs} ms for the other.`,
    (now.cpuModel !== then.cpuModel || now.cpus !== then.cpus) &&
      "The runs were made on different processors.",
    run.seed !== baseline.seed && "The runs sent different requests, because their seeds differ.",
    run.target.name !== baseline.target.name && "The runs had different targets.",
  ].filter((reason) => reason !== false);
}
