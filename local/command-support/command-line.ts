/**
 * @module
 * Parses the arguments of every command in this project. It builds on Node's `parseArgs`, and adds types, defaults,
 * `--help` and suggestions for misspelled options.
 */
import { parseArgs } from "node:util";
import { VERSION } from "../../shared/version.ts";
import { EXIT_USAGE } from "./command-error.ts";
import { bypassProxyForLoopback } from "./shell-environment.ts";
import { withArguments } from "./suggest-command.ts";

interface OptionBase {
  readonly help: string;
  /** A single-letter alias. */
  readonly short?: string;
}

export type OptionSpec = OptionBase &
  (
    | { readonly kind: "flag" }
    | {
        readonly kind: "text";
        readonly value: string;
        readonly default?: string;
        readonly canBeEmpty?: true;
        /** The option can be repeated. Its values are joined with commas. */
        readonly isList?: true;
        /**
         * Validates a value. Returns an error message that is printed after the option's name, or null if the value is
         * valid.
         */
        readonly problem?: (value: string) => string | null;
      }
    | {
        readonly kind: "number";
        readonly value: string;
        readonly default?: number;
        /** The allowed range, inclusive. */
        readonly range?: readonly [min: number, max: number];
      }
  );

export interface CommandSpec<Options extends Readonly<Record<string, OptionSpec>>> {
  /** The command as the user types it, such as `npm start`. */
  readonly usage: string;
  readonly summary: string;
  readonly options: Options;
  /** Describes the positional arguments. If omitted, none are allowed. */
  readonly operands?: { readonly name: string; readonly help: string };
  /** Describes the arguments after `--`. If omitted, none are allowed. */
  readonly passedOn?: string;
  readonly more?: string;
}

type ValueOf<Spec extends OptionSpec> = Spec["kind"] extends "flag"
  ? boolean
  : Spec["kind"] extends "number"
    ? Spec extends { default: number }
      ? number
      : number | null
    : Spec extends { default: string }
      ? string
      : string | null;

export interface Parsed<Options extends Readonly<Record<string, OptionSpec>>> {
  readonly options: { readonly [Name in keyof Options]: ValueOf<Options[Name]> };
  /** The options that were given explicitly. */
  readonly given: ReadonlySet<string>;
  readonly operands: readonly string[];
  readonly passedOn: readonly string[];
}

export type ParseOutcome<Options extends Readonly<Record<string, OptionSpec>>> =
  | { readonly kind: "help"; readonly text: string }
  | { readonly kind: "wrong"; readonly message: string }
  | ({ readonly kind: "run" } & Parsed<Options>);

const ignoreError = () => undefined;

/**
 * Parses this process's arguments. Every command calls this first. It prints a message and exits with code 0 for
 * `--help` and `--version`, and with code 2 for an invalid argument.
 */
export function readCommandLine<const Options extends Readonly<Record<string, OptionSpec>>>(
  command: CommandSpec<Options>,
  argv: readonly string[] = process.argv.slice(2),
): Parsed<Options> {
  bypassProxyForLoopback();
  // `| head` closes the pipe early, which is not an error.
  process.stdout.off("error", ignoreError).on("error", ignoreError);
  const outcome = parseCommandLine(command, argv);
  if (outcome.kind === "run") return outcome;
  if (outcome.kind === "help") {
    process.stdout.write(outcome.text);
    process.exit(0);
  }
  process.stderr.write(
    `${outcome.message}\nAll options: ${withArguments(command.usage, "--help")}\n`,
  );
  process.exit(EXIT_USAGE);
}

export function parseCommandLine<const Options extends Readonly<Record<string, OptionSpec>>>(
  command: CommandSpec<Options>,
  argv: readonly string[],
): ParseOutcome<Options> {
  const split = command.passedOn === undefined ? -1 : argv.indexOf("--");
  const ownArgs = split === -1 ? argv : argv.slice(0, split);
  const passedOn = split === -1 ? [] : argv.slice(split + 1);
  if (ownArgs.includes("--help") || ownArgs.includes("-h"))
    return { kind: "help", text: helpText(command) };
  if (ownArgs.includes("--version")) return { kind: "help", text: `${VERSION}\n` };
  const { tokens } = parseArgs({
    args: [...ownArgs],
    options: Object.fromEntries(
      Object.entries(command.options).map(([name, spec]) => [
        name,
        {
          type: spec.kind === "flag" ? ("boolean" as const) : ("string" as const),
          ...(spec.short === undefined ? {} : { short: spec.short }),
        },
      ]),
    ),
    strict: false,
    allowPositionals: true,
    tokens: true,
  });
  const values: Record<string, unknown> = defaults(command.options);
  const operands: string[] = [];
  const given = new Set<string>();
  for (const token of tokens) {
    if (token.kind === "positional") operands.push(token.value);
    if (token.kind !== "option") continue;
    const read = readOption(command.options, token);
    if (read.kind === "wrong") return read;
    const [spec, previousValue] = [command.options[token.name], values[token.name]];
    const isAppended = spec?.kind === "text" && spec.isList && given.has(token.name);
    if (given.has(token.name) && !isAppended && previousValue !== read.value)
      return { kind: "wrong", message: `--${token.name} is given more than once. Keep only one.` };
    given.add(token.name);
    values[token.name] = isAppended ? `${previousValue},${read.value}` : read.value;
  }
  const [operand] = operands;
  if (operand !== undefined && command.operands === undefined) {
    return { kind: "wrong", message: `Unexpected argument "${operand}".` };
  }
  const options = values as Parsed<Options>["options"];
  return { kind: "run", options, given, operands, passedOn };
}

