import { readFileSync } from "node:fs";
import { join } from "node:path";

/** The billable usage of one operation. */
export interface Counts {
  /** External calls to Durable Objects, plus alarms. */
  readonly objectRequests: number;
  readonly rowsRead: number;
  /**
   * Setting an alarm counts as one row. Inserting a row counts as two, because its later deletion is also billed as a
   * write.
   */
  readonly rowsWritten: number;
  readonly redisRequests: number;
  /** Includes the commands that scripts run. */
  readonly redisCommands: number;
  readonly sqlStatements: number;
}

export interface OperationCounts extends Counts {
  readonly workerRequests: number;
}

export interface RecordedCounts extends OperationCounts {
  /** The commands in an isolate that has cached nothing. Absent if a Durable Object calls Redis. */
  readonly coldRedisCommands?: number | undefined;
}

/** An operation of line-streams that includes the write to the store. */
export const STORE_SEND = "send a message in a store's batch";

/** Counts keyed by pattern, then by operation name. */
export type CountsByPattern = Readonly<Record<string, Readonly<Record<string, RecordedCounts>>>>;

/** Written by `local/build/costs/measure.ts`. A test compares it with a new measurement. */
export const COUNTS_FILE = join(import.meta.dirname, "counts.json");
/** Written by `local/build/costs/measure-consumer.ts`. */
export const CONSUMER_COUNTS_FILE = join(import.meta.dirname, "consumer-counts.json");

/** Reads the recorded counts for one operation of each pattern. */
export function readRecordedCounts(): CountsByPattern {
  const counts = JSON.parse(readFileSync(COUNTS_FILE, "utf8")) as CountsByPattern;
  const consumer = JSON.parse(
    readFileSync(CONSUMER_COUNTS_FILE, "utf8"),
  ) as CountsByPattern[string];
  return { ...counts, "line-streams": { ...counts["line-streams"], ...consumer } };
}
