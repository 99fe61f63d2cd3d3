import { commandText } from "../../../local/command/install-location.ts";
import type { Run } from "../../run-file/schema.ts";
import { percent, whole } from "../../statistics/format.ts";
import { element, type Markup } from "../markup.ts";
import { details, paragraph, table } from "./table.ts";

/** The run's machine, versions and settings, and how to regenerate this page. */
export function machineSection(run: Run): Markup {
  const { fingerprint: print } = run;
  const commit = print.commit === null ? "unknown" : print.commit.slice(0, 12);
  const rows: string[][] = [
    ["Run", run.id],
    ["Started", run.startedAt],
    ["Target", run.target.name],
    ["Commit", `${commit}${print.dirty ? " with local changes" : ""}`],
    ["Seed", String(run.seed)],
    ["Processor", `${print.cpuModel}, ${print.cpus} CPUs`],
    ["Memory", `${whole(print.memoryMib)} MiB`],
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
