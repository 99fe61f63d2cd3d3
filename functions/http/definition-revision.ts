/**
 * @module
 * The HTTP side of a PUT that stores a definition. An app declares its definitions at every start, and a declaration
 * applies if it differs from the last one. Any other PUT is an operator's change, which lasts until then. Each pattern's
 * store makes the decision.
 */
import * as z from "zod";
import type { ProblemDetails, ProblemEntry } from "./problems/problem.ts";
import type { FieldError } from "./problems/problem-reply.ts";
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

export const SAME_REVISION: ProblemEntry = {
  // @error same_revision: A different definition is already stored with this `revision`.
  //   [Raise the revision](docs/concepts.md#definitions) to replace it.
  status: 409,
  title: "Same revision",
  detail:
    "A different definition is already stored with this revision. Raise `revision` to replace it.",
  retryable: false,
};

/**
 * Builds the details of a `same_revision` problem.
 *
 * @param resource such as `policy "api"`
 * @param errors the fields of the body that differ
 */
export function sameRevision(
  resource: string,
  { definitionRevision = 1 }: { readonly definitionRevision?: number | undefined },
  errors: readonly FieldError[],
): ProblemDetails {
  const fields = errors.map(({ at }) => at.replace("body.", "")).join(", ");
  const detail = `The ${resource} is stored with revision ${definitionRevision}, but differs in ${fields}. Nothing was changed. To replace the stored settings, set \`revision: ${definitionRevision + 1}\`. To keep them, as after an operator's change, copy them from \`errors\` into your code.`;
  return { detail, errors };
}
