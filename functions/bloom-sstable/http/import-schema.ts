/** @module What an import tells a store about itself (see `import-marker.ts`). */
import * as z from "zod";
import { LIMITS } from "../../../shared/limits.ts";
import { IMPORT_MODES, KEPT_KEYS_MAX } from "../../../shared/protocols/records/store-import.ts";

export const ImportId = z
  .string()
  .regex(/^[\w-]{1,64}$/, "must be 1 to 64 characters of A-Z a-z 0-9 _ -");

export const ImportProgress = z.strictObject({
  run: ImportId.meta({ description: "Identifies one run of the command" }),
  lines: z.int().min(0).meta({ description: "How many leading lines have been handled" }),
  keptKeys: z
    .array(z.string().max(LIMITS.keyBytes))
    .max(KEPT_KEYS_MAX)
    .readonly()
    .meta({ description: "The first of their keys that a live write had got to first" }),
});

export const ImportRun = ImportProgress.extend({
  source: ImportId.meta({ description: "A hash that identifies what is imported" }),
  mode: z.enum(IMPORT_MODES),
});

export const ImportTimes = z.object({
  startedAtMs: z.int(),
  updatedAtMs: z.int().meta({ description: "When the import last wrote a batch, or ended" }),
});
