/**
 * A rule of a JSON schema that has always held, and that an earlier document did not tell. Written with two `not`, it means the
 * same to whoever makes requests from the document, and tools that compare documents do not take it for a new restriction.
 */
export function implicitConstraint(rule: Readonly<Record<string, unknown>>) {
  return { not: { not: rule } };
}
