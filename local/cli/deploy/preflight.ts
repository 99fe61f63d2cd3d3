/**
 * @module
 * Checks a deployment before anything is uploaded, and reports each problem with the command that fixes it.
 *
 * Cloudflare does not reveal the values of secrets. A secret that is set there counts as present, and its value is
 * checked only if it is also known locally.
 */
import * as z from "zod";
import {
  jsonListSetting,
  type SettingError,
  valueOrNull,
} from "../../../shared/config/read-binding.ts";
import { readStores } from "../../../shared/config/redis-stores.ts";
import { partNames } from "../../../shared/config/split-variables.ts";
import { PATTERNS, type PatternId } from "../../../shared/patterns.ts";
import { commandText } from "../../command-support/install-location.ts";
import { hostsIn, isLocalHost } from "../project/local-hosts.ts";
import { type KnownValues, toPlainValues } from "./binding-values.ts";
import { findLocalSecrets } from "./local-secrets.ts";

export interface Deployment {
  /** The `[env.<name>]` to deploy, or `null` for the top level. */
  readonly env: string | null;
  /** The Worker's name, if it differs from the one in `wrangler.toml`. */
  readonly name?: string | null;
  /** Names of the secrets that are set at Cloudflare. `null` if unknown, in which case none is reported as missing. */
  readonly secrets: readonly string[] | null;
  /** Whether this deploys to a temporary account, which has only the secrets of the secrets file. */
  readonly isTemporary?: boolean;
  /** The values that this deploy uploads, and any others that are known locally. */
  readonly known: KnownValues;
  /** Names of the bindings at the top level, and in this environment, which does not inherit them. */
  readonly bindings: { readonly topLevel: readonly string[]; readonly own: readonly string[] };
}

export interface Problem {
  readonly what: string;
  /** The command or the edit that fixes it. */
  readonly fix: string;
}

const VOTERS_MIN = 3;

/** @param findConfigErrors the Worker's own validation of its bindings, so that the messages match what callers would see */
export function deploymentProblems(
  deployment: Deployment,
  findConfigErrors: (values: Readonly<Record<string, string>>) => readonly SettingError[],
): readonly Problem[] {
  return [
    ...missingSecrets(deployment),
    ...missingBindings(deployment),
    ...limitStoreProblems(deployment),
    ...malformedValues(deployment, findConfigErrors),
    ...localAddressProblems(deployment),
    ...localSecretProblems(deployment),
    ...voterProblems(deployment),
  ];
}

/** Lists limitations of the deployment. They do not block it. */
export function deploymentNotes(deployment: Deployment): readonly string[] {
  return [
    ...omittedStoreNotes(deployment),
    ...singleDatabaseNotes(deployment),
    ...sharedNodeNotes(deployment),
    ...operatorNotes(deployment),
  ];
}

/** Lists the secrets that could not be checked because Cloudflare was not queried. */
export function uncheckedSecrets({ secrets, known }: Deployment): readonly string[] {
  if (secrets !== null) return [];
  return MAIN_SECRETS.filter((name) => partNames(name).every((part) => known[part] === undefined));
}

/**
 * Lists the patterns that work with this deployment's stores. Returns `null` if all of them do, or if the secrets are
 * unknown.
 */
export function usablePatterns(deployment: Deployment): readonly PatternId[] | null {
  if (deployment.secrets === null) return null;
  if (!hasRedis(deployment)) return ["distributed-lock", "rate-limiting", "bloom-sstable"];
  if (isSet(deployment, "DATABASE_URL")) return null;
  return PATTERNS.map(({ id }) => id).filter((id) => id !== "cache-aside");
}

const Keys = z.array(z.object({ scopes: z.array(z.string()) }));

function operatorNotes({ known }: Deployment): readonly string[] {
  const keys = valueOrNull(jsonListSetting(toPlainValues(known), "API_KEYS", Keys)) ?? [];
  const granted = keys.flatMap(({ scopes }) => scopes);
  if (!granted.includes("admin") || granted.includes("operator")) return [];
  return [
    "API_KEYS has a key with the admin scope, but none with operator: nodes and shards cannot be changed, export --all fails, and /metrics needs a key with operator:read.",
  ];
}

function omittedStoreNotes(deployment: Deployment): readonly string[] {
  if (deployment.secrets === null) return [];
  const withoutRedis =
    "UPSTASH_REDIS_REST_URL and UPSTASH_REDIS_REST_TOKEN are not set: only distributed-lock, rate-limiting and bloom-sstable work without Redis. The other patterns return 503 not_configured.";
  const withoutPostgres =
    "DATABASE_URL is not set: without Postgres, the items of cache-aside return 503 not_configured.";
  return [
    ...(hasRedis(deployment) ? [] : [withoutRedis]),
    ...(isSet(deployment, "DATABASE_URL") ? [] : [withoutPostgres]),
  ];
}

