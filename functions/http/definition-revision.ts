/**
 * @module
 * The HTTP side of a PUT that stores a definition. An app declares its definitions at every start, and a declaration
 * applies if it differs from the last one. Any other PUT is an operator's change, which lasts until then. Each pattern's
 * store makes the decision.
 */
import * as z from "zod";
import { queryInteger } from "./request/names.ts";

/** @param description what the revision does at this endpoint */
export function revisionQuery(
  description = "The revision of this definition in your code. Implies `declared`. If the last declaration had a higher revision, nothing changes",
) {
  const revision = queryInteger({ min: 1, max: Number.MAX_SAFE_INTEGER });
  return z.strictObject({
    declared: z.literal("true").optional().meta({
      description:
        "Marks the body as the definition in your code. It applies only if it differs from the one that was declared last, so an operator's change lasts until then. Without this parameter and `revision`, the body always applies",
    }),
    revision: revision.optional().meta({ description }),
  });
}

/** Returns the revision of a declaration, which is 0 if it names none, or undefined for an operator's change. */
export function declaredRevision(
  query: z.output<ReturnType<typeof revisionQuery>>,
): number | undefined {
  return query.revision ?? (query.declared && 0);
}

/** The `definitionRevision` field of a response. */
export const DefinitionRevision = z.int().min(1).optional().meta({
  description: "The `?revision` that the definition was declared with, if any",
});

/** The `replacements` field of a PUT's response. */
export const Replacements = z.int().min(1).optional().meta({
  description:
    "From a PUT that replaced another declaration: how many times in a row the two have replaced each other",
});
