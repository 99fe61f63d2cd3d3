/**
 * @module
 * The result of a run, as structured data and as readable text.
 */
import { commandText } from "../../local/command-support/install-location.ts";
import { withArguments } from "../../local/command-support/suggest-command.ts";
import { timelinePage } from "../../shared/histories/timeline.ts";
import type { KeyViolation, Violation } from "./checks/check-key.ts";
import type { LoggedFault } from "./faults/fault-log.ts";
import { affectsOneNode, FAULTS } from "./faults/schedule.ts";
import { formatCall, formatResponse } from "./format-calls.ts";
import type { TortureRun } from "./run-torture.ts";
import { getProfile } from "./testable-patterns.ts";

export interface TortureReport {
  readonly pattern: string;
  /** Why the guarantees were violated or could not be verified. Empty if they held. */
  readonly failures: readonly string[];
  /** The command that reproduces the same faults. The interleaving of calls and faults still differs between runs. */
  readonly command: string;
  readonly seed: number;
  readonly clients: number;
  readonly durationMs: number;
  readonly calls: Readonly<Record<string, number>>;
  readonly keys: {
    readonly judged: number;
    readonly callsJudged: number;
    readonly undecided: number;
    readonly readBack: number;
    readonly unread: number;
    /** The records that `rollback` took back to an earlier state. Missing if the run had no such fault. */
    readonly rolledBack?: number;
  };
  readonly longestWithoutWriteMs: {
    readonly anyKey: number;
    /** `null` for locks, where a caller may be waiting for another holder. */
    readonly oneKey: number | null;
  };
  readonly faults: readonly LoggedFault[];
  readonly violations: readonly KeyViolation[];
  readonly lost: readonly KeyViolation[];
  readonly breaches: readonly string[];
}

export function buildReport(run: TortureRun): TortureReport {
  const { settings, tally, faults, durationMs } = run;
  const { keysChecked, callsJudged, keysUndecided, keysReadBack, keysUnread } = tally;
  const { gapMs, waitMs } = faults.longest;
  return {
    pattern: settings.pattern,
    failures: listFailures(run),
    command: buildCommand(run),
    seed: settings.seed,
    clients: settings.clients,
    durationMs,
    calls: Object.fromEntries([...tally.calls].sort()),
    keys: {
      judged: keysChecked,
      callsJudged,
      undecided: keysUndecided,
      readBack: keysReadBack,
      unread: keysUnread,
      ...(hasRollback(run) && { rolledBack: faults.recordsUndone }),
    },
    longestWithoutWriteMs: { anyKey: gapMs, oneKey: waitMs },
    faults: faults.faults,
    violations: tally.violations,
    lost: tally.lost,
    breaches: tally.breaches,
  };
}

const hasRollback = ({ faults }: TortureRun) =>
  faults.faults.some(({ kind }) => kind === "rollback");

function listFailures(run: TortureRun): readonly string[] {
  const { settings, tally, faults } = run;
  const failureCounts: readonly (readonly [string, number])[] = [
    ["keys with contradictory responses", tally.violations.length],
    ["keys that lost an acknowledged write", tally.lost.length],
    ["responses that violate the contract", tally.breachCount],
    ["requests to a hanging node that never ended", faults.requestsLeftOpen],
    ["keys that could not be checked", tally.keysUndecided],
  ];
  const failures = failureCounts.flatMap(([description, count]) =>
    count === 0 ? [] : [`${description}: ${count}`],
  );
  if (settings.signal.aborted) return [...failures, "the run was stopped"];
  if (faults.isStuck) failures.push("the pattern did not recover from the last fault in time");
  if (!tally.availability.hasAcknowledged) failures.push("no write or lock request succeeded");
  if (settings.kinds.length > 0 && faults.faults.length === 0)
    failures.push("the run ended before its first fault");
  if (hasRollback(run) && faults.recordsUndone === 0) failures.push("no rollback undid a write");
  if (tally.keysUnread > 0) {
    failures.push(`keys that could not be read after the last fault: ${tally.keysUnread}`);
  }
  return failures;
}

function buildCommand({ settings }: TortureRun): string {
  const { pattern, seed, clients, durationMs, kinds, targets, quietMs, lastsMs } = settings;
  const options = {
    pattern,
    seconds: durationMs / 1_000,
    seed,
    clients,
    faults: kinds.join(","),
    nodes: targets.join(","),
    "at-once": settings.atOnce,
    lasts: lastsMs,
    quiet: quietMs,
    isolates: settings.isolates,
    "clock-skew": settings.clockSkewMs,
  };
  const text = Object.entries(options).map(([name, value]) => `--${name} ${value}`);
  if (settings.isRelentless) text.push("--relentless");
  return withArguments(commandText("torture"), text.join(" "));
}

/** Formats the report: the overall result, then the evidence, then the run's statistics. */
export function reportText(report: TortureReport): string {
  const lines = [
    summaryLine(report),
    ...evidenceLines(report),
    ...coverageLines(report),
    "",
    ...Object.entries(report.calls).map(
      ([name, times]) => `  ${count(times).padStart(9)}  ${name}`,
    ),
    "",
    ...faultLines(report.faults),
    "",
    `Run the same faults again: ${report.command}`,
  ];
  return lines.join("\n");
}

