/**
 * @module
 * Parses the lab's command line. Invalid arguments are reported before anything starts.
 */
import { relative } from "node:path";
import { UsageError } from "../../local/command-support/command-error.ts";
import {
  type CommandSpec,
  closestMatch,
  type OptionSpec,
  readCommandLine,
} from "../../local/command-support/command-line.ts";
import {
  commandText,
  DATA_DIR,
  RESULTS_DIR,
} from "../../local/command-support/install-location.ts";
import { withArguments } from "../../local/command-support/suggest-command.ts";
import { ACCESS_VARIABLES } from "../../local/command-support/target-fetch.ts";
import { TIER_IDS, type TierId, VUS_MAX } from "../protocol/tiers.ts";
import { SCENARIO_IDS, type ScenarioId } from "../run-file/scenarios.ts";
import { GENERATORS, type GeneratorName, type Run } from "../run-file/schema.ts";

const REPEATS_DEFAULT = 3;
const FEW_PATTERNS_MAX = 3;
/** With few patterns, more repeats give narrower intervals, and the run takes about as long as with all of them. */
const REPEATS_FOR_FEW_PATTERNS = 12;

/** Default number of repeats per pattern. It stays low for a deployment, where requests cost money. */
export const defaultRepeats = (patterns: number, isRemote: boolean): number =>
  patterns <= FEW_PATTERNS_MAX && !isRemote ? REPEATS_FOR_FEW_PATTERNS : REPEATS_DEFAULT;

/** Default maximum number of concurrent callers in the capacity load. */
const CALLERS_MAX_DEFAULT = 64;
const REPEATS_MAX = 20;
/** Environment variable for the deployment's key, which keeps the key out of process lists and CI logs. */
const KEY_VARIABLE = "KV_LAB_KEY";

type Limit = Run["limit"];

const LIMIT_EXAMPLE = "p99<50ms";
export const DEFAULT_LIMIT: Limit = { quantile: 0.99, ms: 50 };

/** Returns `null` if the text is not a valid limit. */
function parseLimit(text: string): Limit | null {
  const match = /^p(50|90|95|99)\s*<\s*(\d{1,6}(?:\.\d{1,3})?)\s*(ms|s)$/i.exec(text.trim());
  if (match === null) return null;
  const [, percent, time, unit] = match;
  const ms = Number(time) * (unit?.toLowerCase() === "s" ? 1_000 : 1);
  return ms > 0 ? { quantile: Number(percent) / 100, ms } : null;
}

export const GENERATOR_OPTION = {
  kind: "text",
  value: GENERATORS.join("|"),
  help: "load generator (default: k6 if it is installed, else built-in); k6 is built with Go if it is missing",
} as const satisfies OptionSpec;

export function parseGenerator(text: string | null): GeneratorName | null {
  const name = GENERATORS.find((one) => one === text) ?? null;
  if (name === text) return name;
  throw new OptionError(`--generator must be ${GENERATORS.join(" or ")}, not "${text}".`);
}

