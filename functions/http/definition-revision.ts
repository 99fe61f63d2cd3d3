/**
 * @module
 * The HTTP side of `?revision=N` on a PUT. An app sends its policy, group or board definition at every start, and the
 * revision prevents an old version of the app from restoring an old definition. Each pattern's script makes the
 * decision.
 */
import * as z from "zod";
import type { ProblemDetails, ProblemEntry } from "./problems/problem.ts";
import type { FieldError } from "./problems/problem-reply.ts";
import { queryInteger } from "./request/names.ts";

/** @param description what the revision does at this endpoint */
export function revisionQuery(
  description = "The revision number of this definition in your code. The stored definition is replaced only if its revision is lower or absent; if it is higher, nothing changes. Without this parameter the definition is always replaced and keeps its stored revision",
) {
  const revision = queryInteger({ min: 1, max: Number.MAX_SAFE_INTEGER });
  return z.strictObject({ revision: revision.optional().meta({ description }) });
}

/** The `definitionRevision` field of a response. */
export const DefinitionRevision = z.int().min(1).optional().meta({
  description: "The highest `?revision` stored so far. Absent if none was ever sent",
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
