/**
 * @module
 * Saves the round trip that reads a stored policy. The check uses a guess instead: the policy that the isolate saw
 * last, or the definition in the caller's code. The store compares the guess with the stored policy, and counts nothing
 * if they differ.
 */
import { REFRESH_TIMEOUT_MS } from "../../shared/client/limits.ts";
import { decodedRead } from "../../shared/redis/reply.ts";
import type { LimiterContext, LimitStore } from "./context.ts";
import { cachedPolicy, cachePolicyText, lastKnownPolicies } from "./policies.ts";
import {
  continuityKey,
  definitionText,
  type Policy,
  type PolicyDefinition,
  parsePolicy,
} from "./policy.ts";

/** The definition that `kv.rateLimit` was given. */
export interface CarriedPolicy {
  readonly definition: PolicyDefinition;
  /**
   * Whether this isolate has stored or verified the definition. Until it has, the stored policy may be about to be
   * replaced, and must not be applied.
   */
  readonly isStored: boolean;
}

interface Verification {
  readonly name: string;
  readonly definition: PolicyDefinition;
  /** 0 if the definition names none. */
  readonly revision: number;
  readonly onOutdated: () => void;
}

export interface Guess {
  /** The guessed policy. Its revision is 0, which makes the store fill in the stored revision. */
  readonly policy: Policy;
  /** A store whose checks cache the stored policy, and throw `WrongGuess` if the guess is wrong. */
  readonly store: LimitStore;
}

/** Returns null if the cached policy applies, or if there is nothing to base a guess on. */
export function guessPolicy(
  context: LimiterContext,
  name: string,
  carriedPolicy: CarriedPolicy | undefined,
): Guess | null {
  const isUsable = (policy: Policy | undefined): policy is Policy =>
    policy !== undefined &&
    (carriedPolicy?.isStored !== false || isSameDefinition(policy, carriedPolicy.definition));
  if (isUsable(cachedPolicy(context, name))) return null;
  const [lastKnown] = lastKnownPolicies(context, [name]);
  const guessedDefinition = isUsable(lastKnown) ? lastKnown : carriedPolicy?.definition;
  if (guessedDefinition === undefined) return null;
  const since = lastKnown?.since;
  const policy = { ...guessedDefinition, name, revision: 0, ...(since !== undefined && { since }) };
  const expected = {
    name,
    definition: definitionText(policy),
    timeZone: policy.timeZone ?? "",
    since: since ?? 0,
  };
  const sentAtMs = context.attempts.clock();
  const store = context.store.expecting(expected, (text) =>
    decodedRead(async () => {
      const stored = text === null ? undefined : parsePolicy(name, text);
      // Do not cache a policy that is about to be replaced: the reply with its replacement may have arrived first.
      if (carriedPolicy?.isStored !== false || isUsable(stored))
        cachePolicyText(context, name, text, sentAtMs);
    }),
  );
  return { policy, store };
}

/**
 * Runs a check, and calls `onOutdated` unless the caller's definition is the one that was declared last. The
 * check's script does not see the declaration, so that is read in the same round trip.
 */
export async function withVerification<Result extends { readonly kind: string }>(
  context: LimiterContext,
  { name, definition, revision, onOutdated }: Verification,
  check: () => Promise<Result>,
): Promise<Result> {
  // If this read fails, the caller stores the definition, and logs it if that fails too.
  const reading = context.store.declaration(name, REFRESH_TIMEOUT_MS).catch(() => null);
  const result = await check();
  if (result.kind !== "judged") return result;
  const stored = cachedPolicy(context, name);
  const last = await reading;
  const isDeclared =
    last?.declared === definitionText(definition) &&
    (revision === 0 || revision === last.definitionRevision);
  if (!isDeclared || !stored || continuityKey(stored) !== continuityKey(definition)) onOutdated();
  return result;
}

function isSameDefinition(a: PolicyDefinition, b: PolicyDefinition): boolean {
  return definitionText(a) === definitionText(b) && a.timeZone === b.timeZone;
}
