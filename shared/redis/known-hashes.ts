/**
 * The SHA-1 of a script, if it was computed in advance. The package's build replaces this module with a table
 * (`local/package/library/script-hashes.ts`).
 */
export function knownHash(_source: string): string | undefined {
  return undefined;
}
