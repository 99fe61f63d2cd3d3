/**
 * @module
 * Formats the report of `smoke`: timings, latencies to the stores, and suggested fixes. It is safe to paste into a bug
 * report.
 */
import { commandText, pagePath } from "../../command-support/install-location.ts";
import type { Finding } from "./redis-probes.ts";
import type { Outcome } from "./run-probes.ts";

/** The longest round trip that counts as being in the same region, where a few milliseconds are typical. */
const SAME_REGION_RTT_MS_MAX = 25;

/** The subrequest limit per invocation on the Workers Free plan. */
const SUBREQUESTS_MAX = 50;

export interface Results {
  readonly facts: Readonly<Record<string, string>>;
  readonly outcomes: readonly Outcome[];
  /** Null if Redis was not probed. */
  readonly findings: readonly Finding[] | null;
  /** Keys, tokens and host names, which an error message may contain. */
  readonly secrets: readonly string[];
}

/** Removes secrets from text that comes from the service, a database or the network. */
type Redact = (text: string) => string;

export function formatReport({ facts, outcomes, findings, secrets }: Results): string {
  const failed = outcomes.filter(({ failures }) => failures.length > 0).length;
  const skipped = outcomes.filter(isSkipped).length;
  const passed = outcomes.length - failed - skipped;
  const redact: Redact = (text) =>
    secrets.reduce((redacted, secret) => redacted.replaceAll(secret, "[redacted]"), text);
  const parts = [
    summary(facts, outcomes),
    table(outcomes),
    ...latencySections(outcomes),
    redisFindings(findings, redact),
    ...outcomes.flatMap(({ notes }) => notes.map(redact)),
    ...leftoverNotes(outcomes, redact),
    ...failures(outcomes, redact),
    `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ""}`,
  ];
  return `${parts.join("\n\n")}\n`;
}

/** A run that skipped every pattern has shown nothing. */
export const hasPassed = (outcomes: readonly Outcome[]): boolean =>
  !outcomes.every(isSkipped) && outcomes.every(({ failures }) => failures.length === 0);

const isSkipped = ({ lacks, checksPassed, failures }: Outcome) =>
  lacks !== null && checksPassed + failures.length === 0;

function summary(facts: Results["facts"], outcomes: readonly Outcome[]): string {
  const requests = Math.max(0, ...outcomes.map(({ requestsMax }) => requestsMax));
  const lines = Object.entries({
    ...facts,
    "store requests": `at most ${requests} in one call (the Free plan allows ${SUBREQUESTS_MAX})`,
  }).map(([label, fact]) => `${row(label)}${fact}`);
  return [
    "This report contains no keys or addresses, so it is safe to paste into a bug report.",
    ...lines,
  ].join("\n");
}

function redisFindings(findings: Results["findings"], redact: Redact): string {
  if (findings === null) {
    return "Redis was not probed directly. To include its Lua dialect and limits, add --redis URL.";
  }
  const differences = findings.filter(({ found, expected }) => found !== expected);
  return [
    `${findings.length - differences.length} of ${findings.length} probes of the database match Redis. A difference alone is not a failure.`,
    ...differences.map(
      ({ name, found, expected }) => `  ${name}: ${redact(found)} (Redis: ${expected})`,
    ),
  ].join("\n");
}

const row = (name: string, ...cells: readonly string[]) =>
  `${name.padEnd(20)}${cells.map((cell) => cell.padStart(9)).join("")}`;

const msText = (ms: number) => `${Math.round(ms)} ms`;

