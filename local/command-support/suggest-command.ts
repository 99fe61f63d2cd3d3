/** @module Rebuilds the user's command line with different option values, to print as a suggestion. */

export interface Invocation {
  /** The command without arguments, such as `npm start`. */
  readonly usage: string;
  readonly argv: readonly string[];
}

/**
 * Appends arguments to a command. npm forwards options only after `--`, so the result is `npm start -- --port 1`, but
 * `npx edge-kv-patterns start --port 1`.
 */
export function withArguments(usage: string, args: string): string {
  const needsDashes = usage.startsWith("npm ") && !usage.includes(" -- ");
  return `${usage}${needsDashes ? " --" : ""} ${args}`;
}

/** Sets the options in `changes`, keyed by name without dashes, and preserves all other arguments. */
export function suggestCommand(
  { usage, argv }: Invocation,
  changes: Readonly<Record<string, string | number>>,
): string {
  const end = argv.includes("--") ? argv.indexOf("--") : argv.length;
  const unchanged: string[] = [];
  for (let index = 0; index < end; index += 1) {
    const argument = argv[index] ?? "";
    const [name = ""] = argument.replace(/^--/, "").split("=");
    if (!argument.startsWith("--") || !Object.hasOwn(changes, name)) unchanged.push(argument);
    else if (!argument.includes("=")) index += 1;
  }
  const changed = Object.entries(changes).flatMap(([name, value]) => [`--${name}`, String(value)]);
  // Wrangler's `--var NAME:VALUE` may hold a secret.
  const words = [...unchanged, ...changed, ...argv.slice(end)].map((word, at, all) =>
    all
      .slice(0, at + 1)
      .findLast((one) => one.startsWith("-"))
      ?.match(/^--var(?:=|$)/)
      ? word.replace(/:.*/s, ":VALUE")
      : word,
  );
  return withArguments(usage, words.map(shellQuote).join(" "));
}

/** Quotes an argument for the shell, if necessary. */
export function shellQuote(argument: string): string {
  if (/^[\w@%+=:,./-]+$/.test(argument)) return argument;
  return `'${argument.replaceAll("'", "'\\''")}'`;
}
