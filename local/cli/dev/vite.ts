/** @module What `dev` must know about Vite: which files it serves, and where its preview reads variables. */
import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { getDependency } from "../../command-support/manifest.ts";
import { asList, asText, parseConfig, valueAt } from "../project/config-file.ts";
import { CONFIG_REDIRECT, isNodeDevServer } from "../project/framework.ts";
import { type Invocation, viteConfig } from "../project/invocation.ts";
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

/** Returns a warning if the command runs a Vite dev server that may serve the local secrets, or else null. */
export function servedSecretsWarning(invocation: Invocation, dataDir: string): string | null {
  const { project, host, args } = invocation;
  const root = viteRoot(project);
  const config = viteConfig(root, getOption(args, "--config", "-c"));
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
  const denied = /\bdeny:\s*\[[^\]]*/.exec(config)?.[0] ?? "";
  const served = globs
    .map((glob) => glob.replace(/[*/]/g, ""))
    .filter((name) => !denied.includes(name));
  if (served.length === 0) return null;
  const list = [...globs, ...(hasPlugin ? [] : DENIED_BY_DEFAULT)].map((glob) => `"${glob}"`);
  const where = root === process.cwd() ? "" : ` in ${relative(".", root)}`;
  return `Warning: Vite can serve the local secrets and data in ${served.join(", ")}. Before you use --host or a tunnel, add this to Vite's options${where}:
  server: { fs: { deny: [${list.join(", ")}] } }`;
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
