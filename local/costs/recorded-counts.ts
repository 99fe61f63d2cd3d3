import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Measured } from "./measure.ts";

/** Written by `measure.ts`. A test compares it with a new measurement. */
export const COUNTS = join(import.meta.dirname, "counts.json");
/** Written by `measure-consumer.ts`. */
export const CONSUMER_COUNTS = join(import.meta.dirname, "consumer-counts.json");

/** Reads the recorded counts for one operation of each pattern. */
export function readRecordedCounts(): Measured {
  const counts = JSON.parse(readFileSync(COUNTS, "utf8")) as Measured;
  const consumer = JSON.parse(readFileSync(CONSUMER_COUNTS, "utf8")) as Measured[string];
  return { ...counts, "line-streams": { ...counts["line-streams"], ...consumer } };
}
