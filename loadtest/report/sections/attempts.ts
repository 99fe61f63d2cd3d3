/**
 * @module
 * The run's history: its parts, if it was resumed, and the attempts that were discarded.
 */
import { allSessions } from "../../run-file/journal.ts";
import { whole } from "../../statistics/format.ts";
import type { Results } from "../../statistics/results.ts";
import type { Markup } from "../markup.ts";
import { details, list, number, paragraph, table } from "./table.ts";

const formatTime = (iso: string): string => iso.slice(0, 19).replace("T", " ");

export function partsSection({ run, trust }: Results): Markup | null {
  if (trust.resumed === 0) return null;
  const rows = (run.parts ?? []).map(({ startedAt, savedAt, state, calibrationMs }, index) => [
    `Part ${index + 1}`,
    formatTime(startedAt),
    formatTime(savedAt),
    state,
    whole(allSessions(run).filter(({ part }) => part === index).length),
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
        number("Sessions kept"),
        number("Single-core benchmark"),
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
