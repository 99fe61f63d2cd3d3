/**
 * @module
 * Finds the user's Worker project and its data folder, without reading any file. This module has no third-party
 * imports.
 */
import { existsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { DATA_DIR_NAME, ROOT } from "../../command-support/install-location.ts";

/** The configuration file of the `cf` command. It is code, and is never run or edited. */
export const CF_CONFIG = "cloudflare.config.ts";

/** Wrangler's files come first, in Wrangler's order of precedence. */
const CONFIGS = ["wrangler.json", "wrangler.jsonc", "wrangler.toml", CF_CONFIG];

export function configIn(folder: string): string | null {
  return CONFIGS.map((name) => join(folder, name)).find((path) => existsSync(path)) ?? null;
}

/**
 * Searches upwards for a Worker configuration, as far as the nearest `package.json`. Returns null if there is none, or
 * if it belongs to this package's own service.
 */
export function findConfig(from: string = process.cwd()): string | null {
  const path = configIn(from);
  if (path !== null) return from === ROOT ? null : path;
  const isTop = dirname(from) === from || existsSync(join(from, "package.json"));
  return isTop ? null : findConfig(dirname(from));
}

/** The folder of the nearest `package.json`, or `from` if there is none. */
export function packageDir(from: string): string {
  for (let folder = from; ; folder = dirname(folder)) {
    if (existsSync(join(folder, "package.json"))) return folder;
    if (dirname(folder) === folder) return from;
  }
}

/** The data folder of `dev`. `data` is the value of `--data`. */
export function appDataDir(data: string | null): string {
  const config = findConfig();
  return resolve(data ?? join(config === null ? "." : dirname(config), DATA_DIR_NAME));
}
