/** @module The fields that the stored scenarios share. */
import * as z from "zod";
import { PATTERNS } from "../../shared/patterns.ts";

export const patternId = z.enum(PATTERNS.map((pattern) => pattern.id));
export const count = z.int().nonnegative();

export const scenarioVerdict = {
  /** Broken guarantees, with one sentence for each. Errors and losses that a pattern's page allows are not failures. */
  failures: z.array(z.strictObject({ pattern: patternId, reason: z.string() })),
  /** Reasons why the numbers cannot be trusted, such as a fault that never occurred, with one sentence for each. */
  doubts: z.array(z.string()),
  /** The doubts that only say that the machine was busy. They affect times, but not counts. */
  disturbances: z.array(z.string()).optional(),
};