const USAGE = commandText("lab");
const COMMAND = {
  usage: USAGE,
  summary:
    "Load tests the patterns, checks every response, and writes a report with a selection guide.",
  options: {
    quick: {
      kind: "flag",
      help: "rank the patterns in a few minutes: one repeat of the response times, without peak throughput and sustained rates",
    },
    tier: {
      kind: "text",
      value: "light|medium|heavy|all",
      help: "number of requests for measuring response time: 1,000, 10,000 or 50,000",
      default: "light",
    },
    scenario: {
      kind: "text",
      value: `${SCENARIO_IDS.join("|")}|all`,
      help: "measure on a local stack of the lab's own while a database fails, with distant stores, or with many callers on one key. Add --tier to run the usual loads too",
    },
    pattern: {
      kind: "text",
      value: "a,b",
      isList: true,
      help: "patterns to measure (default: all whose databases the target has)",
    },
    target: {
      kind: "text",
      value: "URL",
      help: `deployment to measure (default: the local stack, started if needed). Behind Cloudflare Access, set ${ACCESS_VARIABLES}`,
    },
    key: {
      kind: "text",
      value: "K",
      help: `the deployment's API key (default: the environment variable ${KEY_VARIABLE})`,
    },
    yes: {
      kind: "flag",
      help: "confirm a run against a deployment, which costs money",
      short: "y",
    },
    seed: { kind: "number", value: "N", help: "the same seed sends the same requests", default: 1 },
    repeats: {
      kind: "number",
      value: "N",
      range: [1, REPEATS_MAX],
      help: `measurements per pattern; more give narrower intervals (default ${REPEATS_DEFAULT}, locally ${REPEATS_FOR_FEW_PATTERNS} for at most ${FEW_PATTERNS_MAX} patterns)`,
    },
    vus: {
      kind: "number",
      value: "N",
      help: "maximum concurrent callers when measuring throughput",
      default: CALLERS_MAX_DEFAULT,
    },
    slo: {
      kind: "text",
      value: `"${LIMIT_EXAMPLE}"`,
      help: `response time limit for peak throughput and the sustained rate (default ${LIMIT_EXAMPLE} plus the round trip to --target); if given, exit with 3 when a pattern misses it with one caller`,
    },
    generator: GENERATOR_OPTION,
    out: {
      kind: "text",
      value: "DIR",
      help: "folder for the results",
      default: relative(".", RESULTS_DIR),
    },
    compare: {
      kind: "text",
      value: "RUN",
      help: "earlier run (folder name or run.json) to compare with; its generator is used",
    },
    resume: {
      kind: "text",
      value: "RUN",
      help: "interrupted or disturbed run (folder name or run.json) to complete, with its original options",
    },
    "fail-on-worse": {
      kind: "flag",
      help: "exit with 4 if anything is worse than in the --compare run",
    },
    data: {
      kind: "text",
      value: "DIR",
      help: "data folder of the local stack",
      default: relative(".", DATA_DIR),
    },
    list: { kind: "flag", help: "list the patterns and their workloads, and exit" },
  },
  more: `Examples:
  ${withArguments(USAGE, "--quick")}
  ${withArguments(USAGE, "--quick --tier all")}
  ${withArguments(USAGE, "--tier all --scenario all")}
  ${withArguments(USAGE, "--scenario outage --pattern coordinator-ring,quorum-consistency")}
  ${withArguments(USAGE, "--tier heavy --pattern leaderboard --compare 20261122-101500-1f2e")}
  ${withArguments(USAGE, "--resume 20261122-101500-1f2e")}
  ${withArguments(USAGE, "--target https://kv.example.com --key KEY --yes")}
  ${withArguments(USAGE, '--slo "p95<20ms" --compare 20261122-101500-1f2e --fail-on-worse')}

Exit codes:
  0  the run is valid. With --quick and without --compare, a busy machine is allowed
  1  the run is invalid, a pattern failed, or the lab could not finish. With
     --fail-on-worse also: the earlier run's numbers cannot be trusted, or nothing could be compared
  2  invalid arguments, a target that is unreachable or rejects the key, --yes is missing,
     or the run cannot be resumed
  3  --slo was given, and a pattern misses it with one caller
  4  --fail-on-worse was given, and something is worse`,
} as const satisfies CommandSpec<Record<string, OptionSpec>>;

export interface LabOptions {
  /** Measures only response times, and never measures them again because the machine was busy. */
  readonly isQuick: boolean;
  /** Empty if only scenarios are measured. */
  readonly tiers: readonly TierId[];
  readonly scenarios: readonly ScenarioId[];
  /** `null` selects every pattern that has a journey. */
  readonly patterns: readonly string[] | null;
  readonly target: string | null;
  readonly key: string | null;
  readonly yes: boolean;
  readonly seed: number;
  /** `null` selects the default (`defaultRepeats`). */
  readonly repeats: number | null;
  /** Maximum number of concurrent callers in the capacity load. */
  readonly vus: number;
  readonly limit: Limit;
  /** Whether the user set the limit. A pattern that misses the default limit does not fail the run. */
  readonly isLimitGiven: boolean;
  /** `null` selects the generator of the `compare` run, or else the default. */
  readonly generator: GeneratorName | null;
  readonly out: string;
  readonly compare: string | null;
  readonly resume: string | null;
  /** Requires `compare`. */
  readonly failOnWorse: boolean;
  readonly data: string;
  readonly list: boolean;
}

/** An invalid argument. The message explains what is allowed. */
export class OptionError extends UsageError {
  override readonly name = "OptionError";
}

/** Options that may be combined with `--resume`, because a run does not store them. */
const ALLOWED_WITH_RESUME = ["resume", "key", "yes", "out", "data"];

/** Options that have no effect on a scenario. */
const LOAD_OPTIONS = ["repeats", "vus", "slo", "compare"];
/** Options that have no effect on a quick run. */
const THROUGHPUT_OPTIONS = ["vus", "slo"];

