/**
 * @module
 * Parses the `#!lua` line of a script and removes the `allow-key-locking` flag, which exists only at Upstash and which
 * Redis rejects. Other flags and the line count are preserved, so that errors name the right line.
 */

const KEY_LOCKING = "allow-key-locking";

export type Shebang =
  | { readonly kind: "as-it-is" }
  /** The script has the flag. `head` is the first line without the flag, and `body` is the rest of the script. */
  | { readonly kind: "key-locking"; readonly head: string; readonly body: string }
  /** The `#!` is not at the very start. Upstash ignores it, so `script` has it commented out. */
  | { readonly kind: "ignored"; readonly script: string };

export function readShebang(script: string): Shebang {
  if (!script.startsWith("#!")) {
    const late = /^\s+#!lua\b/.exec(script)?.[0];
    if (late === undefined) return { kind: "as-it-is" };
    const at = late.length - "#!lua".length;
    return { kind: "ignored", script: `${script.slice(0, at)}--${script.slice(at + 2)}` };
  }
  const end = script.indexOf("\n");
  const line = end === -1 ? script : script.slice(0, end);
  const parts = line.split(" ").map(withoutFlag);
  if (parts.every(({ found }) => !found)) return { kind: "as-it-is" };
  const head = parts.flatMap(({ part }) => part ?? []).join(" ");
  return { kind: "key-locking", head, body: end === -1 ? "" : script.slice(end + 1) };
}

/** Removes the flag from one word of the shebang line. `part` is null if nothing is left of the word. */
function withoutFlag(part: string): { readonly found: boolean; readonly part: string | null } {
  const list = /^flags=(\S*)(\s*)$/.exec(part);
  const flags = list?.[1]?.split(",") ?? [];
  if (!flags.includes(KEY_LOCKING)) return { found: false, part };
  const left = flags.filter((flag) => flag !== KEY_LOCKING);
  return {
    found: true,
    part: left.length === 0 ? null : `flags=${left.join(",")}${list?.[2] ?? ""}`,
  };
}
