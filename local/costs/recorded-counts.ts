import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Measured } from "./measure.ts";

export const COUNTS = join(import.meta.dirname, "counts.json");

/** What one operation of each pattern costs. A test compares the file with a new measurement. */
export function pinnedCounts(): Measured {
  return JSON.parse(readFileSync(COUNTS, "utf8")) as Measured;
}
