/**
 * @module
 * Judges a session: what the pattern did wrong (`failures`), and why the numbers cannot be trusted (`doubts`).
 *
 * Most doubts are about k6, the load generator: it must not be what limits the answers of a single caller. Three signs are
 * checked, because each cause shows in another one:
 *
 * 1. the CPU time of k6, compared with what it may use (CPU affinity, cgroup quota, GOMAXPROCS);
 * 2. the time that the caller spent between an answer and the next request;
 * 3. whether the system stopped or throttled k6, or kept it on CPUs that were fully busy.
 *
 * With many callers k6 may well be the limit. The report then names it as such.
 */

import { othersPart, type Span, samplesWithin } from "../numbers/others.ts";
import type { JourneyMeta } from "../protocol/journey-meta.ts";
import type { RequestRecord } from "../protocol/lines.ts";
import type { Load, Resources, Run, Session } from "../run-file/schema.ts";

/** The part of the machine's CPU time that other programs may use. */
export const OTHERS_MAX = 0.1;
/** From this part of its allowed CPU time on, k6 counts as the bottleneck. */
const GENERATOR_SHARE_MAX = 0.8;
/** The part of its time that a single caller may spend between requests. */
const CALLER_IDLE_MAX = 0.35;
/** The part of the time in which a cgroup quota may throttle k6. */
const THROTTLED_SHARE_MAX = 0.05;
/** The highest use of the CPUs that k6 is limited to. */
const PINNED_BUSY_MAX = 0.95;
/** Samples are taken several times a second. A longer gap means that the machine was overloaded. */
const SAMPLE_GAP_MAX_MS = 1_000;
const CODES_MAX = 5;

/** A service may refuse requests when it has too many. These answers are honest, and the stored data is unchanged or unknown. */
const REFUSALS: readonly number[] = [0, 429, 503, 504];
/** The part of the requests that may be refused while there is only one caller. */
const REFUSED_ALONE_MAX = 0.01;

interface Answered {
  readonly records: readonly RequestRecord[];
  readonly loads: readonly Load[];
  /** Of the journey, which compares the stored data with all requests. */
  readonly findings: Session["findings"];
  /** Of the history, which knows which requests were refused. */
  readonly history: Session["findings"];
  readonly operations: JourneyMeta["operations"];
}

/** The journey found these answers wrong. A limiter answers 429 also when it is right, and a journey that threw has status 0. */
const FOUND_WRONG = /^(?:journey_failed|refused_early|wrong_)/;

const isRefusal = ({ status, error }: Pick<RequestRecord, "status" | "error">): boolean =>
  error !== null &&
  !FOUND_WRONG.test(error) &&
  (error === "contended" || REFUSALS.includes(status));

interface Verdict {
  readonly failures: string[];
  /** What nobody can judge, because writes were refused. */
  readonly unjudged: string[];
}

export function judgeAnswers({ records, loads, findings, history, operations }: Answered): Verdict {
  const wrong = records.filter((record) => record.error !== null && !isRefusal(record));
  const alone = loads.filter(({ kind }) => kind === "response").flatMap(answersOf);
  const refusedAlone = alone.filter(isRefusal);
  const isRefusing = refusedAlone.length > alone.length * REFUSED_ALONE_MAX;
  // A refused read changes nothing, so it excuses no lost data.
  const refusedWrites = records.filter(
    (record) => isRefusal(record) && operations[record.operation]?.kind !== "read",
  ).length;
  // After refused writes the stored data may differ from what all requests would have left.
  const isUnjudged = refusedWrites > 0 && wrong.length === 0;
  return {
    failures: [
      ...(wrong.length > 0 ? [`errors and wrong answers: ${shareText(wrong, records)}`] : []),
      ...(isRefusing ? [`refused with a single caller: ${shareText(refusedAlone, alone)}`] : []),
      ...violationsOf(isUnjudged ? history : [...findings, ...history]).map(
        (violation) => `this does not hold: ${violation}`,
      ),
    ],
    unjudged: violationsOf(isUnjudged ? findings : []).map(
      (violation) =>
        `${refusedWrites} requests were refused, so nobody knows whether this holds: ${violation}`,
    ),
  };
}

const violationsOf = (findings: Session["findings"]): string[] =>
  findings
    .filter((finding) => finding.violations.length > 0)
    .map(({ name, violations }) => `${name} (${violations[0]})`);

const answersOf = ({ requests: { outcome, outcomes } }: Load) =>
  outcome.flatMap((place) => outcomes[place] ?? []);

/** `12 of 4,000 (deadline, no_reply)` */
function shareText(some: readonly Pick<RequestRecord, "error">[], all: readonly unknown[]): string {
  const codes = [...new Set(some.map(({ error }) => error))].slice(0, CODES_MAX).join(", ");
  const count = (value: number) => value.toLocaleString("en-US");
  return `${count(some.length)} of ${count(all.length)} (${codes})`;
}

interface Sampled {
  readonly loads: readonly Load[];
  readonly resources: Resources | null;
}

interface Judged extends Sampled, Pick<Session, "findings"> {
  readonly isComplete: boolean;
  readonly gaps: readonly string[];
}

export function doubtsOf({ loads, findings, resources, isComplete, gaps }: Judged): string[] {
  return [
    ...gaps,
    ...loads.flatMap(missingOf),
    ...(isComplete ? [] : ["k6 did not finish"]),
    ...(findings.length === 0 ? ["the stored data was not verified after the loads"] : []),
    ...loads.filter(({ kind }) => kind === "response").flatMap(idleDoubts),
    ...(resources === null
      ? ["CPU and memory were not sampled"]
      : resourceDoubts(loads, resources)),
  ];
}

