/**
 * @module
 * The stored policies of a tenant, all in one row. The rules are those of put-policy.lua in
 * `functions/rate-limiting/redis/`. Unlike in Redis, every policy has a `since` (the revision at which it was created),
 * so a deleted policy needs no tombstone.
 */
import type {
  CallOf,
  PolicyRow,
  ReplyOf,
} from "../../shared/protocols/rate-limiting/store-operations.ts";
import { idempotent, type StepContext } from "./idempotency.ts";

type PolicyWrite = CallOf<"writePolicy">;

interface StoredPolicy extends Pick<PolicyWrite, "definition" | "continuity" | "timeZone"> {
  readonly revision: number;
  readonly since: number;
  readonly definitionRevision: number;
  readonly declared?: PolicyRow["declared"];
  readonly lastReplacement?: Replacement | undefined;
}

/** The history of `shared/redis/replacements.lua`. */
interface Replacement {
  readonly count: number;
  readonly atMs: number;
  readonly replaced: string;
}

const POLICIES_ROW = "policies";
const REPLACEMENT_TTL_MS = 86_400_000;

export function writePolicy(context: StepContext, requested: PolicyWrite): ReplyOf<"writePolicy"> {
  return idempotent(context, requested, () => {
    const { name, definition, continuity, definitionRevision } = requested;
    const policies = context.rows.named(POLICIES_ROW);
    const stored = policies.get<StoredPolicy>(name);
    if (!stored) {
      if (policies.entries.length >= requested.policiesMax) return { kind: "too_many" };
      const settings = newSettings(context, requested);
      const policy = {
        ...settings,
        since: settings.revision,
        definitionRevision: definitionRevision ?? 0,
        declared: definitionRevision === null ? undefined : definition,
      };
      policies.set(name, policy);
      return { kind: "created", replacements: 0, ...toPolicyRow(policy) };
    }
    const untouched = { replacements: 0, ...toPolicyRow(stored) };
    if (definitionRevision && definitionRevision < stored.definitionRevision)
      return { kind: "unchanged", ...untouched };
    if (!`${stored.continuity}/`.startsWith(`${continuity}/`))
      return { kind: "differs", ...untouched };
    const policy = updated(context, stored, requested);
    if (policy !== stored) policies.set(name, policy);
    const hasReplaced = policy.lastReplacement !== stored.lastReplacement;
    return {
      kind: policy.revision === stored.revision ? "unchanged" : "changed",
      replacements: hasReplaced ? (policy.lastReplacement?.count ?? 0) : 0,
      ...toPolicyRow(policy),
    };
  });
}

/** Returns `stored` itself if there is nothing to write. */
function updated(context: StepContext, stored: StoredPolicy, requested: PolicyWrite): StoredPolicy {
  const { definition, definitionRevision } = requested;
  const lastDeclared = stored.declared ?? stored.definition;
  const applied = () =>
    stored.definition === definition ? stored : { ...stored, ...newSettings(context, requested) };
  if (definitionRevision === null) {
    const isUnrecorded = stored.definitionRevision > 0 && stored.declared === undefined;
    return isUnrecorded ? { ...applied(), declared: lastDeclared } : applied();
  }
  const declaration = { definitionRevision, declared: definition };
  if (lastDeclared !== definition) {
    const last = stored.lastReplacement;
    const isReversal =
      last?.replaced === definition && context.nowMs - last.atMs < REPLACEMENT_TTL_MS;
    const count = isReversal ? last.count + 1 : 1;
    const lastReplacement = { count, atMs: context.nowMs, replaced: lastDeclared };
    return { ...applied(), ...declaration, lastReplacement };
  }
  if (definitionRevision > stored.definitionRevision)
    return { ...(stored.definitionRevision > 0 ? applied() : stored), ...declaration };
  return stored.declared === undefined ? { ...stored, declared: definition } : stored;
}

function newSettings(context: StepContext, { definition, continuity, timeZone }: PolicyWrite) {
  const [, algorithm, , , burst] = definition.split(" ");
  return {
    revision: nextRevision(context),
    definition,
    // In the stored format, that of a token bucket ends with its burst, which `writePolicy` does not compare.
    continuity: algorithm === "token-bucket" ? `${continuity}/${burst}` : continuity,
    timeZone,
  };
}

function nextRevision({ rows }: StepContext): number {
  const row = rows.named("revision");
  const revision = (row.get<number>("last") ?? 0) + 1;
  row.set("last", revision);
  return revision;
}

export function deletePolicy(
  context: StepContext,
  call: CallOf<"deletePolicy">,
): ReplyOf<"deletePolicy"> {
  return idempotent(context, call, () => {
    context.rows.named(POLICIES_ROW).delete(call.name);
    return { kind: "deleted" };
  });
}

export function hasPolicies(rows: StepContext["rows"]): boolean {
  return rows.named(POLICIES_ROW).entries.length > 0;
}

export function readPolicies(
  { rows }: StepContext,
  { name: nameFilter }: CallOf<"readPolicies">,
): ReplyOf<"readPolicies"> {
  const policies = rows.named(POLICIES_ROW);
  return (nameFilter === "" ? policies.entries.map(([name]) => name) : [nameFilter]).flatMap(
    (name) => {
      const stored = policies.get<StoredPolicy>(name);
      return stored ? [{ name, ...toPolicyRow(stored), declared: stored.declared ?? "" }] : [];
    },
  );
}

export function policyTexts(
  context: StepContext,
  { names }: CallOf<"policyTexts">,
): ReplyOf<"policyTexts"> {
  return names.map((name) => readPolicies(context, { name })[0]?.text ?? null);
}

/** The text format is defined in `functions/rate-limiting/policy.ts`. */
function toPolicyRow({
  revision,
  definition,
  since,
  timeZone,
  definitionRevision,
}: StoredPolicy): PolicyRow {
  return { text: `${revision} ${definition} ${since} ${timeZone}`.trimEnd(), definitionRevision };
}
