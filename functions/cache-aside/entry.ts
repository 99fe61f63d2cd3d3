/**
 * @module
 * The format of a cached entry: one Redis string with a header line, then the value exactly as the caller sent it. A
 * hit can therefore be returned without parsing the value.
 *
 *     1 <version or -> <loaded at, ms> <fresh until, ms> <load took, ms>\n
 *     <JSON text; nothing when the item does not exist>
 *
 * The leading 1 is the version of the format. Anything else under the key decodes to null, and is replaced like a
 * missing entry.
 */
export interface CacheEntry {
  /** Null if the item does not exist. Absence is cached too. */
  readonly version: string | null;
  /** JSON text, or empty if the item does not exist. */
  readonly value: string;
  readonly loadedAtMs: number;
  readonly freshUntilMs: number;
  /** Duration of the query. Entries that are slow to load are refreshed earlier. */
  readonly loadMs: number;
}

/** Upper bound on the length of a header, which consists of five numbers. */
const HEADER_CHARACTERS_MAX = 128;
const HEADER = /^1 (-|\d{1,19}) (\d{1,16}) (\d{1,16}) (\d{1,16})$/;

export function encodeEntry({
  version,
  value,
  loadedAtMs,
  freshUntilMs,
  loadMs,
}: CacheEntry): string {
  return `1 ${version ?? "-"} ${loadedAtMs} ${freshUntilMs} ${loadMs}\n${value}`;
}

export function decodeEntry(text: string): CacheEntry | null {
  const end = text.indexOf("\n");
  if (end < 0 || end > HEADER_CHARACTERS_MAX) return null;
  const [, version, loadedAt, freshUntil, load] = HEADER.exec(text.slice(0, end)) ?? [];
  if (version === undefined) return null;
  return {
    version: version === "-" ? null : version,
    value: text.slice(end + 1),
    loadedAtMs: Number(loadedAt),
    freshUntilMs: Number(freshUntil),
    loadMs: Number(load),
  };
}
