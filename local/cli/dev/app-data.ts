/** @module Chooses the data folder of `dev`. The databases belong beside the Durable Objects, which describe their contents. */
import { existsSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { DATA_DIR_NAME } from "../../command-support/install-location.ts";
import { isBuildOutput } from "../project/framework.ts";
import { type Invocation, viteConfig } from "../project/invocation.ts";
import { packageDir } from "../project/locate.ts";
import { stateFolder } from "../project/project.ts";
import { getOption } from "../project/shell-commands.ts";
import type { AppRun } from "./app-run.ts";
import { viteRoot } from "./vite.ts";

/** Other commands also create the folder, but only for files such as the lab's results. */
const DATA_NAMES = ["secrets.json", "redis", "postgres"];

const hasData = (dir: string) => DATA_NAMES.some((name) => existsSync(join(dir, name)));

const firstServer = ({ workers: [first] }: AppRun) => first.server ?? first;

/** Lists the folders with Durable Objects. Under a task runner, each Worker's dev server has its own. */
export function stateDirs(run: AppRun): string[] {
  return [...new Set(run.workers.map((worker) => stateDir(run, worker.server ?? worker)))];
}

/** Where a dev server, by default the first Worker's, stores the Durable Objects. */
export function stateDir(run: AppRun, server: Invocation = firstServer(run)): string {
  const chosen = getOption(server.args, "--persist-to");
  if (chosen === undefined) return join(serverDir(server), stateFolder(server.project));
  const isInScript = getOption(run.words, "--persist-to") === undefined;
  return resolve(
    isInScript ? packageDir(server.project.dir) : (getOption(server.args, "--cwd") ?? "."),
    chosen,
  );
}

/** Vite stores its state in its own root, wherever the Worker's configuration is. */
function serverDir({ project, host }: Invocation): string {
  if (host !== "vite") return project.dir;
  const root = viteRoot(project);
  return viteConfig(root) === "" ? process.cwd() : root;
}

interface DataChoice {
  readonly dataDir: string;
  readonly notice: string | null;
}

/**
 * Returns the data folder of the first Worker, unless `current` already has data.
 *
 * @param current the data folder of the place where `dev` was started
 */
export function chooseDataDir(run: AppRun, current: string): DataChoice {
  const first = firstServer(run);
  // With `--persist-to`, another Worker's folder may have the objects.
  const holder = run.workers.find(
    ({ project }) => join(project.dir, stateFolder(project)) === stateDir(run),
  );
  const home = holder?.project.dir ?? serverDir(first);
  const own = join(home, DATA_DIR_NAME);
  // The next build would delete the data.
  const isGenerated = isBuildOutput(`${relative(packageDir(dirname(home)), home)}/`);
  const canUseOwn = first.project.file !== null && !isGenerated;
  const dataDir = canUseOwn && !hasData(current) ? own : current;
  // Under a task runner, each Worker's server keeps its own Durable Objects, whatever the order of `-c`. They belong
  // with the databases of an earlier run in which another Worker was first.
  const otherServers = run.workers.filter(({ server }) => run.isListed && server === undefined);
  const candidates = new Set([
    ...(canUseOwn ? [own] : []),
    ...otherServers.map((server) => join(serverDir(server), DATA_DIR_NAME)),
  ]);
  const notices = [...candidates]
    .filter((dir) => dir !== dataDir && hasData(dir))
    .map((dir) => relative(".", dir))
    .map((dir) => `There is separate data in ${dir}: to use that instead, pass --data ${dir}.`);
  const notice = [`Using the data in ${relative(".", dataDir)}.`, ...notices].join(" ");
  return { dataDir, notice: notices.length > 0 ? notice : null };
}
