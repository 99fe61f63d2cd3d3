/**
 * @module
 * The `ETag` of a session: `"<public id>.<version>"`. Versions are counters, so two sessions can have the same version.
 * The public id ties the tag to one session.
 */
import type { Session } from "../record.ts";

/** Returns the tag without its quotes. */
export function entityTag({ publicId, version }: Pick<Session, "publicId" | "version">): string {
  return `${publicId}.${version}`;
}

/**
 * Extracts the version from an `If-Match` tag. Another session's tag is returned whole, so it matches no version. The
 * tag can also be a plain version, taken from a response body.
 */
export function parseVersion(tag: string, publicId: string): string {
  const prefix = `${publicId}.`;
  return tag.startsWith(prefix) && tag !== prefix ? tag.slice(prefix.length) : tag;
}
