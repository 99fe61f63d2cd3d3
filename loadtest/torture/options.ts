/** @module The command line of `npm run torture`. Wrong arguments are reported before anything starts. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import {
  type CommandSpec,
  closestMatch,
  type OptionSpec,
  readCommandLine,
} from "../../local/command-support/command-line.ts";
import { commandText } from "../../local/command-support/install-location.ts";
import { ISOLATES_MAX } from "../../local/stack/supervisor/ports.ts";
import { allRedis, topology } from "../../local/stack/supervisor/topology.ts";
import { PATTERNS } from "../../shared/patterns.ts";
import { OptionError } from "../plan/options.ts";
import { canRollBack } from "./faults/rollback.ts";
import { FAULT_KINDS, FAULTS, type FaultKind } from "./faults/schedule.ts";
import { getProfile, KNOWN_PATTERNS } from "./testable-patterns.ts";

const COMMAND = {
  usage: commandText("torture"),
  summary:
    "Tests whether a pattern's guarantees hold while its Redis nodes fail. Clients call the pattern while nodes are killed, paused, disconnected, hung, moved, rolled back and wiped, and every response is checked.",
  options: {
    pattern: { kind: "text", value: "ID", help: `required: ${KNOWN_PATTERNS.join(", ")}` },
    minutes: { kind: "number", value: "N", help: "duration of the run", default: 5 },
    seconds: { kind: "number", value: "N", help: "duration in seconds, instead of --minutes" },
    seed: { kind: "number", value: "N", help: "the same seed gives the same faults", default: 1 },
    clients: { kind: "number", value: "N", help: "number of concurrent clients", default: 12 },
    faults: {
      kind: "text",
      value: "a,b",
      isList: true,
      help: "only these faults (default: all that the pattern's guarantees cover)",
    },
    nodes: {
      kind: "text",
      value: "a,b",
      isList: true,
      help: "only these nodes, such as node-1,node-2 (default: all of the pattern's nodes)",
    },
    "at-once": {
      kind: "number",
      value: "N",
      help: "nodes that fail at the same time; with more than 1, writes may have to wait",
      default: 1,
    },
    lasts: { kind: "number", value: "MS", help: "maximum duration of a fault", default: 6_000 },
    quiet: {
      kind: "number",
      value: "MS",
      help: "time between recovery and the next fault",
      default: 3_000,
    },
    isolates: {
      kind: "number",
      value: "N",
      range: [1, ISOLATES_MAX],
      help: `number of Worker isolates, at most ${ISOLATES_MAX}`,
      default: 2,
    },
    "clock-skew": {
      kind: "number",
      value: "MS",
      help: "the second isolate's clock is ahead by this much, and the third's behind",
      default: 0,
    },
    relentless: {
      kind: "flag",
      help: "wait for recovery only before a fault that deletes data",
    },
    json: { kind: "text", value: "FILE", help: "also write the result to this file" },
    data: {
      kind: "text",
      value: "DIR",
      help: "use the running stack with this data folder, WHICH MAY LOSE ITS DATA (default: a new stack)",
    },
  },
  more: `Faults:
${FAULT_KINDS.map((kind) => `  ${kind.padEnd(13)} ${FAULTS[kind].meaning}`).join("\n")}

Exit codes: 0 the guarantees held, 1 one was violated or could not be verified, 2 invalid arguments.`,
} as const satisfies CommandSpec<Record<string, OptionSpec>>;

export interface TortureOptions {
  readonly pattern: string;
  readonly durationMs: number;
  readonly seed: number;
  readonly clients: number;
  readonly kinds: readonly FaultKind[];
  readonly targets: readonly string[];
  readonly atOnce: number;
  readonly lastsMs: number;
  readonly quietMs: number;
  readonly isRelentless: boolean;
  readonly isolates: number;
  readonly clockSkewMs: number;
  readonly json: string | null;
  readonly data: string | null;
}

const CLIENTS_MAX = 64;

export function readTortureOptions(argv?: readonly string[]): TortureOptions {
  const { options } = readCommandLine(COMMAND, argv);
  const { pattern, minutes, seconds, seed, clients, json, data } = options;
  if (pattern === null)
    throw new OptionError(`--pattern is missing. Choose one: ${KNOWN_PATTERNS.join(", ")}.`);
  if (!mayBeCustomPattern(pattern, data))
    requireChoice("Torture has no test for the pattern", pattern, KNOWN_PATTERNS);
  const profile = getProfile(pattern);
  if (clients < 1 || clients > CLIENTS_MAX) {
    throw new OptionError(`--clients must be between 1 and ${CLIENTS_MAX}, not ${clients}.`);
  }
  if (splitList(options.faults ?? "").includes("rollback") && !canRollBack(pattern)) {
    throw new OptionError(
      `The fault "rollback" only applies to ${KNOWN_PATTERNS.filter(canRollBack).join(" and ")}.`,
    );
  }
  return {
    pattern,
    seed,
    clients,
    json,
    data,
    durationMs: (seconds ?? minutes * 60) * 1_000,
    kinds:
      options.faults === null
        ? profile.kinds
        : splitList(options.faults).map((name) =>
            requireChoice("There is no fault", name, FAULT_KINDS),
          ),
    targets:
      options.nodes === null
        ? profile.targets
        : splitList(options.nodes).map((name) => requireChoice("There is no node", name, NODES)),
    atOnce: options["at-once"],
    lastsMs: options.lasts,
    quietMs: options.quiet,
    isRelentless: options.relentless,
    isolates: options.isolates,
    clockSkewMs: options["clock-skew"],
  };
}

const splitList = (list: string) => list.split(",").filter((name) => name !== "");

const NODES = allRedis(topology(0, false)).map(({ id }) => id);
const FUNCTIONS_DIR = join(import.meta.dirname, "..", "..", "functions");

/**
 * Whether the name may be a custom pattern, added to this checkout or served by the running stack. Such a pattern is
 * tested with the default settings.
 */
function mayBeCustomPattern(pattern: string, data: string | null): boolean {
  if (PATTERNS.some(({ id }) => id === pattern)) return false;
  return data !== null || existsSync(join(FUNCTIONS_DIR, pattern));
}

/**
 * Returns `name` if it is one of `names`. Otherwise throws an `OptionError` whose message starts with `errorPrefix`.
 */
function requireChoice<Name extends string>(
  errorPrefix: string,
  name: string,
  names: readonly Name[],
): Name {
  const match = names.find((one) => one === name);
  if (match !== undefined) return match;
  const suggestion = closestMatch(name, names);
  const hint = suggestion === null ? "" : ` Did you mean ${suggestion}?`;
  throw new OptionError(`${errorPrefix} "${name}".${hint} Choose from: ${names.join(", ")}.`);
}
