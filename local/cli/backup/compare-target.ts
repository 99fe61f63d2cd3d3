/** @module Compares a file of a backup with the data that the target has now. */
import { asRecord } from "../../../shared/kernel/as-record.ts";
import type { Identity, PatternAdapter } from "./pattern-adapter.ts";
import { readLines } from "./read-lines.ts";
import { hash52, storedLines } from "./resume-check.ts";

export interface Comparison {
  /** The first line whose record the target lacks, or Infinity if it has them all. */
  readonly firstMissingLine: number;
  /** The records that the target has with other contents. */
  readonly different: readonly { readonly name: string; readonly line: number }[];
}

interface CompareOptions {
  readonly file: string;
  readonly signal: AbortSignal;
  /** Whether a record counts as different although its contents are equal. */
  readonly isDifferent?: (name: string, line: number) => boolean;
}

/** @throws ServiceFailed, or the signal's reason */
export async function compareTarget<Entry>(
  { file, signal, isDifferent }: CompareOptions,
  adapter: PatternAdapter<Entry>,
): Promise<Comparison | "empty"> {
  const stored = new Map<number, number>();
  for await (const line of storedLines(adapter)) {
    signal.throwIfAborted();
    const identity = identifyLine(adapter, line);
    if (identity !== null) stored.set(hash52(identity[0]), hash52(identity[1]));
  }
  if (stored.size === 0) return "empty";
  // The file is read second, so that a key that expires meanwhile does not count as missing.
  const different = new Map<string, number>();
  let [number, firstMissingLine] = [0, Infinity];
  for await (const line of readLines(file, Infinity)) {
    number += 1;
    const identity = line.trim() === "" ? null : identifyLine(adapter, line);
    if (identity === null) continue;
    const [name, content] = identity;
    const current = stored.get(hash52(name));
    if (current === undefined) firstMissingLine = Math.min(firstMissingLine, number);
    // Of two lines for one record, the last one counts.
    else if (current === hash52(content) && !isDifferent?.(name, number)) different.delete(name);
    else different.set(name, number);
  }
  return { firstMissingLine, different: [...different].map(([name, line]) => ({ name, line })) };
}

function identifyLine<Entry>(adapter: PatternAdapter<Entry>, line: string): Identity | null {
  const json: unknown = JSON.parse(line);
  const entry = adapter.parse(json, line);
  const identify = adapter.identifyFully ?? adapter.identify;
  if (typeof entry !== "string" && identify !== undefined) return identify(entry);
  // An item that exceeds the API's limits.
  return [String(asRecord(json)["id"]), line.trim()];
}
