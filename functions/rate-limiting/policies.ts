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
import { type LimiterAccess, type Timeout, writeOnce } from "./context.ts";
import {
  continuityOf,
  definitionText,
  type Policy,
  type PolicyDefinition,
  parsePolicy,
} from "./policy.ts";

/** The maximum number of policies per tenant. `listPolicies` reads them all in one reply. */
export const POLICIES_MAX = 1_000;

export interface StoredPolicy extends Policy {
  /** The highest revision that a caller has sent with a definition. It does not affect any count. */
  readonly definitionRevision?: number;
}

export type PutPolicy =
  | { readonly kind: "created" | "changed" | "unchanged"; readonly policy: StoredPolicy }
  /** A policy with this name exists, and its counts cannot be carried over (see `continuityKey`). */
  | { readonly kind: "differs"; readonly policy: StoredPolicy }
  /** Another definition is stored with this `definitionRevision`. */
  | { readonly kind: "same_revision"; readonly policy: StoredPolicy }
  | { readonly kind: "too_many" };

/**
 * Creates or changes a policy. One round trip.
 *
 * @param definitionRevision 1 or higher. If given, only a definition with a lower revision or without one is replaced,
 * and a policy with a higher revision is `unchanged`. If omitted, the stored revision is preserved
 */
export async function putPolicy(
  access: LimiterAccess,
  name: string,
  definition: PolicyDefinition,
  definitionRevision?: number,
): Promise<PutPolicy> {
  const wanted = {
    name,
    definition: definitionText(definition),
    continuity: continuityOf(definition),
    timeZone: definition.timeZone ?? "",
    definitionRevision: definitionRevision ?? 0,
    policiesMax: POLICIES_MAX,
  };
  const sinceMs = access.attempts.clock();
  const reply = await writeOnce(access, (once, timeoutMs) =>
    access.store.run("putPolicy", { ...once, ...wanted }, timeoutMs),
  );
  if (reply.kind === "too_many") return reply;
  const policy = storedPolicy(name, reply);
  remember(access, policy, sinceMs);
  return { kind: reply.kind, policy };
}

/** Deletes a policy, if it exists. Other isolates may keep using it for up to `POLICY_TTL_MS`. One round trip. */
export async function deletePolicy(access: LimiterAccess, name: string): Promise<void> {
  await writeOnce(access, (once, timeoutMs) =>
    access.store.run("deletePolicy", { ...once, name }, timeoutMs),
  );
  forget(access, name);
}

/** Reads the policy from the store, not from the cache. One round trip. */
export async function readPolicy(
  access: LimiterAccess,
  name: string,
): Promise<StoredPolicy | null> {
  const sinceMs = access.attempts.clock();
  const [policy = null] = await storedPolicies(access, name);
  if (policy === null) forget(access, name);
  else remember(access, policy, sinceMs);
  return policy;
}

/** Reads the policy from the cache, else from the store. */
export async function knownPolicy(access: LimiterAccess, name: string): Promise<Policy | null> {
  return await attemptRead(access.attempts, async (timeoutMs) => {
    const [policy = null] = await knownPolicies(access, [name], () => timeoutMs);
    return policy;
  });
}

/** All policies of the tenant, sorted by name. One round trip. */
export async function listPolicies(access: LimiterAccess): Promise<readonly StoredPolicy[]> {
  return (await storedPolicies(access, "")).sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Reads policies from the cache, and fetches the missing ones from the store. That takes one round trip, or two if a
 * policy does not exist. The result follows the order of `names`, with null for a policy that does not exist.
 */
export async function knownPolicies(
  access: LimiterAccess,
  names: readonly string[],
  timeout: () => Timeout,
): Promise<readonly (Policy | null)[]> {
  const known = names.map((name) => cachedPolicy(access, name));
  const unknown = names.filter((_, i) => known[i] === undefined);
  if (unknown.length === 0) return known.map((policy) => policy ?? null);
  const fetched = await fetchPolicies(access, unknown, timeout);
  const byName = new Map(fetched.map((policy) => [policy?.name, policy]));
  return names.map((name, i) => known[i] ?? byName.get(name) ?? null);
}

/** Returns the policy if the isolate has read it recently enough to use it without verification. */
export function cachedPolicy(access: LimiterAccess, name: string): Policy | undefined {
  return access.policies.get(cacheKey(access, name), access.attempts.clock());
}

/** Returns the policies that the isolate saw last, for use while the store is unavailable. */
export function lastKnownPolicies(
  access: LimiterAccess,
  names: readonly string[],
): readonly (Policy | undefined)[] {
  const nowMs = access.attempts.clock();
  return names.map((name) => access.lastKnown.get(cacheKey(access, name), nowMs));
}

/** Evicts a policy from the cache, so that the next check reads it from the store. */
export function doubtPolicy(access: LimiterAccess, name: string): void {
  access.policies.delete(cacheKey(access, name));
}

/** @param only the name of one policy, or "" for all */
async function storedPolicies(access: LimiterAccess, only: string): Promise<StoredPolicy[]> {
  const rows = await attemptRead(access.attempts, (timeoutMs) =>
    access.store.run("readPolicies", { name: only }, timeoutMs),
  );
  return await decodedRead(async () => rows.map((row) => storedPolicy(row.name, row)));
}

function storedPolicy(name: string, row: PolicyRow): StoredPolicy {
  const { definitionRevision } = row;
  return { ...parsePolicy(name, row.text), ...(definitionRevision > 0 && { definitionRevision }) };
}

/**
 * Lets a replica serve the read, which saves a command. A replica may lag, so a missing policy is confirmed on the
 * primary.
 */
async function storedTexts(
  { store }: LimiterAccess,
  names: readonly string[],
  timeout: () => Timeout,
): Promise<readonly (string | null)[]> {
  const read = (mayBeBehind: boolean) =>
    decodedRead(() => store.run("policyTexts", { names, mayBeBehind }, timeout()));
  const texts = await read(true);
  return texts.includes(null) && store.dependency === "redis" ? await read(false) : texts;
}

async function fetchPolicies(
  access: LimiterAccess,
  names: readonly string[],
  timeout: () => Timeout,
): Promise<readonly (Policy | null)[]> {
  const sinceMs = access.attempts.clock();
  const texts = await storedTexts(access, names, timeout);
  return await decodedRead(async () =>
    names.map((name, i) => rememberText(access, name, texts[i] ?? null, sinceMs)),
  );
}

/**
 * Parses and caches a policy's stored text. Null evicts the policy.
 *
 * @throws MalformedReply if this version cannot parse the text
 */
export function rememberText(
  access: LimiterAccess,
  name: string,
  text: string | null,
  sinceMs: number,
): Policy | null {
  const policy = text === null ? null : parsePolicy(name, text);
  if (policy === null) forget(access, name);
  else remember(access, policy, sinceMs);
  return policy;
}

/**
 * @param sinceMs when the request was sent. The TTL counts from then, because the policy may have changed before the
 * reply arrived
 */
function remember(access: LimiterAccess, policy: Policy, sinceMs: number): void {
  const key = cacheKey(access, policy.name);
  access.policies.set(key, policy, sinceMs);
  access.lastKnown.set(key, policy, sinceMs);
}

function forget(access: LimiterAccess, name: string): void {
  access.policies.delete(cacheKey(access, name));
  access.lastKnown.delete(cacheKey(access, name));
}

/** Neither name can contain a space. */
function cacheKey({ space }: LimiterAccess, name: string): string {
  return `${space.tenant} ${name}`;
}
