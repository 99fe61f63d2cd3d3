/** @module Rebuilds the user's command line with different option values, to print as a suggestion. */

export interface TypedCommand {
  /** `npm start`. */
  readonly usage: string;
  readonly argv: readonly string[];
}

/** `npm start -- --port 1`, but `npx edge-kv-patterns start --port 1`: npm passes options on only after `--`. */
export function withArguments(usage: string, args: string): string {
  const needsDashes = usage.startsWith("npm ") && !usage.includes(" -- ");
  return `${usage}${needsDashes ? " --" : ""} ${args}`;
}

/** Keeps all other arguments. `changes`: option without dashes -> value. */
export function suggestCommand(
  { usage, argv }: TypedCommand,
  changes: Readonly<Record<string, string | number>>,
): string {
  const end = argv.includes("--") ? argv.indexOf("--") : argv.length;
  const kept: string[] = [];
  for (let index = 0; index < end; index += 1) {
    const argument = argv[index] ?? "";
    const [name = ""] = argument.replace(/^--/, "").split("=");
    if (!argument.startsWith("--") || !Object.hasOwn(changes, name)) kept.push(argument);
    else if (!argument.includes("=")) index += 1;
  }
  const changed = Object.entries(changes).flatMap(([name, value]) => [`--${name}`, String(value)]);
  return withArguments(usage, [...kept, ...changed, ...argv.slice(end)].map(quoted).join(" "));
}

/** As one word of a shell. */
export function quoted(argument: string): string {
  if (/^[\w@%+=:,./-]+$/.test(argument)) return argument;
  return `'${argument.replaceAll("'", "'\\''")}'`;
}
