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

type PolicyWrite = CallOf<"putPolicy">;

interface StoredPolicy
  extends Pick<PolicyWrite, "definition" | "continuity" | "timeZone" | "definitionRevision"> {
  readonly revision: number;
  readonly since: number;
  readonly declared?: PolicyRow["declared"];
}

const POLICIES_ROW = "policies";

export function putPolicy(context: StepContext, requested: PolicyWrite): ReplyOf<"putPolicy"> {
  return idempotent(context, requested, () => {
    const { name, definition, continuity, timeZone } = requested;
    const policies = context.rows.named(POLICIES_ROW);
    const stored = policies.get<StoredPolicy>(name);
    if (!stored && policies.entries.length >= requested.policiesMax) return { kind: "too_many" };
    const kind = stored ? classifyWrite(stored, requested) : "created";
    const definitionRevision = Math.max(
      requested.definitionRevision,
      stored?.definitionRevision ?? 0,
    );
    if (stored && kind !== "changed") {
      if (kind === "differs" || definitionRevision === stored.definitionRevision) {
        return { kind, ...toPolicyRow(stored) };
      }
      policies.set(name, { ...stored, definitionRevision, declared: undefined });
      return { kind, ...toPolicyRow(stored), definitionRevision };
    }
    const revision = nextRevision(context);
    const since = stored?.since ?? revision;
    const policy = { revision, since, definition, continuity, timeZone, definitionRevision };
    const isOverride = stored && requested.definitionRevision === 0 && definitionRevision > 0;
    const declared = isOverride ? (stored.declared ?? stored.definition) : undefined;
    policies.set(name, { ...policy, declared });
    return { kind, ...toPolicyRow(policy) };
  });
}

function classifyWrite(stored: StoredPolicy, requested: PolicyWrite) {
  const revisionsBehind = stored.definitionRevision - requested.definitionRevision;
  const hasRevision = requested.definitionRevision > 0;
  if (hasRevision && revisionsBehind > 0) return "unchanged";
  if (stored.continuity !== requested.continuity) return "differs";
  if (stored.definition === requested.definition) return "unchanged";
  if (!hasRevision || revisionsBehind < 0) return "changed";
  return stored.declared === requested.definition ? "unchanged" : "same_revision";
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
