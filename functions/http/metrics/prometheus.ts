/**
 * @module
 * Totals as Prometheus text (exposition format 0.0.4). Series are sorted, so that two readings can be compared
 * line by line.
 */
import { PATTERNS } from "../../../shared/patterns.ts";
import { FAILURE_COUNTER, type Gauge } from "../../../shared/protocols/metrics/health-signals.ts";
import type { Counters, Totals } from "../../../shared/protocols/metrics/totals.ts";
import { LATENCY_BOUNDS_S } from "../../runtime/metrics/registry.ts";

export const PROMETHEUS_TYPE = "text/plain; version=0.0.4; charset=utf-8";

interface Family {
  readonly name: string;
  readonly help: string;
  /**
   * The prefix of the stored counter's name, such as `status` in `status:404`. The part after the colon becomes the
   * value of `label`.
   */
  readonly kind: string;
  readonly label?: string;
}

const COUNTERS: readonly Family[] = [
  {
    name: "edge_kv_requests_total",
    help: "Requests served, by HTTP status.",
    kind: "status",
    label: "status",
  },
  {
    name: "edge_kv_errors_total",
    help: "Error responses, by problem code.",
    kind: "code",
    label: "code",
  },
  {
    name: "edge_kv_store_round_trips_total",
    help: "Sequential round trips to stores before the response.",
    kind: "trips",
  },
  {
    name: "edge_kv_store_requests_total",
    help: "Requests to stores before the response.",
    kind: "requests",
  },
  {
    name: "edge_kv_background_runs_total",
    help: "Background and scheduled tasks, by outcome.",
    kind: "background",
    label: "outcome",
  },
  {
    name: "edge_kv_background_store_requests_total",
    help: "Requests to stores made by background and scheduled tasks.",
    kind: "backgroundRequests",
  },
  {
    name: "edge_kv_events_total",
    help: "Pattern-specific events, such as cache hits.",
    kind: "event",
    label: "event",
  },
];

const DURATION_METRIC = "edge_kv_request_duration_seconds";

const FAILURES_METRIC = "edge_kv_failures_total";

/**
 * Gauge names without the `edge_kv_` prefix, and their help texts. All values except `alarm` can be up to 5 minutes
 * old.
 */
const GAUGES = {
  alarm: "1 for each alert cause that needs an operator, else 0.",
  redis_memory_bytes: "Size of the data in a Redis database.",
  redis_memory_max_bytes: "Size at which a Redis database rejects writes.",
  group_lag: "Messages that a consumer group has not received.",
  group_dead: "Dead letters of a consumer group.",
  group_paused: "1 while a consumer group is paused. Absent otherwise.",
  group_oldest_pending_seconds: "Age of a consumer group's oldest unacknowledged message.",
  hints_overflowed: "1 if a quorum-consistency node has missed too many writes for hinted handoff.",
  replica_lag_seconds: "How far a replica is behind its primary (lagMs).",
  migration_trouble: "1 if the running slot migration is stalled.",
  store_damage: "1 if corruption has stopped compaction in a bloom-sstable store.",
} as const;

export type GaugeName = keyof typeof GAUGES;

/** Renders the gauges of `/metrics` and each pattern's failure count. */
export function healthText(totals: Totals, gauges: readonly Gauge[]): string {
  const lines = [
    `# HELP ${FAILURES_METRIC} Requests that failed on the service's side.`,
    `# TYPE ${FAILURES_METRIC} counter`,
    // Include patterns with no failures, because Prometheus sees no increase in the first sample of a series.
    ...PATTERNS.map(({ id }) => `${FAILURES_METRIC}{pattern="${id}"} ${countFailures(totals, id)}`),
    ...Object.entries(GAUGES).flatMap(([family, help]) => [
      `# HELP edge_kv_${family} ${help}`,
      `# TYPE edge_kv_${family} gauge`,
      ...gauges
        .filter(([name]) => name === family)
        .map(
          ([name, labels, value]) =>
            `edge_kv_${name}${formatLabels(Object.entries(labels))} ${value}`,
        )
        .sort(),
    ]),
  ];
  return `${lines.join("\n")}\n`;
}

