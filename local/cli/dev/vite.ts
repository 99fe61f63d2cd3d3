/** @module What `dev` must know about Vite: which files it serves, and where its preview reads variables. */
import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { getDependency } from "../../command-support/manifest.ts";
import { asList, asText, parseConfig, valueAt } from "../project/config-file.ts";
import { CONFIG_REDIRECT, isNodeDevServer } from "../project/framework.ts";
import { findViteConfig, type Invocation, viteConfig } from "../project/invocation.ts";
import { packageDir } from "../project/locate.ts";
import type { Project } from "../project/project.ts";
import { getOption } from "../project/shell-commands.ts";

export interface WorkerInvocation extends Invocation {
  /** Set if the Worker runs in another Worker's dev server, as Vite's auxiliary Workers do. */
  readonly server?: Invocation;
}

/** Returns the folder of Vite's configuration, which need not have a `package.json`. */
export function viteRoot({ dir }: Project): string {
  return viteConfig(dir) === "" ? packageDir(dir) : dir;
}

/** Setting `server.fs.deny` replaces these defaults. */
const DENIED_BY_DEFAULT = [
  ".env",
  ".env.*",
  "*.{crt,pem,key,p12,pfx,cer,der}",
  ".npmrc",
  ".yarnrc.yml",
  "**/.git/**",
];

/** The options with which other machines reach a server. Vite rejects a tunnel's host name unless it is allowed. */
const EXPOSING_OPTION = /^(?:--(?:host|public|tunnel|allowed-hosts)\b|-h$)/;
const EXPOSING_SETTING = /\b(?:host|allowedHosts|tunnel)\s*[:,}]/;
const EXPOSING_VARIABLES = ["__VITE_ADDITIONAL_SERVER_ALLOWED_HOSTS", "NUXT_HOST"];

interface ServedSecrets {
  readonly problem: string;
  readonly fix: string;
  /** The code of the value for `server.fs.deny`. */
  readonly denyList: string;
  readonly configPath: string | undefined;
  /** Whether the server is meant to be reached from other machines. */
  readonly isExposed: boolean;
}

/** Returns null unless the command runs a Vite dev server that may serve the local secrets. */
export function findServedSecrets(invocation: Invocation, dataDir: string): ServedSecrets | null {
  const { project, host, args, env } = invocation;
  const root = viteRoot(project);
  const configName = getOption(args, "--config", "-c");
  const config = viteConfig(root, configName);
  const hasPlugin = host === "vite" || (host === "cf" && config !== "");
  const isVite = hasPlugin || (isNodeDevServer(invocation) && !args.includes("next"));
  // SvelteKit serves only its source folders.
  const isRestricted =
    getDependency(project.manifest, "@sveltejs/kit") !== undefined && !/\bfs:/.test(config);
  if (!isVite || isRestricted || args.includes("preview")) return null;
  // Cloudflare's plugin denies Wrangler's files, and keeps the defaults.
  const globs = [
    `**/${basename(dataDir)}/**`,
    ...(hasPlugin ? [] : [".dev.vars*", "**/.wrangler/**"]),
  ];
  // Without strict mode, Vite ignores the list.
  const isStrict = !/\bfs:[^}]*\bstrict:\s*false/.test(config);
  const denied = /\bdeny:\s*\[[^\]]*/.exec(config)?.[0];
  const served = [...globs, ...(hasPlugin || denied === undefined ? [] : [".env"])]
    .map((glob) => glob.replace(/[*/]/g, ""))
    .filter((name) => !(isStrict && denied?.includes(name)));
  if (served.length === 0) return null;
  const list = [...globs, ...(hasPlugin ? [] : DENIED_BY_DEFAULT)].map((glob) => `"${glob}"`);
  const denyList = `[${list.join(", ")}]`;
  const where = root === process.cwd() ? "" : ` in ${relative(".", root)}`;
  return {
    problem: `Vite can serve the local secrets and data in ${served.join(", ")}.`,
    fix: `Add this to Vite's options${where}:\n  server: { fs: { ${isStrict ? "" : "strict: true, "}deny: ${denyList} } }`,
    denyList,
    configPath: findViteConfig(root, configName),
    isExposed:
      args.some((word) => EXPOSING_OPTION.test(word)) ||
      EXPOSING_SETTING.test(config) ||
      EXPOSING_VARIABLES.some((name) => env[name]),
  };
}

/**
 * With Cloudflare's plugin, `vite preview` reads only the `.dev.vars` in each Worker's build output. Returns null for
 * other commands, and without a build.
 */
export function previewVariablesPath(worker: WorkerInvocation): string | null {
  const { server = worker, project } = worker;
  if (!server.servesEarlierBuild) return null;
  const path = join(viteRoot(server.project), CONFIG_REDIRECT);
  if (!existsSync(path)) return null;
  const redirect = readJson(path);
  const outputs = (server === worker ? [redirect] : asList(valueAt(redirect, "auxiliaryWorkers")))
    .flatMap((entry) => asText(valueAt(entry, "configPath")) ?? [])
    .map((config) => resolve(dirname(path), config))
    .filter((config) => existsSync(config));
  const built = outputs.find((config) => server === worker || isBuildOf(project, readJson(config)));
  return built === undefined ? null : join(dirname(built), ".dev.vars");
}

/** In a build for an environment, `name` has a suffix. */
function isBuildOf({ config }: Project, output: unknown): boolean {
  return (valueAt(output, "topLevelName") ?? valueAt(output, "name")) === valueAt(config, "name");
}

const readJson = (path: string) => parseConfig({ path, text: readFileSync(path, "utf8") });
