/** @module Finds the user's own Worker project: its folder, its Wrangler configuration and its data folder. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { OF_PACKAGE, ROOT } from "../command/install-location.ts";
import { CONFIGS } from "../package/init/manual-steps.ts";
import { environmentOf } from "./app-command.ts";
import { environmentSection, withoutComments } from "./config-text.ts";

export interface Project {
  /** The folder of the Wrangler configuration. Wrangler reads `.dev.vars` and stores its state there. */
  readonly dir: string;
  /** The text of that configuration, without comments. */
  readonly config: string;
  /** Its part for the selected environment. An environment inherits neither `vars` nor `secrets`. */
  readonly section: string;
}

/**
 * Searches upwards, as far as the nearest `package.json`. Null if there is no Worker, or if it is this package's own service.
 *
 * @param args the arguments for Wrangler, which may select an environment
 */
export function findProject(
  args: readonly string[] = [],
  from: string = process.cwd(),
): Project | null {
  const path = CONFIGS.map((name) => join(from, name)).find((one) => existsSync(one));
  if (path !== undefined) return from === ROOT ? null : readProject(path, args);
  const isTop = dirname(from) === from || existsSync(join(from, "package.json"));
  return isTop ? null : findProject(args, dirname(from));
}

export function readProject(configPath: string, args: readonly string[]): Project {
  const config = withoutComments(readFileSync(configPath, "utf8"));
  const section = environmentSection(config, environmentOf(args));
  return { dir: dirname(resolve(configPath)), config, section };
}

/** The data folder of `dev`. `data` is the value of `--data`. */
export function appDataDir(data: string | null): string {
  return resolve(data ?? join(findProject()?.dir ?? ".", OF_PACKAGE));
}

/** Whether the configuration gives this variable a value, in the selected environment. */
export function setsVariable({ section }: Project, name: string): boolean {
  return new RegExp(String.raw`\b${name}["']?\s*[=:]`).test(section);
}

/** The port in the `dev` section, be it TOML or JSON. */
export function configuredPort({ config }: Project): number | null {
  const port = /(?:\[dev\][^[]*?|\bdev"?\s*[=:]\s*\{[^}]*?|\bdev\.)\bport"?\s*[=:]\s*(\d+)/.exec(
    config,
  )?.[1];
  return port === undefined ? null : Number(port);
}