function countFailures(totals: Totals, pattern: string): number {
  return Object.entries(totals)
    .flatMap(([subject, subjectCounters]) =>
      subject.split(".")[0] === pattern ? Object.entries(subjectCounters) : [],
    )
    .reduce(
      (sum, [name, count]) => (name.startsWith(`${FAILURE_COUNTER}:`) ? sum + count : sum),
      0,
    );
}

/** Renders the counters and the latency histogram of `/metrics`. */
export function prometheusText(totals: Totals): string {
  const subjects = Object.entries(totals).sort(([a], [b]) => (a < b ? -1 : 1));
  const lines = COUNTERS.flatMap((family) => [
    `# HELP ${family.name} ${family.help}`,
    `# TYPE ${family.name} counter`,
    ...subjects.flatMap(([subject, counters]) => samples(family, subject, counters)),
  ]);
  lines.push(
    `# HELP ${DURATION_METRIC} Time from a request's arrival to its response.`,
    `# TYPE ${DURATION_METRIC} histogram`,
    ...subjects.flatMap(([subject, counters]) => histogram(subject, counters)),
  );
  return `${lines.join("\n")}\n`;
}

function samples({ name, kind, label }: Family, subject: string, counters: Counters): string[] {
  return Object.keys(counters)
    .filter((counter) => counter.split(":", 1)[0] === kind)
    .sort()
    .map((counter) => {
      const labels = toLabels(subject);
      if (label !== undefined) labels.push([label, counter.slice(kind.length + 1)]);
      return `${name}${formatLabels(labels)} ${counters[counter]}`;
    });
}

/** Buckets are stored individually. Prometheus expects them to be cumulative, with none omitted. */
function histogram(subject: string, counters: Counters): string[] {
  const bounds = Object.keys(counters).filter((counter) => counter.startsWith("le:"));
  if (bounds.length === 0) return [];
  const labels = toLabels(subject);
  const storedBounds = bounds.map((counter) => Number(counter.slice(3))).filter(Number.isFinite);
  const finiteBounds = [...new Set([...LATENCY_BOUNDS_S, ...storedBounds])].sort((a, b) => a - b);
  let count = 0;
  const buckets = finiteBounds.map((bound) => {
    count += counters[`le:${bound}`] ?? 0;
    return `${DURATION_METRIC}_bucket${formatLabels([...labels, ["le", String(bound)]])} ${count}`;
  });
  count += counters["le:+Inf"] ?? 0;
  const { durationMs = 0 }: { readonly durationMs?: number } = counters;
  return [
    ...buckets,
    `${DURATION_METRIC}_bucket${formatLabels([...labels, ["le", "+Inf"]])} ${count}`,
    `${DURATION_METRIC}_sum${formatLabels(labels)} ${durationMs / 1000}`,
    `${DURATION_METRIC}_count${formatLabels(labels)} ${count}`,
  ];
}

type Label = [name: string, value: string];

/**
 * Splits a subject such as `leaderboard.submit` into the labels `pattern` and `operation`. A subject without a dot
 * names only a pattern.
 */
function toLabels(subject: string): Label[] {
  const dot = subject.indexOf(".");
  if (dot === -1) return [["pattern", subject]];
  return [
    ["pattern", subject.slice(0, dot)],
    ["operation", subject.slice(dot + 1)],
  ];
}

function formatLabels(labels: readonly Label[]): string {
  if (labels.length === 0) return "";
  return `{${labels.map(([name, value]) => `${name}="${escapeLabelValue(value)}"`).join(",")}}`;
}

function escapeLabelValue(value: string): string {
  return value.replace(/\\/g, "\\\\").replace(/"/g, '\\"').replace(/\n/g, "\\n");
}
