/**
 * @module
 * Decides which variables `dev` gives the Worker, and through which file. A file is the one way that reaches the Worker under
 * Wrangler, the Vite plugin and `getPlatformProxy` alike. No value of the user's is replaced or hidden.
 */
import { existsSync, readFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { parseEnv } from "node:util";
import { CONTINUED_LISTS, partNames } from "../../shared/config/split-variables.ts";
import { userVariables } from "../supervisor/worker/dev-vars.ts";
import { environmentOf } from "./app-command.ts";
import type { Store } from "./app-needs.ts";
import { type Project, setsVariable } from "./project.ts";

export type Variables = Readonly<Record<string, string>>;

export interface VariablesFile {
  /** The file that gets our lines while `dev` runs. */
  readonly path: string;
  /** What the user has set in the files that Wrangler reads. */
  readonly own: Variables;
}

/** Follows Wrangler's rules. In particular, creating a `.dev.vars` would make it ignore the project's `.env` files. */
export function variablesFile(projectDir: string, args: readonly string[]): VariablesFile {
  const inProject = (names: readonly string[]) => names.map((name) => resolve(projectDir, name));
  const using = (path: string, read: readonly string[] = [path]) => ({
    path,
    own: Object.assign({}, ...read.map(userVariables)),
  });
  const named = inProject(envFilesIn(args));
  if (named[0] !== undefined) return using(named[0], named);
  const environment = environmentOf(args);
  const suffixes = environment ? [`.${environment}`, ""] : [""];
  const devVars = inProject(suffixes.map((end) => `.dev.vars${end}`)).find((path) =>
    existsSync(path),
  );
  if (devVars !== undefined) return using(devVars);
  const dotEnv = inProject(
    suffixes.toReversed().flatMap((end) => [`.env${end}`, `.env${end}.local`]),
  );
  return dotEnv.some((path) => existsSync(path))
    ? using(join(projectDir, ".env.local"), dotEnv)
    : using(join(projectDir, ".dev.vars"));
}

/** `--env-file` can be repeated, and takes every argument up to the next option. */
function envFilesIn(args: readonly string[]): string[] {
  const words = args.flatMap((arg) => arg.split(/(?<=^--env-file)=/));
  return words.filter(
    (word, at) =>
      !word.startsWith("-") &&
      words.slice(0, at).findLast((earlier) => earlier.startsWith("-")) === "--env-file",
  );
}

/** For a command that reads no `.dev.vars` itself. Frameworks load `.env` files on their own, and expand their values. */
export function devVarsIn(path: string): NodeJS.Dict<string> {
  return basename(path).startsWith(".dev.vars") ? parseEnv(readFileSync(path, "utf8")) : {};
}

const STORE_VARIABLES: Readonly<Record<Store, readonly string[]>> = {
  redis: ["UPSTASH_REDIS_REST_URL", "UPSTASH_REDIS_REST_TOKEN"],
  "redis-nodes": ["REDIS_NODES", "REDIS_SHARDS"],
  postgres: ["DATABASE_URL"],
};

/** Whether the user's variables point this store somewhere else. Values that were copied from `start` contain a local secret. */
export function isExternal(store: Store, own: Variables, localSecrets: readonly string[]): boolean {
  const names = STORE_VARIABLES[store === "redis-nodes" ? "redis" : store];
  const values = names.flatMap((name) => own[name] ?? []);
  return (
    values.length > 0 && !values.some((value) => localSecrets.some((one) => value.includes(one)))
  );
}

interface App {
  readonly project: Project;
  readonly own: Variables;
  /** Those that run locally. */
  readonly stores: readonly Store[];
}

/**
 * Picks from the variables of a stack. A list that the user has set, such as `API_KEYS`, is continued in `API_KEYS_2`. The local
 * stores take precedence over the `vars` of the Wrangler configuration, which name the databases of a deployment.
 */
export function appVariables(ofStack: Variables, { project, own, stores }: App): Variables {
  const isSet = (name: string) => name in own || setsVariable(project, name);
  const entries = Object.entries(ofStack).flatMap(([name, value]): [string, string][] => {
    const store = Object.entries(STORE_VARIABLES).find(([, names]) => names.includes(name))?.[0];
    if (store !== undefined) return stores.some((one) => one === store) ? [[name, value]] : [];
    // It is only there to keep earlier data reachable, which was stored regardless of the configuration.
    if (name === "INSTANCE") return name in own ? [] : [[name, value]];
    if (!isSet(name)) return [[name, value]];
    const next = CONTINUED_LISTS.includes(name)
      ? partNames(name).find((part) => !isSet(part))
      : undefined;
    if (next === undefined) return [];
    const rest = name === "API_KEYS" ? keysNotIn(own, value) : value;
    return rest === null ? [] : [[next, rest]];
  });
  return Object.fromEntries(entries);
}

/** Keys and their ids must be unique across all parts of the list. */
function keysNotIn(own: Variables, apiKeys: string): string | null {
  const listed = partNames("API_KEYS")
    .map((name) => own[name] ?? "")
    .join();
  const keys = (JSON.parse(apiKeys) as readonly Readonly<Record<"id" | "sha256", string>>[])
    .filter(({ sha256 }) => !listed.includes(sha256))
    .map((key) => ({ ...key, id: `edge-kv-${key.id}` }));
  return keys.length === 0 ? null : JSON.stringify(keys);
}

/** With `secrets.required` in its configuration, Wrangler drops every variable that the configuration does not name. */
export function undeclaredSecrets({ section }: Project, variables: Variables): string[] {
  if (!/\[(?:[\w.-]+\.)?secrets\]|\bsecrets"?\s*[=:]\s*\{|\bsecrets\.required\b/.test(section))
    return [];
  return Object.keys(variables).filter(
    (name) => !new RegExp(String.raw`\b${name}\b`).test(section),
  );
}
