/** @module What `dev` must know about Vite: which files it serves, and where its preview reads variables. */
import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { getDependency } from "../../command-support/manifest.ts";
import { asText, parseConfig, valueAt } from "../project/config-file.ts";
import { CONFIG_REDIRECT, isNodeDevServer } from "../project/framework.ts";
import { getOption, type Invocation, viteConfig } from "../project/invocation.ts";
import { packageDir } from "../project/locate.ts";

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
  const root = packageDir(project.dir);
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
  return `Warning: Vite can serve the local secrets and data in ${served.join(", ")}. Before you use --host or a tunnel, add this to Vite's options:
  server: { fs: { deny: [${list.join(", ")}] } }`;
}

/** With Cloudflare's plugin, `vite preview` reads only the `.dev.vars` in the build output. Returns null without a build. */
export function previewVariablesPath({ project }: Invocation): string | null {
  const path = join(packageDir(project.dir), CONFIG_REDIRECT);
  if (!existsSync(path)) return null;
  const config = asText(
    valueAt(parseConfig({ path, text: readFileSync(path, "utf8") }), "configPath"),
  );
  const built = config && resolve(dirname(path), config);
  return built && existsSync(built) ? join(dirname(built), ".dev.vars") : null;
}
