import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { CountsByPattern } from "./measure.ts";

/** Written by `measure.ts`. A test compares it with a new measurement. */
export const COUNTS_FILE = join(import.meta.dirname, "counts.json");
/** Written by `measure-consumer.ts`. */
export const CONSUMER_COUNTS_FILE = join(import.meta.dirname, "consumer-counts.json");

/** Reads the recorded counts for one operation of each pattern. */
export function readRecordedCounts(): CountsByPattern {
  const counts = JSON.parse(readFileSync(COUNTS_FILE, "utf8")) as CountsByPattern;
  const consumer = JSON.parse(
    readFileSync(CONSUMER_COUNTS_FILE, "utf8"),
  ) as CountsByPattern[string];
  return { ...counts, "line-streams": { ...counts["line-streams"], ...consumer } };
}
