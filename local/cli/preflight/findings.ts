/** @module Turns the results of checks into findings, and prints them as a table. */
import { basename } from "node:path";
import { cfLines } from "../project/cf-config.ts";
import { type ConfigIssue, withCaveat } from "../project/config-checks.ts";
import { describeEdit, diffLines, editConfig } from "../project/config-edit.ts";
import {
  IGNORED_CONFIG_ADVICE,
  isConfigIgnored,
  type Project,
  usesCf,
} from "../project/project.ts";

/** The issue is null if the check has passed. */
export type Result = readonly [subject: string, issue: ConfigIssue | null];

export interface Finding {
  readonly subject: string;
  /**
   * `optional`: only the lab can use it. `warning`: the Worker runs, but is not ready for production. `unknown`: no
   * problem was found, but the project's files cannot prove that there is none.
   */
  readonly grade: "fine" | "missing" | "warning" | "optional" | "unknown";
  readonly detail: string;
  /** The command that fixes the problem, or `null` if there is none. */
  readonly fix: string | null;
}

const GRADES: Readonly<Record<Finding["grade"], string>> = {
  fine: "ok     ",
  missing: "MISSING",
  warning: "warning",
  optional: "no     ",
  unknown: "unknown",
};

export function toFinding(project: Project, subject: string, issue: ConfigIssue): Finding {
  const { isError, problem: detail } = withCaveat(project, issue);
  return { subject, grade: isError ? "missing" : "warning", detail, fix: fixText(project, issue) };
}

function fixText(project: Project, { fix }: ConfigIssue): string {
  const { file } = project;
  if (typeof fix === "string" || file === null) return String(fix);
  if (isConfigIgnored(project)) return IGNORED_CONFIG_ADVICE;
  const after = usesCf(project) ? null : editConfig(file, fix);
  const manualSteps = usesCf(project) ? cfLines(fix, project.config) : fix.map(describeEdit);
  const lines = after === null ? manualSteps : diffLines({ before: file.text, after });
  return [`change ${basename(file.path)}:`, ...lines].join("\n");
}

export function isMissing(findings: readonly Finding[]): boolean {
  return findings.some(({ grade }) => grade === "missing");
}

export function printFindings(findings: readonly Finding[]): void {
  const log = (line: string) => process.stdout.write(`${line}\n`);
  const width = Math.max(...findings.map(({ subject }) => subject.length));
  for (const { subject, grade, detail, fix } of findings) {
    log(`${GRADES[grade]}  ${subject.padEnd(width)}  ${detail}`.trimEnd());
    const indent = " ".repeat(width + 11);
    if (fix !== null) log(`${indent}to fix it: ${fix.replaceAll("\n", `\n${indent}  `)}`);
  }
}