function singleDatabaseNotes(deployment: Deployment): readonly string[] {
  if (deployment.secrets === null || !hasRedis(deployment)) return [];
  const unset = ["REDIS_NODES", "REDIS_SHARDS"].filter((name) => !isSet(deployment, name));
  if (unset.length === 0) return [];
  return [
    `${unset.join(" and ")} not set: all patterns share one Redis database, and their data is lost if it is lost (Kv-Durability: single-database).`,
  ];
}

function hasRedis(deployment: Deployment): boolean {
  return [...MAIN_REDIS, "REDIS_NODES", "REDIS_SHARDS"].some((name) => isSet(deployment, name));
}

/** Whether the binding will be set at Cloudflare after this deploy. A list is set if any of its parts is. */
function isSet({ secrets, known }: Deployment, name: string): boolean {
  return partNames(name).some((part) => {
    const { value = "", source = "shell" } = known[part] ?? {};
    return source === "shell" ? secrets?.includes(part) === true : value.trim() !== "";
  });
}

/** Builds the `npx wrangler secret …` command for this deployment's Worker. `put` prompts for the value. */
export function secretCommand(
  { env, name: worker = null }: Pick<Deployment, "env" | "name">,
  action: "put" | "delete",
  name: string,
): string {
  const target = `${env === null ? "" : ` --env ${env}`}${worker === null ? "" : ` --name ${worker}`}`;
  return `npx wrangler secret ${action} ${name}${target}`;
}

/**
 * Explains where to correct a known value. Never suggests generating a new one, which would replace all existing keys
 * or secrets.
 */
function correctionHint(deployment: Deployment, name: string): string {
  const source = deployment.known[name]?.source ?? "shell";
  if (source === "secrets file") return "correct it in the secrets file";
  if (source === "wrangler.toml") return "correct it in wrangler.toml";
  return `this ${name} comes from your shell. If it is meant for the Worker, correct it and upload the whole value: ${secretCommand(deployment, "put", name)}. Otherwise: unset ${name}`;
}

/** Explains how to set a missing secret, including the command that generates its value if there is one. */
function missingSecretFix(deployment: Deployment, name: string): string {
  const canGenerate = name === "API_KEYS" || name === "SESSION_SECRETS";
  const make = `${commandText("make-secret")} ${name}`;
  if (deployment.isTemporary)
    return `add it to the secrets file${canGenerate ? `. To generate a value: ${make}` : ""}`;
  const put = secretCommand(deployment, "put", name);
  return canGenerate ? `${make} | ${put}` : put;
}

const MAIN_REDIS = ["UPSTASH_REDIS_REST_URL", "UPSTASH_REDIS_REST_TOKEN"];

/** What a deployment needs for all ten patterns. */
export const MAIN_SECRETS: readonly string[] = [
  ...MAIN_REDIS,
  "DATABASE_URL",
  "API_KEYS",
  "SESSION_SECRETS",
];

/**
 * A deployment may omit Postgres, and may omit Redis entirely. `SESSION_SECRETS` is required only with Redis, because
 * sessions and tickets need Redis.
 */
function isRequired(deployment: Deployment, name: string): boolean {
  return name === "API_KEYS" || (name !== "DATABASE_URL" && hasRedis(deployment));
}

function missingSecrets(deployment: Deployment): readonly Problem[] {
  const { secrets, known } = deployment;
  return MAIN_SECRETS.filter((name) => !isSet(deployment, name)).flatMap((name) => {
    const isEmpty = known[name]?.value.trim() === "";
    const empty = { what: `${name} is empty`, fix: correctionHint(deployment, name) };
    if (isRequired(deployment, name)) {
      if (isEmpty) return [empty];
      const unset = { what: `${name} is not set`, fix: missingSecretFix(deployment, name) };
      return secrets === null ? [] : [unset];
    }
    if (!isEmpty || !secrets?.includes(name)) return [];
    // An empty value left over from a template must not disconnect a store that is in use.
    const remove = secretCommand(deployment, "delete", name);
    return [{ ...empty, fix: `${empty.fix}. To deploy without it, first run: ${remove}` }];
  });
}

function missingBindings({ env, bindings }: Deployment): readonly Problem[] {
  if (env === null) return [];
  return bindings.topLevel
    .filter((name) => !bindings.own.includes(name))
    .map((name) => ({
      what: `[env.${env}] in wrangler.toml has no binding ${name}`,
      fix: `add the binding to [env.${env}], too: an environment does not inherit top-level bindings`,
    }));
}