export function readLabOptions(argv?: readonly string[]): LabOptions {
  const { options, given } = readCommandLine(COMMAND, argv);
  const conflictingOption = [...given].find((name) => !ALLOWED_WITH_RESUME.includes(name));
  if (options.resume !== null && conflictingOption !== undefined) {
    throw new OptionError(
      `--${conflictingOption} cannot be used with --resume, which keeps the run's original options.`,
    );
  }
  const {
    quick,
    tier,
    scenario,
    pattern,
    vus,
    slo,
    "fail-on-worse": failOnWorse,
    ...rest
  } = options;
  if (vus < 1 || vus > VUS_MAX)
    throw new OptionError(`--vus must be between 1 and ${VUS_MAX}, not ${vus}.`);
  const limit = slo === null ? DEFAULT_LIMIT : parseLimit(slo);
  if (limit === null) {
    throw new OptionError(
      `--slo must be p50, p90, p95 or p99, then < and a time in ms or s, not "${slo}". Example: --slo "${LIMIT_EXAMPLE}"`,
    );
  }
  if (failOnWorse && rest.compare === null) {
    throw new OptionError("--fail-on-worse needs --compare: the earlier run to compare with.");
  }
  if (scenario !== null && rest.target !== null) {
    throw new OptionError(
      "--scenario cannot be used with --target: scenarios kill and delay databases, so they only run on a local stack that the lab starts itself.",
    );
  }
  const throughputOption = [...given].find((name) => THROUGHPUT_OPTIONS.includes(name));
  if (quick && throughputOption !== undefined) {
    throw new OptionError(
      `--${throughputOption} applies to peak throughput and sustained rates, which --quick leaves out. Omit one of the two options.`,
    );
  }
  const hasLoads = quick || scenario === null || given.has("tier");
  const loadOption = [...given].find((name) => LOAD_OPTIONS.includes(name));
  if (!hasLoads && loadOption !== undefined) {
    throw new OptionError(`--${loadOption} does not apply to scenarios. Omit it, or add --tier.`);
  }
  return {
    ...rest,
    isQuick: quick,
    repeats: rest.repeats ?? (quick ? 1 : null),
    vus,
    limit,
    failOnWorse,
    generator: parseGenerator(rest.generator),
    key: rest.key ?? readKeyFromEnv(rest.target),
    isLimitGiven: slo !== null,
    tiers: hasLoads ? parseTiers(tier) : [],
    scenarios: scenario === null ? [] : parseList(scenario, SCENARIO_IDS, "scenario"),
    patterns: pattern === null ? null : pattern.split(",").filter((name) => name !== ""),
  };
}

/**
 * Reads the API key from the environment. Returns `null` if there is no target, because the local stack has its own
 * key.
 */
export function readKeyFromEnv(target: string | null): string | null {
  const key = process.env[KEY_VARIABLE];
  return target === null || key === undefined || key === "" ? null : key;
}

export const parseTiers = (text: string): TierId[] => parseList(text, TIER_IDS, "tier");

/** Parses `all` or a comma-separated list of `ids`. */
function parseList<Id extends string>(text: string, ids: readonly Id[], noun: string): Id[] {
  if (text === "all") return [...ids];
  return [...new Set(text.split(","))].map((name) => {
    const id = ids.find((one) => one === name);
    if (id !== undefined) return id;
    const plural = `${noun.charAt(0).toUpperCase()}${noun.slice(1)}s`;
    throw new OptionError(`There is no ${noun} "${name}". ${plural}: ${ids.join(", ")}, all.`);
  });
}

/** Returns the requested journeys in the order of `available`. Throws `OptionError` for an unknown name. */
export function choosePatterns<Journey extends { readonly meta: { readonly pattern: string } }>(
  available: readonly Journey[],
  requested: readonly string[] | null,
): Journey[] {
  if (requested === null) return [...available];
  const names = available.map((journey) => journey.meta.pattern);
  if (requested.length === 0) throw new OptionError(`Name a pattern: ${names.join(", ")}.`);
  for (const name of requested) {
    if (names.includes(name)) continue;
    const suggestion = closestMatch(name, names);
    const hint = suggestion === null ? "" : ` Did you mean ${suggestion}?`;
    throw new OptionError(`There is no pattern "${name}".${hint} Patterns: ${names.join(", ")}.`);
  }
  return available.filter((journey) => requested.includes(journey.meta.pattern));
}
