/**
 * Wraps a rule of a JSON schema in a double `not`. It means the same to validators and request generators, but client
 * generators and tools that compare documents ignore it. Use it for a rule that breaks a generated client, or one that
 * the service has always enforced but that earlier documents omitted.
 */
export function implicitConstraint(rule: Readonly<Record<string, unknown>>) {
  return { not: { not: rule } };
}