export function summaryLine({ pattern, failures, ...report }: TortureReport): string {
  if (failures.length === 0) {
    return `${pattern}: kept its promise through ${report.faults.length} faults in ${formatDuration(report.durationMs)}`;
  }
  const isBroken = report.violations.length + report.lost.length + report.breaches.length > 0;
  return `${pattern}: ${isBroken ? "PROMISE BROKEN" : "NOT PROVED"}: ${failures.join("; ")}`;
}

function evidenceLines({ violations, lost, breaches }: TortureReport): readonly string[] {
  const keys = [...violations, ...lost].slice(0, REPORTED_VIOLATIONS_MAX);
  return [
    ...(keys.length === 0 ? [] : ["", "At least one response for each of these keys is wrong:"]),
    ...keys.flatMap((one) => ["", violationText(one)]),
    ...(breaches.length === 0 ? [] : ["", "These responses violate the contract:"]),
    ...breaches.map((breach) => `  ${breach}`),
    ...(keys.length + breaches.length === 0 ? [] : [""]),
  ];
}

function coverageLines({ pattern, keys, longestWithoutWriteMs }: TortureReport): readonly string[] {
  const { anyKey, oneKey } = longestWithoutWriteMs;
  const [calls, judged, readBack] = [keys.callsJudged, keys.judged, keys.readBack].map(count);
  if (getProfile(pattern).hasLocks) {
    return [
      `  checked                        ${calls} calls on ${judged} locks; ${readBack} locks acquired once more at the end`,
      `  longest time without a lease   ${formatMs(anyKey)}`,
    ];
  }
  return [
    `  checked                        ${calls} calls on ${judged} keys; ${readBack} keys read once more at the end`,
    `  longest time without a write   ${formatMs(anyKey)}; longest wait for a write on one key: ${formatMs(oneKey)}`,
    ...(keys.rolledBack === undefined
      ? []
      : [`  rolled back                    ${count(keys.rolledBack)} records`]),
  ];
}

/** The number of violations that a report shows. The first few usually reveal the cause. */
export const REPORTED_VIOLATIONS_MAX = 5;

function faultLines(faults: readonly LoggedFault[]): readonly string[] {
  if (faults.length === 0) return ["  no faults"];
  const rows = faults.map((fault) => {
    const { kind, target, beganAt, endedAt, mendedAt, gapMs, waitMs, lastsMs } = fault;
    const node = affectsOneNode(kind) ? `${target}: ` : "";
    const durationText = lastsMs === 0 ? "" : ` (${formatMs(lastsMs)})`;
    const recovery = mendedAt === null || endedAt === null ? "-" : formatMs(mendedAt - endedAt);
    const description = `${node}${FAULTS[kind].meaning}${durationText}`;
    return [clockTime(beganAt), formatMs(gapMs), formatMs(waitMs), recovery, description];
  });
  const table = [["at", "no write", "one key", "recovery", "fault"], ...rows].map((row) =>
    row.map((cell, column) => (column === 4 ? ` ${cell}` : cell.padStart(9))).join(" "),
  );
  return [...table, "", ...FAULT_LEGEND];
}

const FAULT_LEGEND = [
  "  no write: longest time without an acknowledged write until the next fault",
  "  one key: longest time that writes on one key failed or had to wait",
  "  recovery: time from the end of the fault until another node could fail",
];

/** Formats the conflicting calls, one per line. */
function violationText({ key, reason, operations }: Violation): string {
  const lines = operations.map(({ client, call, startedAt, ended }) => {
    const endText = ended === null ? "?" : formatTimestamp(ended.at);
    const answer = ended === null ? "outcome unknown" : formatResponse(ended.answer);
    return `    ${formatTimestamp(startedAt).padStart(12)} to ${endText.padStart(12)}  ${client.padEnd(10)} ${formatCall(call)}: ${answer}`;
  });
  return [`  key ${key}: ${reason}`, ...lines].join("\n");
}

/** Shows the violation as an HTML page, together with the other calls on the key at that time. */
export const violationPage = (violation: KeyViolation): string =>
  timelinePage(violation, violation.history, {
    call: formatCall,
    answer: formatResponse,
    unit: "ms",
  });

const formatTimestamp = (time: number): string => `${time.toFixed(2)} ms`;
const count = (value: number): string => value.toLocaleString("en-US");

function formatMs(value: number | null): string {
  if (value === null) return "-";
  return value < 1_000 ? `${Math.round(value)} ms` : `${(value / 1_000).toFixed(1)} s`;
}

function clockTime(time: number): string {
  const seconds = Math.floor(time / 1_000);
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;
}

const formatDuration = (time: number): string =>
  time < 120_000 ? `${Math.round(time / 1_000)} s` : `${Math.round(time / 60_000)} min`;

/** One line that shows the progress of a run. */
export function progressText({ tally, faults, durationMs }: TortureRun): string {
  const activeFaults = faults.current.map(({ target, kind }) => `${target}: ${kind}`);
  const description = activeFaults.length === 0 ? "no fault" : activeFaults.join(", ");
  const callsPerSecond = Math.round((tally.callCount / durationMs) * 1_000);
  return `${clockTime(durationMs)}  ${callsPerSecond} calls a second, ${count(tally.callsJudged)} checked  ${description}`;
}