function defaults(options: Readonly<Record<string, OptionSpec>>): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(options).map(([name, spec]) => [
      name,
      spec.kind === "flag" ? false : (spec.default ?? null),
    ]),
  );
}

type Token = NonNullable<ReturnType<typeof parseArgs>["tokens"]>[number];
type OptionToken = Extract<Token, { kind: "option" }>;

type ReadOption =
  | { readonly kind: "read"; readonly value: string | number | boolean }
  | { readonly kind: "wrong"; readonly message: string };

function readOption(
  options: Readonly<Record<string, OptionSpec>>,
  { name, rawName, value, inlineValue: isInline }: OptionToken,
): ReadOption {
  const spec = Object.hasOwn(options, name) ? options[name] : undefined;
  if (spec === undefined) {
    const suggestion = closestMatch(name, Object.keys(options));
    const hint = suggestion === null ? "" : ` Did you mean --${suggestion}?`;
    return { kind: "wrong", message: `Unknown option ${rawName}.${hint}` };
  }
  if (spec.kind === "flag") {
    if (isInline) return { kind: "wrong", message: `${rawName} takes no value.` };
    return { kind: "read", value: true };
  }
  const isEmpty = value === "" && !(spec.kind === "text" && spec.canBeEmpty);
  if (value === undefined || isEmpty || (!isInline && value.startsWith("-"))) {
    return { kind: "wrong", message: `${rawName} needs a value: ${rawName} ${spec.value}` };
  }
  if (spec.kind === "text") {
    const problem = spec.problem?.(value) ?? null;
    return problem === null
      ? { kind: "read", value }
      : { kind: "wrong", message: `${rawName} ${problem}` };
  }
  if (!/^\d{1,15}$/.test(value)) {
    return { kind: "wrong", message: `${rawName} needs a whole number, got "${value}".` };
  }
  const [min, max] = spec.range ?? [0, Number.MAX_SAFE_INTEGER];
  if (Number(value) < min || Number(value) > max) {
    return {
      kind: "wrong",
      message: `${rawName} must be between ${min} and ${max}, not ${value}.`,
    };
  }
  return { kind: "read", value: Number(value) };
}

/** The most similar name, or `null` if none is similar enough. */
export function closestMatch(name: string, names: readonly string[]): string | null {
  const ranked = names
    .map((candidate) => ({ candidate, distance: editDistance(name, candidate) }))
    .sort((a, b) => a.distance - b.distance);
  const [best] = ranked;
  if (best === undefined) return null;
  return best.distance <= Math.max(2, Math.floor(name.length / 2)) ? best.candidate : null;
}

/** The Levenshtein distance between two strings. */
export function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, column) => column);
  for (let i = 1; i <= a.length; i += 1) {
    const next = [i];
    for (let j = 1; j <= b.length; j += 1) {
      const replace = (row[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1);
      next.push(Math.min(replace, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1));
    }
    row = next;
  }
  return row[b.length] ?? 0;
}

function helpText(command: CommandSpec<Readonly<Record<string, OptionSpec>>>): string {
  const rows = Object.entries(command.options).map(([name, spec]) => {
    const short = spec.short === undefined ? "" : `-${spec.short}, `;
    const left = `${short}--${name}${spec.kind === "flag" ? "" : ` ${spec.value}`}`;
    const fallback =
      spec.kind === "flag" || spec.default === undefined ? "" : ` (default ${spec.default})`;
    return { left, right: `${spec.help}${fallback}` };
  });
  rows.push({ left: "-h, --help", right: "show this help" });
  rows.push({ left: "--version", right: "show the version" });
  if (command.operands) rows.unshift({ left: command.operands.name, right: command.operands.help });
  if (command.passedOn !== undefined)
    rows.push({ left: "-- …", right: `arguments ${command.passedOn}` });
  const width = Math.max(...rows.map(({ left }) => left.length));
  const lines = rows.map(({ left, right }) => `  ${left.padEnd(width)}  ${right}`);
  const operands = command.operands === undefined ? "" : ` [${command.operands.name}]`;
  const usage = withArguments(command.usage, `[options]${operands}`);
  const more = command.more === undefined ? "" : `\n${command.more.trimEnd()}\n`;
  return `${command.summary}\n\nUsage: ${usage}\n\n${lines.join("\n")}\n${more}`;
}
