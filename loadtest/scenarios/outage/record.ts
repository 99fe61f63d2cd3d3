/** @module What `run.json` stores of the outage scenario. */
import * as z from "zod";
import { count, patternId, scenarioVerdict } from "../../run-file/scenario-fields.ts";

/** A database is killed and restarted, hangs, or comes back empty. A Durable Object is reset. */
export const OUTAGE_FAULTS = ["kill", "hang", "wipe", "reset"] as const;
export type OutageFault = (typeof OUTAGE_FAULTS)[number];

const variantSchema = z.enum(["replica reads", "Redis cache", "fail-open", "Durable Objects"]);
export type OutageVariant = z.infer<typeof variantSchema>;

const milliseconds = z.number().nonnegative();

/** One pattern during one fault. Call number n was scheduled n / `perSecond` seconds after the first. */
const seriesSchema = z.strictObject({
  pattern: patternId,
  /** Absent if the pattern has its default options, and the database that fails holds its data. */
  variant: variantSchema.optional(),
  fault: z.enum(OUTAGE_FAULTS),
  database: z.string(),
  perSecond: z.number().positive(),
  faultStartMs: milliseconds,
  faultEndMs: milliseconds,
  /** The process really died, requests really hung, the database really was empty, or the object restarted. */
  hasOccurred: z.boolean(),
  /** The longest delay between the time for which a call was scheduled and its start. */
  lateMs: milliseconds,
  /** The fraction of the machine's CPU time that other programs used, if known. */
  otherProgramsShare: z.number().min(0).max(1).nullish(),
  /** The duration of each call, from its scheduled start. */
  ms: z.array(milliseconds),
  /** The numbers of the calls that failed, by error code. */
  failed: z.record(z.string(), z.array(count)),
  /** Reads that missed an acknowledged write, and leases that overlapped or whose fencing token did not rise. */
  wrongResults: count,
  /** The checks that a limiter allowed without its store. */
  failedOpen: count.optional(),
  /** The acknowledged writes, those that were gone afterwards, and those that could not be read back. */
  checkedWrites: count,
  lostWrites: count,
  unreadableWrites: count,
});

export const outageRecordSchema = z.strictObject({
  ...scenarioVerdict,
  series: z.array(seriesSchema),
});

export type OutageSeries = z.infer<typeof seriesSchema>;
export type OutageRecord = z.infer<typeof outageRecordSchema>;