function table(outcomes: readonly Outcome[]): string {
  const rows = outcomes.map((outcome) => {
    const { probe, times, firstWriteMs, lacks, checksPassed, checksSkipped, failures } = outcome;
    const [failure] = failures;
    if (failure !== undefined) {
      const more = failures.length > 1 ? `, and ${failures.length - 1} more` : "";
      return `${row(probe.pattern)}   ${failure.step} failed: ${failure.code}${more}`;
    }
    const checks = `${checksPassed} of ${probe.checks.length - checksSkipped}`;
    if (lacks !== null) {
      const what = checksPassed === 0 ? "skipped" : `${checks} checks passed, the rest skipped`;
      return `${row(probe.pattern)}   ${what}: no ${lacks} is configured`;
    }
    return row(probe.pattern, ...[times.write, times.read, firstWriteMs ?? 0].map(msText), checks);
  });
  return [row("pattern", "write", "read", "first", "checks"), ...rows].join("\n");
}

function latencySections(outcomes: readonly Outcome[]): readonly string[] {
  const latencies = outcomes.flatMap(({ probe: { distance }, distanceMs: ms, failures }) =>
    distance === undefined || ms === null || failures.length > 0
      ? []
      : [{ ...distance, ms, isFar: ms > SAME_REGION_RTT_MS_MAX }],
  );
  if (latencies.length === 0) return [];
  const rows = latencies.map(({ to, ms, isFar }) => row(to, msText(ms), ...(isFar ? ["far"] : [])));
  const distantStores = latencies.filter(({ isFar }) => isFar);
  const advice = [
    ...(distantStores.some(({ timing }) => timing !== "do")
      ? [
          "The Worker is far from a database. Keep all databases in one region, and deploy with it: --region aws:eu-central-1, for example.",
        ]
      : []),
    ...(distantStores.some(({ timing }) => timing === "do")
      ? [
          "The Worker is far from its Durable Objects. Set LOCATION_HINT. It affects only new objects: to test it, run this command with --suffix 2.",
        ]
      : []),
  ];
  const more = `More: ${pagePath("docs/production.md")}, "Placement".`;
  return [
    ["A round trip from the Worker to", ...rows].join("\n"),
    ...(advice.length === 0 ? [] : [[...advice, more].join("\n")]),
  ];
}

function leftoverNotes(outcomes: readonly Outcome[], redact: Redact): readonly string[] {
  const lines = outcomes.flatMap(({ probe, leftover }) => {
    if (leftover === null) return [];
    const reason =
      leftover.code === "missing_scope"
        ? "That needs a key with the admin scope. The next run reuses it."
        : redact(leftover.detail);
    return [`note: some test data of ${probe.pattern} was not deleted. ${reason}`];
  });
  return lines.length === 0 ? [] : [lines.join("\n")];
}

/** Describes the failures, grouping the patterns that failed in the same way. */
function failures(outcomes: readonly Outcome[], redact: Redact): readonly string[] {
  const patterns = new Map<string, string[]>();
  for (const { probe, failures } of outcomes) {
    for (const { step, code, detail } of failures) {
      const isCheck = probe.checks.some(({ name }) => name === step);
      const paragraph = `  ${redact(detail)}\n  To fix it: ${suggestFix(code, isCheck)}`;
      const name = isCheck ? `${probe.pattern} (${step})` : probe.pattern;
      patterns.getOrInsert(paragraph, []).push(name);
    }
  }
  return [...patterns].map(([paragraph, names]) => `${names.join(", ")}:\n${paragraph}`);
}

function suggestFix(code: string, isCheck: boolean): string {
  switch (code) {
    case "no_answer":
    case "not_the_service":
    case "no_such_endpoint":
      return "set --target to the URL that the deploy printed. If your own Worker has only some patterns, list them with --pattern.";
    case "unauthorized":
    case "missing_scope":
      return `use a key with the read and write scopes: the key that ${commandText("make-secret")} printed, not its entry in API_KEYS.`;
    case "not_configured":
      return `correct the secret or binding. ${commandText("deploy")} checks all of them.`;
    case "stopped":
      return "run it again.";
    default:
      // The store has just served this pattern's writes and reads, so a failed check is not an outage.
      if (isCheck) return "run it again. If it still fails, report a bug with this output.";
      return `read the Worker's log, or GET /health/ready if it has that route, to find the failing store. ${pagePath("docs/on-call.md")} says what to do.`;
  }
}
