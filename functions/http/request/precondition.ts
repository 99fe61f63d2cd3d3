import type { Fence, Precondition } from "../../../shared/protocols/records/write-types.ts";
import type { Call } from "../endpoint.ts";

/**
 * Returns the version in an entity tag. Weak tags are accepted, because an edge server that compresses a response
 * weakens its tag.
 */
export function versionOfTag(tag: string): string {
  return parseVersions(tag)[0] ?? "";
}

/** The versions in a list of entity tags. */
function parseVersions(tags: string): string[] {
  return Array.from(tags.matchAll(/"([^"]*)"/g), ([, version = ""]) => version);
}

/**
 * Whether `If-None-Match` matches the stored version, so that a read returns 304. The endpoint must declare the header,
 * so that its format has been validated.
 */
export function isUnchanged(call: Pick<Call, "header">, version: string): boolean {
  const ifNoneMatch = call.header("If-None-Match");
  return (
    ifNoneMatch !== undefined &&
    (ifNoneMatch === "*" || parseVersions(ifNoneMatch).includes(version))
  );
}

/**
 * Parses `If-Match` and `If-None-Match` of a write. The endpoint must declare both headers, so that their format has
 * been validated. Returns null if both are present, or if `If-None-Match` is not `*`.
 */
export function parsePrecondition(call: Pick<Call, "header">): Precondition | null {
  const match = call.header("If-Match");
  const noneMatch = call.header("If-None-Match");
  if (match !== undefined && noneMatch !== undefined) return null;
  if (noneMatch !== undefined) return noneMatch === "*" ? { kind: "absent" } : null;
  if (match === undefined) return { kind: "none" };
  return match === "*" ? { kind: "exists" } : { kind: "version", version: versionOfTag(match) };
}

/** Parses `Kv-Fence`. The endpoint must declare the header, so that its format has been validated. */
export function parseFence(call: Pick<Call, "header">): Fence | null {
  const fence = call.header("Kv-Fence");
  if (fence === undefined) return null;
  const [space, names = "", number] = fence.split("/");
  const [lock = "", ...otherLocks] = new Set(names.split(",").map((name) => `${space}/${name}`));
  return { lock, ...(otherLocks.length > 0 && { otherLocks }), number: Number(number) };
}
