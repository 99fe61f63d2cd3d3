/**
 * @module
 * The stored policies of a tenant, all in one row. The rules are those of put-policy.lua in
 * `functions/rate-limiting/redis/`. Here every policy has a `since`, so a deleted policy needs no marker.
 */
import type {
  CallOf,
  PolicyRow,
  ReplyOf,
} from "../../shared/protocols/rate-limiting/store-operations.ts";
import { idempotent, type Work } from "./idempotency.ts";

type PolicyWrite = CallOf<"putPolicy">;

interface Stored
  extends Pick<PolicyWrite, "definition" | "continuity" | "timeZone" | "definitionRevision"> {
  readonly revision: number;
  readonly since: number;
}

const POLICIES = "policies";

export function putPolicy(work: Work, wanted: PolicyWrite): ReplyOf<"putPolicy"> {
  return idempotent(work, wanted, () => {
    const { name, definition, continuity, timeZone } = wanted;
    const policies = work.rows.named(POLICIES);
    const stored = policies.get<Stored>(name);
    if (!stored && policies.entries.length >= wanted.policiesMax) return { kind: "too_many" };
    const kind = stored ? compared(stored, wanted) : "created";
    const definitionRevision = Math.max(wanted.definitionRevision, stored?.definitionRevision ?? 0);
    if (stored && kind !== "changed") {
      if (kind === "differs" || definitionRevision === stored.definitionRevision) {
        return { kind, ...rowOf(stored) };
      }
      policies.set(name, { ...stored, definitionRevision });
      return { kind, ...rowOf(stored), definitionRevision };
    }
    const revision = nextRevision(work);
    const since = stored?.since ?? revision;
    const policy = { revision, since, definition, continuity, timeZone, definitionRevision };
    policies.set(name, policy);
    return { kind, ...rowOf(policy) };
  });
}

function compared(stored: Stored, wanted: PolicyWrite) {
  const olderBy = stored.definitionRevision - wanted.definitionRevision;
  const isNumbered = wanted.definitionRevision > 0;
  if (isNumbered && olderBy > 0) return "unchanged";
  if (stored.continuity !== wanted.continuity) return "differs";
  if (stored.definition === wanted.definition) return "unchanged";
  return isNumbered && olderBy === 0 ? "same_revision" : "changed";
}

function nextRevision({ rows }: Work): number {
  const row = rows.named("revision");
  const revision = (row.get<number>("last") ?? 0) + 1;
  row.set("last", revision);
  return revision;
}

export function deletePolicy(work: Work, call: CallOf<"deletePolicy">): ReplyOf<"deletePolicy"> {
  return idempotent(work, call, () => {
    work.rows.named(POLICIES).delete(call.name);
    return { kind: "deleted" };
  });
}

export function readPolicies(
  { rows }: Work,
  { name: only }: CallOf<"readPolicies">,
): ReplyOf<"readPolicies"> {
  const policies = rows.named(POLICIES);
  return (only === "" ? policies.entries.map(([name]) => name) : [only]).flatMap((name) => {
    const stored = policies.get<Stored>(name);
    return stored ? [{ name, ...rowOf(stored) }] : [];
  });
}

export function policyTexts(work: Work, { names }: CallOf<"policyTexts">): ReplyOf<"policyTexts"> {
  return names.map((name) => readPolicies(work, { name })[0]?.text ?? null);
}

/** The text format is defined in `functions/rate-limiting/policy.ts`. */
function rowOf({ revision, definition, since, timeZone, definitionRevision }: Stored): PolicyRow {
  return { text: `${revision} ${definition} ${since} ${timeZone}`.trimEnd(), definitionRevision };
}
