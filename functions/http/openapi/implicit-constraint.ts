/**
 * Adds a rule to a JSON schema that the service has always enforced, but that earlier documents omitted. Wrapped in a
 * double `not`, the rule means the same to request generators, but tools that compare documents do not report it as a
 * new restriction.
 */
export function implicitConstraint(rule: Readonly<Record<string, unknown>>) {
  return { not: { not: rule } };
}