/** Other programs are the only doubt for which a session is measured again. */
export function disturbedPart({ loads, resources }: Sampled): number {
  return resources === null ? 0 : (othersPart(resources, loads.map(spanOf)) ?? 0);
}

const lengthOf = ({ requests }: Load): number =>
  requests.endStepMs.reduce((sum, stepMs) => sum + stepMs, 0);

const spanOf = (load: Load): Span => ({
  fromMs: load.startMs,
  toMs: load.startMs + lengthOf(load),
});

function missingOf({ kind, callers, requests }: Load): string[] {
  return requests.endStepMs.length === 0
    ? [`a load of ${callers} callers (${kind}) has no result`]
    : [];
}

function idleDoubts(load: Load): string[] {
  const lengthMs = lengthOf(load) * load.callers;
  const busyMs = load.requests.durationUs.reduce((sum, us) => sum + us, 0) / 1_000;
  const idle = lengthMs === 0 ? 0 : Math.max(0, 1 - busyMs / lengthMs);
  return idle > CALLER_IDLE_MAX
    ? [
        `k6 was too slow: its caller spent ${percent(idle)} of the time between requests (allowed: ${percent(CALLER_IDLE_MAX)})`,
      ]
    : [];
}

function resourceDoubts(loads: readonly Load[], resources: Resources): string[] {
  const doubts: string[] = [];
  const others = disturbedPart({ loads, resources });
  if (others > OTHERS_MAX)
    doubts.push(
      `other programs or virtual machines used ${percent(others)} of the CPU (allowed: ${percent(OTHERS_MAX)})`,
    );
  return [...doubts, ...generatorDoubts(loads, resources), ...samplerDoubts(loads, resources)];
}

function generatorDoubts(loads: readonly Load[], resources: Resources): string[] {
  const { limits, stoppedSamples, throttledMs, allowedCpusBusy } = resources.generator;
  const limit = limits.limitedBy === null ? "" : ` (limited by ${limits.limitedBy})`;
  const spans = loads.map(spanOf);
  const share = generatorShare(
    resources,
    loads.filter(({ kind }) => kind === "response").map(spanOf),
  );
  if (share === null) return ["CPU and memory of k6 were not sampled"];
  const doubts: string[] = [];
  if (share >= GENERATOR_SHARE_MAX) {
    doubts.push(
      `k6 was the bottleneck for a single caller: it used ${percent(share)} of the ${limits.allowedCpus} CPUs that it may use${limit}`,
    );
  }
  if (stoppedSamples > 0)
    doubts.push(`k6 was slowed down: a signal had stopped it in ${stoppedSamples} samples`);
  const lengthMs = spans.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0);
  if (throttledMs > lengthMs * THROTTLED_SHARE_MAX) {
    doubts.push(
      `k6 was slowed down: a cgroup quota throttled it for ${Math.round(throttledMs)} ms`,
    );
  }
  const isPinned = limits.allowedCpus < limits.machineCpus;
  if (isPinned && allowedCpusBusy !== null && allowedCpusBusy > PINNED_BUSY_MAX) {
    doubts.push(
      `k6 was slowed down: it may use only ${limits.allowedCpus} of ${limits.machineCpus} CPUs${limit}, and these were ${percent(allowedCpusBusy)} busy`,
    );
  }
  return doubts;
}

/** The part of its allowed CPU time that k6 used in these spans; `null`: k6 was not sampled. */
function generatorShare(
  { timesMs, processes, generator }: Resources,
  spans: readonly Span[],
): number | null {
  const own = processes.filter(({ role }) => role === "generator");
  if (own.length === 0) return null;
  let [usedMs, allowedMs] = [0, 0];
  for (const { place, lengthMs } of samplesWithin(timesMs, spans)) {
    usedMs += own.reduce((sum, { cpuMs }) => sum + (cpuMs[place] ?? 0), 0);
    allowedMs += lengthMs * generator.limits.allowedCpus;
  }
  return allowedMs === 0 ? 0 : usedMs / allowedMs;
}

/** Samples must cover all loads without long gaps. */
function samplerDoubts(loads: readonly Load[], { timesMs }: Resources): string[] {
  const [first, last] = [timesMs[0], timesMs.at(-1)];
  const endMs = Math.max(0, ...loads.map((load) => spanOf(load).toMs));
  if (first === undefined || last === undefined || first > 0 || last < endMs) {
    return ["CPU and memory were not sampled over all loads"];
  }
  let longest = 0;
  for (let place = 1; place < timesMs.length; place += 1) {
    longest = Math.max(longest, (timesMs[place] ?? 0) - (timesMs[place - 1] ?? 0));
  }
  return longest > SAMPLE_GAP_MAX_MS
    ? [`the machine was overloaded: CPU and memory were not sampled for ${Math.round(longest)} ms`]
    : [];
}

const percent = (part: number): string => `${Math.round(part * 100)} %`;

/** The verdict on a whole run. What several repeats have in common is said once. `unfinished`: why sessions are missing. */
export function judgeRun(
  sessions: readonly Session[],
  unfinished: string | null = null,
): Run["verdict"] {
  const reasons = new Set(
    sessions.flatMap(({ pattern, failures, doubts }) =>
      [...failures, ...doubts].map((reason) => `${pattern}: ${reason}`),
    ),
  );
  if (unfinished !== null) reasons.add(unfinished);
  return { valid: reasons.size === 0, reasons: [...reasons] };
}
