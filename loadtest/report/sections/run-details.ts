/** @module The sections on how the run was made: its parts if it was resumed, discarded attempts, and the machine. */

import { commandText } from "../../../local/command-support/install-location.ts";
import { allSessions } from "../../run-file/journal.ts";
import type { Run } from "../../run-file/schema.ts";
import { formatInteger, percent } from "../../statistics/format.ts";
import type { Results } from "../../statistics/results.ts";
import { element, type Markup } from "../markup.ts";
import { details, list, numericColumn, paragraph, table } from "./table.ts";

const formatTime = (iso: string): string => iso.slice(0, 19).replace("T", " ");

export function partsSection({ run, trust }: Results): Markup | null {
  if (trust.resumed === 0) return null;
  const rows = (run.parts ?? []).map(({ startedAt, savedAt, state, calibrationMs }, index) => [
    `Part ${index + 1}`,
    formatTime(startedAt),
    formatTime(savedAt),
    state,
    formatInteger(allSessions(run).filter(({ part }) => part === index).length),
    `${calibrationMs} ms`,
  ]);
  return details(
    `This run was resumed: ${rows.length} parts`,
    paragraph(
      "Each later part measured the sessions that were missing or untrustworthy, with the same options, code and processor. A session is one repeat of one pattern.",
    ),
    table(
      null,
      [
        "Part",
        "Started (UTC)",
        "Last saved (UTC)",
        "Outcome",
        numericColumn("Sessions kept"),
        numericColumn("Single-core benchmark"),
      ],
      rows,
    ),
  );
}

export function discardedSection({ trust: { discarded } }: Results): Markup | null {
  return discarded.length === 0
    ? null
    : details(`Discarded attempts: ${discarded.length}`, list(discarded));
}

/** The run's machine, versions and settings, and how to regenerate this page. */
export function machineSection(run: Run): Markup {
  const { fingerprint: print } = run;
  const commit = print.commit === null ? "unknown" : print.commit.slice(0, 12);
  const rows: string[][] = [
    ["Run", run.id],
    ["Started", run.startedAt],
    ["Target", run.target.name],
    ...(run.method === undefined ? [] : [["Method for response times", `${run.method} rounds`]]),
    ["Commit", `${commit}${print.dirty ? " with local changes" : ""}`],
    ["Seed", String(run.seed)],
    ["Processor", `${print.cpuModel}, ${print.cpus} CPUs`],
    ["Memory", `${formatInteger(print.memoryMib)} MiB`],
    ["System", `${print.os} ${print.kernel}`],
    ["Single-core benchmark (lower is faster)", `${print.calibrationMs} ms`],
    [
      "CPU usage in the second before the run",
      print.busyBefore === null ? "unknown" : percent(print.busyBefore),
    ],
    ["SHA-256 of package-lock.json", print.lockfileSha256?.slice(0, 16) ?? "unknown"],
    ...Object.entries(print.versions).map(([name, version]) => [name, version]),
  ];
  return details(
    "Machine, versions and settings",
    table(null, ["Item", "Value"], rows),
    paragraph(
      "To regenerate this page: ",
      element("code", {}, `${commandText("report")} <folder>/run.json`),
    ),
  );
}
