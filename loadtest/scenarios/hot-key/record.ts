/** @module What the hot-key scenario stores in `run.json`: every call, in columns. */
import * as z from "zod";
import { count, scenarioVerdict } from "../../run-file/scenario-fields.ts";
import { type HotPattern, isHotPattern } from "./operations.ts";

/** One repeat of one `Subject`, on a new key. */
const repeatSchema = z.strictObject({
  pattern: z.custom<HotPattern>((id) => typeof id === "string" && isHotPattern(id)),
  /** Absent for the pattern's usual operation. */
  method: z.literal("increment").optional(),
  /** Whether each caller had its own isolate. */
  isSpread: z.boolean().optional(),
  /** Callers start calls for this long, and then finish the last one. */
  durationMs: z.number().positive(),
  /** The columns have one entry per call. */
  calls: z.strictObject({
    isolate: z.array(count),
    startMs: z.array(count),
    waitMs: z.array(count),
    /** The counter after the call, or 0 if the call failed. */
    value: z.array(count),
    rejections: z.array(count),
  }),
  /** The error of each failed call. */
  errors: z.array(z.strictObject({ code: z.string(), mayHaveApplied: z.boolean() })),
  /** The turns with the lock, by the Worker's clock. Empty for the other patterns. */
  holds: z.array(z.strictObject({ fence: count, fromMs: z.number(), toMs: z.number() })),
  /** The counter after the last call. */
  finalValue: count,
  /** How many of the Worker's calls to its stores were delayed. */
  delayedCalls: count,
});
export type Repeat = z.infer<typeof repeatSchema>;

export const hotKeyRecordSchema = z.strictObject({
  ...scenarioVerdict,
  callers: count,
  /** How many isolates the callers share, unless they are spread. */
  isolates: count,
  delayMs: count,
  repeats: z.array(repeatSchema),
});
export type HotKeyRecord = z.infer<typeof hotKeyRecordSchema>;
export type HotKeyMeasurement = Omit<HotKeyRecord, keyof typeof scenarioVerdict>;
