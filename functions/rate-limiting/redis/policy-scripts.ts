/**
 * @module
 * The scripts that store, read and delete policies, with their types.
 */
import type { Expired } from "../../../shared/kernel/attempts.ts";
import { expired, integer, list, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import deleteSource from "./delete-policy.lua";
import putSource from "./put-policy.lua";
import readSource from "./read-policies.lua";

/** A policy as the store has it. */
export interface PolicyRow {
  readonly text: string;
  /** 0 when there is none. */
  readonly definitionRevision: number;
}

type Stored =
  | (PolicyRow & {
      readonly kind: "created" | "changed" | "unchanged" | "differs" | "same_revision";
    })
  | { readonly kind: "too_many" };

export const runPutPolicy = defineScript<
  [operation: string, policies: string, revision: string, former: string, defined: string],
  [
    name: string,
    definition: string,
    continuity: string,
    policiesMax: number,
    expiresAtMs: number,
    answerUntilMs: number,
    timeZone: string,
    definitionRevision: number,
  ],
  Stored | Expired
>(putSource, (reply) => {
  const [kind, defined, policy] = list(reply);
  switch (kind) {
    case "created":
    case "changed":
    case "unchanged":
    case "differs":
    case "same_revision":
      return { kind, text: text(policy), definitionRevision: integer(defined) };
    case "too_many":
      return { kind };
    default:
      return expired(reply);
  }
});

export const runReadPolicies = defineScript<
  [policies: string, defined: string],
  [name: string],
  ReadonlyMap<string, PolicyRow>
>(readSource, (reply) => {
  const flat = list(reply);
  const rows = new Map<string, PolicyRow>();
  for (let i = 0; i < flat.length; i += 3) {
    rows.set(text(flat[i]), { text: text(flat[i + 1]), definitionRevision: integer(flat[i + 2]) });
  }
  return rows;
});

export const runDeletePolicy = defineScript<
  [operation: string, policies: string, former: string, defined: string],
  [name: string, expiresAtMs: number, answerUntilMs: number],
  { readonly kind: "deleted" } | Expired
>(deleteSource, (reply) => {
  const [kind] = list(reply);
  return kind === "deleted" ? { kind } : expired(reply);
});
