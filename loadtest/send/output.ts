/**
 * @module
 * Reads the lines of the journey from the file that k6 writes, while it grows. With a file k6 never has to wait for a reader.
 */
import { closeSync, openSync, readSync } from "node:fs";
import type { Observed } from "../judge/history.ts";
import { type Finding, type Line, parseLine, type RequestRecord } from "../protocol/lines.ts";

const POLL_MS = 25;
const CHUNK_BYTES = 1_024 * 1_024;
/** Other lines that are kept: warnings of k6, and descriptions of wrong answers. */
const NOTES_MAX = 20;

export interface Output {
  readonly records: readonly RequestRecord[];
  readonly findings: readonly Finding[];
  /** Writes before the load, and reads after it. */
  readonly asides: readonly Observed[];
  readonly notes: readonly string[];
}

export interface OutputFollower {
  readonly output: Output;
  /** Reads the rest of the file and stops. Further calls do nothing. */
  finish(): void;
}

export function followOutput(path: string): OutputFollower {
  const file = openSync(path, "r");
  const buffer = Buffer.alloc(CHUNK_BYTES);
  const collected = collector();
  let rest = Buffer.alloc(0);
  let isOpen = true;

  const drain = () => {
    for (;;) {
      const length = readSync(file, buffer, 0, CHUNK_BYTES, null);
      if (length === 0) return;
      const data = Buffer.concat([rest, buffer.subarray(0, length)]);
      const end = data.lastIndexOf("\n") + 1;
      for (const line of data.subarray(0, end).toString("utf8").split("\n")) collected.take(line);
      rest = Buffer.from(data.subarray(end));
    }
  };

  const timer = setInterval(drain, POLL_MS);
  return {
    output: collected.output,
    finish() {
      if (!isOpen) return;
      isOpen = false;
      clearInterval(timer);
      drain();
      closeSync(file);
    },
  };
}

function collector() {
  const output = {
    records: [] as RequestRecord[],
    findings: [] as Finding[],
    asides: [] as Observed[],
    notes: [] as string[],
  };
  const keep = (line: Line) => {
    switch (line.kind) {
      case "request":
        output.records.push(line.record);
        return;
      case "finding":
        output.findings.push(line.finding);
        return;
      case "aside":
        output.asides.push({ startMs: line.atMs, endMs: line.atMs, history: line.history });
    }
  };
  return {
    output,
    take(text: string) {
      if (text === "") return;
      const line = parseLine(text);
      if (line !== null) keep(line);
      else if (output.notes.length < NOTES_MAX) output.notes.push(text);
    },
  };
}
