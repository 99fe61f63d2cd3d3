/**
 * @module
 * A Worker sends a check together with the policy that it expects to be stored. This module compares that policy with
 * the stored one, like expected-policy.lua in `functions/rate-limiting/redis/`.
 */
import type {
  CallOf,
  ExpectedPolicy,
  GuessedStep,
  ReplyOf,
  StepName,
  VerifiedReply,
} from "../../shared/protocols/rate-limiting/store-operations.ts";

/** Runs a step in one Durable Object. */
export type RunStep = <Name extends StepName>(
  step: Name,
  call: CallOf<Name>,
) => Promise<ReplyOf<Name>>;

/** Reads the policy from the tenant's policies object, and runs the step only if it matches the expected policy. */
export async function runIfExpected<Name extends StepName>(
  { step, call, expected, counters }: GuessedStep<Name>,
  objects: { readonly policies: RunStep; readonly counts: RunStep },
): Promise<VerifiedReply<Name>> {
  const names = [expected.name];
  const [text = null] = await objects.policies("policyTexts", { names, mayBeBehind: false });
  const stored = text === null ? null : revisionsIfExpected(text, expected);
  if (stored === null) return { text, reply: null };
  // The names of counters and buckets contain `since`, the revision at which the policy was created.
  const withSinceSuffix = (name: string) =>
    name.replace(counters, () => `${counters}%20${stored.since}`);
  const resolvedCall = { ...call };
  if ("charges" in call && "checks" in call) {
    const checks = call.checks.map((check) =>
      check.rate.revision === 0 ? { ...check, rate: { ...check.rate, ...stored } } : check,
    );
    Object.assign(resolvedCall, { checks });
  } else if (expected.since === 0) {
    if ("counter" in call) Object.assign(resolvedCall, { counter: withSinceSuffix(call.counter) });
    if ("previous" in call)
      Object.assign(resolvedCall, { previous: withSinceSuffix(call.previous ?? "") });
    if ("bucket" in call) Object.assign(resolvedCall, { bucket: withSinceSuffix(call.bucket) });
  } else if (expected.since !== stored.since) return { text, reply: null };
  return { text, reply: await objects.counts(step, resolvedCall) };
}

function revisionsIfExpected(
  text: string,
  { definition, timeZone }: ExpectedPolicy,
): { readonly revision: number; readonly since: number } | null {
  const words = text.split(" ");
  const [revision, since] = [words[0], words[7]];
  if (text !== `${revision} ${definition} ${since} ${timeZone}`.trimEnd()) return null;
  return { revision: Number(revision), since: Number(since) };
}
