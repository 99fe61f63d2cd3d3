/**
 * @module
 * Reads and writes a tenant's stored policies. Each isolate caches them for `POLICY_TTL_MS`.
 *
 * Every change has an operation ID. The store retains the ID until the call has expired, so that a delayed duplicate
 * cannot undo a newer change.
 */
import { attemptRead } from "../../shared/kernel/attempts.ts";
import type { PolicyRow } from "../../shared/protocols/rate-limiting/store-operations.ts";
import { decodedRead } from "../../shared/redis/reply.ts";
import { type LimiterContext, type Timeout, writeOnce } from "./context.ts";
import {
  continuityKey,
  definitionText,
  type Policy,
  type PolicyDefinition,
  parsePolicy,
} from "./policy.ts";

/** The maximum number of policies per tenant. `listPolicies` reads them all in one reply. */
export const POLICIES_MAX = 1_000;

export interface StoredPolicy extends Policy {
  /** The revision that the definition was declared with, if any. It does not affect any count. */
  readonly definitionRevision?: number;
  /** The settings that code declared last, if it ever has. Only reads return them. */
  readonly declared?: Pick<PolicyDefinition, "limit" | "windowMs" | "burst" | "onError">;
}

export type PutPolicyResult =
  | {
      readonly kind: "created" | "changed" | "unchanged";
      readonly policy: StoredPolicy;
      /** How many times in a row this declaration and the one that it replaced have replaced each other. */
      readonly replacements?: number;
    }
  /** A policy with this name exists, and its counts cannot be carried over (see `continuityKey`). */
  | { readonly kind: "differs"; readonly policy: StoredPolicy }
  | { readonly kind: "too_many" };

/**
 * Creates or changes a policy. One round trip.
 *
 * @param definitionRevision makes the call a declaration, which applies if it differs from the last one. 0 if it names
 * no revision. If omitted, the call is an operator's change, which always applies. See put-policy.lua
 */
export async function putPolicy(
  context: LimiterContext,
  name: string,
  definition: PolicyDefinition,
  definitionRevision?: number,
): Promise<PutPolicyResult> {
  const requested = {
    name,
    definition: definitionText(definition),
    continuity: continuityKey(definition),
    timeZone: definition.timeZone ?? "",
    definitionRevision: definitionRevision ?? null,
    policiesMax: POLICIES_MAX,
  };
  const sentAtMs = context.attempts.clock();
  const reply = await writeOnce(context, (once, timeoutMs) =>
    context.store.run("writePolicy", { ...once, ...requested }, timeoutMs),
  );
  if (reply.kind === "too_many") return reply;
  const policy = toStoredPolicy(name, reply);
  cachePolicy(context, policy, sentAtMs);
  const { kind, replacements } = reply;
  return { kind, policy, ...(replacements > 0 && { replacements }) };
}

/** Deletes a policy, if it exists. Other isolates may keep using it for up to `POLICY_TTL_MS`. One round trip. */
export async function deletePolicy(context: LimiterContext, name: string): Promise<void> {
  await writeOnce(context, (once, timeoutMs) =>
    context.store.run("deletePolicy", { ...once, name }, timeoutMs),
  );
  evictPolicy(context, name);
}

/** Reads the policy from the store, not from the cache. One round trip. */
export async function readPolicy(
  context: LimiterContext,
  name: string,
): Promise<StoredPolicy | null> {
  const sentAtMs = context.attempts.clock();
  const [policy = null] = await readStoredPolicies(context, name);
  if (policy === null) evictPolicy(context, name);
  else cachePolicy(context, policy, sentAtMs);
  return policy;
}

/** Reads the policy from the cache, else from the store. */
export async function loadPolicy(context: LimiterContext, name: string): Promise<Policy | null> {
  return await attemptRead(context.attempts, async (timeoutMs) => {
    const [policy = null] = await loadPolicies(context, [name], () => timeoutMs);
    return policy;
  });
}

