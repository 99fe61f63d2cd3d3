import type { Fence, Precondition } from "../../../shared/protocols/records/write-types.ts";
import type { Call } from "../endpoint.ts";

/** The version in an entity tag. An edge that compresses a reply turns a strong tag into a weak one, so both count. */
export function versionOfTag(tag: string): string {
  return versionsIn(tag)[0] ?? "";
}

/** The versions in a list of entity tags. */
function versionsIn(tags: string): string[] {
  return Array.from(tags.matchAll(/"([^"]*)"/g), ([, version = ""]) => version);
}

/**
 * Whether a read answers 304, because `If-None-Match` has the stored version. The endpoint must declare the header, so that
 * its form has been checked.
 */
export function isUnchanged(call: Pick<Call, "header">, version: string): boolean {
  const known = call.header("If-None-Match");
  return known !== undefined && (known === "*" || versionsIn(known).includes(version));
}

/**
 * Reads `If-Match` and `If-None-Match` of a write. The endpoint must declare both headers, so that their form has been
 * checked. Null when both are there, or when `If-None-Match` names a version.
 */
export function preconditionOf(call: Pick<Call, "header">): Precondition | null {
  const match = call.header("If-Match");
  const noneMatch = call.header("If-None-Match");
  if (match !== undefined && noneMatch !== undefined) return null;
  if (noneMatch !== undefined) return noneMatch === "*" ? { kind: "absent" } : null;
  if (match === undefined) return { kind: "none" };
  return match === "*" ? { kind: "exists" } : { kind: "version", version: versionOfTag(match) };
}

/** Reads `Kv-Fence`, which the endpoint must declare too. */
export function fenceOf(call: Pick<Call, "header">): Fence | null {
  const fence = call.header("Kv-Fence");
  if (fence === undefined) return null;
  const numberAt = fence.lastIndexOf("/");
  return { lock: fence.slice(0, numberAt), number: Number(fence.slice(numberAt + 1)) };
}