/** The service always has `LimitCounter`, so with Redis it must choose. */
function limitStoreProblems(deployment: Deployment): readonly Problem[] {
  if (deployment.secrets === null) return [];
  const place = `under [${deployment.env === null ? "" : `env.${deployment.env}.`}vars] in wrangler.toml`;
  if (hasRedis(deployment)) {
    if (isSet(deployment, "RATE_LIMIT_STORE")) return [];
    const fix = `${place}, set it to "redis" if rate limits were counted in Redis so far, or else to "durable-objects"`;
    return [{ what: "RATE_LIMIT_STORE is not set", fix }];
  }
  if (deployment.known["RATE_LIMIT_STORE"]?.value !== "redis") return [];
  const fix = `set the Redis secrets or, ${place}, set RATE_LIMIT_STORE = "durable-objects"`;
  return [{ what: "RATE_LIMIT_STORE is redis, but Redis is not configured", fix }];
}

function malformedValues(
  deployment: Deployment,
  findConfigErrors: (values: Readonly<Record<string, string>>) => readonly SettingError[],
): readonly Problem[] {
  const { known } = deployment;
  return findConfigErrors(toPlainValues(known)).flatMap((fault) => {
    // An error that concerns a whole list is reported under the name of the list's first part.
    const name = partNames(fault.name).find((one) => (known[one]?.value ?? "") !== "");
    if (name === undefined) return [];
    return [{ what: fault.sentence, fix: correctionHint(deployment, name) }];
  });
}

function localAddressProblems(deployment: Deployment): readonly Problem[] {
  const addresses = ["UPSTASH_REDIS_REST_URL", "DATABASE_URL", "REDIS_NODES", "REDIS_SHARDS"];
  return addresses.flatMap(partNames).flatMap((name) => {
    const host = hostsIn(deployment.known[name]?.value ?? "").find(isLocalHost);
    if (host === undefined) return [];
    return [
      {
        what: `${name} points to this machine or its network (${host}), which Cloudflare cannot reach`,
        fix: correctionHint(deployment, name),
      },
    ];
  });
}

/** The shell's values do not count, because they are not uploaded. */
function localSecretProblems(deployment: Deployment): readonly Problem[] {
  return findLocalSecrets(toPlainValues(deployment.known))
    .filter((name) => deployment.known[name]?.source !== "shell")
    .map((name) => ({
      what: `${name} has the value that was generated for local development`,
      fix: correctionHint(deployment, name),
    }));
}

function voterProblems(deployment: Deployment): readonly Problem[] {
  // Null if REDIS_NODES is unset or malformed. The Worker's own validation reports the latter.
  const { redisNodes: nodes } = readStores(toPlainValues(deployment.known));
  if (nodes === null) return [];
  const { length } = nodes.filter(({ role }) => role === "voter");
  if (length >= VOTERS_MIN) return [];
  const what = `REDIS_NODES must have at least ${VOTERS_MIN} nodes with the role "voter", not ${length}`;
  return [{ what, fix: correctionHint(deployment, "REDIS_NODES") }];
}

/** Only a note, because nodes share the main Redis while their keys move out of it. */
function sharedNodeNotes({ known }: Deployment): readonly string[] {
  const nodes = readStores(toPlainValues(known)).redisNodes ?? [];
  const hosts = nodes.map(({ url }) => (URL.canParse(url) ? new URL(url).host : url));
  const duplicateHost = hosts.find((host, index) => hosts.indexOf(host) !== index);
  if (duplicateHost === undefined) return [];
  return [
    `REDIS_NODES lists the same database twice (${duplicateHost}), so those nodes fail together.`,
  ];
}

// Decides in which database a deploy creates the tables: the one in the secrets file or, with `--apply-schema`, the one
// in the environment. The latter requires the flag because it may belong to another project.

export type SchemaTarget =
  | { readonly kind: "database"; readonly url: string }
  /** The environment names a database, but `--apply-schema` was not given. */
  | { readonly kind: "unasked"; readonly url: string }
  /** `--apply-schema` was given, but no database is known. */
  | { readonly kind: "unknown" }
  | { readonly kind: "none" };

/**
 * `fromFile` is the DATABASE_URL in the secrets file. `known` is the DATABASE_URL from any source, including the shell.
 */
export function schemaTarget({
  fromFile,
  known,
  isAsked,
}: {
  readonly fromFile: string | undefined;
  readonly known: string | undefined;
  readonly isAsked: boolean;
}): SchemaTarget {
  // An empty value means that the deployment has no Postgres.
  if (known?.trim() === "") return { kind: isAsked ? "unknown" : "none" };
  if (fromFile !== undefined) return { kind: "database", url: fromFile };
  if (known === undefined) return { kind: isAsked ? "unknown" : "none" };
  return { kind: isAsked ? "database" : "unasked", url: known };
}

/** Host and name of the database, without user and password: safe to print. */
export function databaseName(url: string): string {
  const { host, pathname } = new URL(url);
  return `${host}${pathname}`;
}