/** All policies of the tenant, sorted by name. One round trip. */
export async function listPolicies(context: LimiterContext): Promise<readonly StoredPolicy[]> {
  return (await readStoredPolicies(context, "")).sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Reads policies from the cache, and fetches the missing ones from the store. That takes one round trip, or two if a
 * policy does not exist. The result follows the order of `names`, with null for a policy that does not exist.
 */
export async function loadPolicies(
  context: LimiterContext,
  names: readonly string[],
  timeout: () => Timeout,
): Promise<readonly (Policy | null)[]> {
  const cached = names.map((name) => cachedPolicy(context, name));
  const uncachedNames = names.filter((_, i) => cached[i] === undefined);
  if (uncachedNames.length === 0) return cached.map((policy) => policy ?? null);
  const fetched = await fetchPolicies(context, uncachedNames, timeout);
  const byName = new Map(fetched.map((policy) => [policy?.name, policy]));
  return names.map((name, i) => cached[i] ?? byName.get(name) ?? null);
}

/** Returns the policy if the isolate has read it recently enough to use it without verification. */
export function cachedPolicy(context: LimiterContext, name: string): Policy | undefined {
  return context.policies.get(cacheKey(context, name), context.attempts.clock());
}

/** Returns the policies that the isolate saw last, for use while the store is unavailable. */
export function lastKnownPolicies(
  context: LimiterContext,
  names: readonly string[],
): readonly (Policy | undefined)[] {
  const nowMs = context.attempts.clock();
  return names.map((name) => context.lastKnown.get(cacheKey(context, name), nowMs));
}

/** Evicts a policy from the cache, so that the next check reads it from the store. */
export function invalidatePolicy(context: LimiterContext, name: string): void {
  context.policies.delete(cacheKey(context, name));
}

/** @param nameFilter the name of one policy, or "" for all */
async function readStoredPolicies(
  context: LimiterContext,
  nameFilter: string,
): Promise<StoredPolicy[]> {
  const rows = await attemptRead(context.attempts, (timeoutMs) =>
    context.store.run("readPolicies", { name: nameFilter }, timeoutMs),
  );
  return await decodedRead(async () =>
    rows.map((row) => withDeclared(toStoredPolicy(row.name, row), row)),
  );
}

function toStoredPolicy(name: string, row: PolicyRow): StoredPolicy {
  const { definitionRevision } = row;
  return {
    ...parsePolicy(name, row.text),
    ...(definitionRevision > 0 && { definitionRevision }),
  };
}

/** Older versions recorded only the revision of a declaration that no operator had changed. */
function withDeclared(
  policy: StoredPolicy,
  { declared, definitionRevision }: PolicyRow,
): StoredPolicy {
  if (!declared && definitionRevision === 0) return policy;
  const { limit, windowMs, burst, onError } = declared
    ? parsePolicy(policy.name, `1 ${declared}`)
    : policy;
  return { ...policy, declared: { limit, windowMs, burst, onError } };
}

/**
 * Lets a replica serve the read, which saves a command. A replica may lag, so a missing policy is confirmed on the
 * primary.
 */
async function readPolicyTexts(
  { store }: LimiterContext,
  names: readonly string[],
  timeout: () => Timeout,
): Promise<readonly (string | null)[]> {
  const read = (mayBeBehind: boolean) =>
    decodedRead(() => store.run("policyTexts", { names, mayBeBehind }, timeout()));
  const texts = await read(true);
  return texts.includes(null) && store.dependency === "redis" ? await read(false) : texts;
}

async function fetchPolicies(
  context: LimiterContext,
  names: readonly string[],
  timeout: () => Timeout,
): Promise<readonly (Policy | null)[]> {
  const sentAtMs = context.attempts.clock();
  const texts = await readPolicyTexts(context, names, timeout);
  return await decodedRead(async () =>
    names.map((name, i) => cachePolicyText(context, name, texts[i] ?? null, sentAtMs)),
  );
}

/**
 * Parses and caches a policy's stored text. Null evicts the policy.
 *
 * @throws MalformedReply if this version cannot parse the text
 */
export function cachePolicyText(
  context: LimiterContext,
  name: string,
  text: string | null,
  sentAtMs: number,
): Policy | null {
  const policy = text === null ? null : parsePolicy(name, text);
  if (policy === null) evictPolicy(context, name);
  else cachePolicy(context, policy, sentAtMs);
  return policy;
}

/**
 * @param sentAtMs when the request was sent. The TTL counts from then, because the policy may have changed before the
 * reply arrived
 */
function cachePolicy(context: LimiterContext, policy: Policy, sentAtMs: number): void {
  const key = cacheKey(context, policy.name);
  context.policies.set(key, policy, sentAtMs);
  context.lastKnown.set(key, policy, sentAtMs);
}

function evictPolicy(context: LimiterContext, name: string): void {
  context.policies.delete(cacheKey(context, name));
  context.lastKnown.delete(cacheKey(context, name));
}

/** A space is a safe separator, because neither tenant nor policy names can contain one. */
function cacheKey({ space }: LimiterContext, name: string): string {
  return `${space.tenant} ${name}`;
}
