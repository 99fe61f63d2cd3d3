import type { ReadEntry } from "./read-many.ts";
import type { Entry, EntryContent } from "./table/entry.ts";

/** The value of a key, as callers of the object get it. */
export interface StoredValue extends Omit<EntryContent, "untilMs"> {
  readonly version: string;
  /** How long it still exists. Missing if it does not expire. */
  readonly expiresInMs?: number;
}

/** One of several values. */
export interface ReadValue extends StoredValue {
  /** The value did not fit into the reply, and is empty here. */
  readonly isCut: boolean;
}

/** Null for a deletion. */
export function storedValue({ sequence, content }: Entry, nowMs: number): StoredValue | null {
  if (content === null) return null;
  const { type, value, untilMs } = content;
  const version = String(sequence);
  if (untilMs === undefined) return { type, value, version };
  // It may have expired since the read began.
  return { type, value, version, expiresInMs: Math.max(0, untilMs - nowMs) };
}

export function readValue(read: ReadEntry | null, nowMs: number): ReadValue | null {
  const value = read && storedValue(read.entry, nowMs);
  return value && { ...value, isCut: read.isCut };
}
