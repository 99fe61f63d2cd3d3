/** @module Works out which Workers a command line of `dev` runs, and in which dev servers. */
import { existsSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { readManifest } from "../../command-support/manifest.ts";
import { isNodeDevServer } from "../project/framework.ts";
import { type Invocation, readInvocation, viteConfig } from "../project/invocation.ts";
import { packageDir } from "../project/locate.ts";
import { readProject } from "../project/project.ts";
import { getOption } from "../project/shell-commands.ts";
import { commandWords } from "./app-command.ts";
import type { WorkerInvocation } from "./vite.ts";

export interface AppRun {
  /** The command, including its program. */
  readonly words: readonly string[];
  /** The dev server that the command itself is. Null for a task runner, which starts one for each Worker. */
  readonly own: Invocation | null;
  /** All Workers, starting with the app's main one. */
  readonly workers: readonly [WorkerInvocation, ...WorkerInvocation[]];
  /** Whether `-c` stands beside a command, and so only says which Workers need the stores. */
  readonly isListed: boolean;
}

interface CommandLine {
  /** The values of `-c`. */
  readonly configs: readonly string[];
  /** The arguments after `--`. */
  readonly passedOn: readonly string[];
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
}

/** @throws Error with a user-facing message */
export function readRun(line: CommandLine): AppRun {
  const { configs, passedOn, cwd, env } = line;
  const options = configs.flatMap((path) => ["--config", path]);
  const hasCommand = passedOn[0]?.startsWith("-") === false;
  const takesOptions =
    /^(?:npx )?wrangler dev\b/.test(passedOn.join(" ")) && !getOption(passedOn, "--config", "-c");
  const words = hasCommand
    ? [...passedOn, ...(takesOptions ? options : [])]
    : commandWords([...options, ...passedOn]);
  const command = readInvocation(words, { cwd, env });
  const isListed = hasCommand && !takesOptions && configs.length > 0;
  const own = !isListed || isDevServer(command) ? command : null;
  const known = own === null ? [] : [own, ...otherWorkers(own)];
  const listed = (isListed ? configs : []).map((name) => {
    const path = resolve(cwd, name);
    const found = known.find(({ project }) => project.file?.path === path);
    if (found !== undefined) return found;
    const server = packageServer(path, line);
    known.push(server, ...otherWorkers(server));
    return server;
  });
  const [first = command, ...others] = new Set([...listed, ...known]);
  return { words, own, workers: [first, ...others], isListed };
}

/** Lists the Workers that a dev server runs beside its main one. They get its environment, but none of its other options. */
export function otherWorkers(server: Invocation): WorkerInvocation[] {
  const { otherConfigs = [], project, host, env } = server;
  return otherConfigs.map((path) => ({
    project: readProject(path, project.environment),
    host,
    env,
    args: [],
    server,
  }));
}

const isDevServer = (invocation: Invocation) =>
  invocation.host !== null || isNodeDevServer(invocation);

/** A task runner runs a script of the Worker's package. If that script does not show the server, assumes plain Vite or Wrangler. */
function packageServer(path: string, { passedOn, env }: CommandLine): Invocation {
  if (!existsSync(path) || !statSync(path).isFile())
    throw new Error(
      `${path} is not a file. Pass each Worker's configuration with -c, as in -c site/wrangler.jsonc.`,
    );
  const dir = dirname(path);
  const scripts = readManifest(packageDir(dir))?.scripts ?? {};
  const task = passedOn.find((word) => Object.hasOwn(scripts, word)) ?? "dev";
  const read = (words: readonly string[]) => readInvocation(words, { cwd: dir, env });
  const candidates = [["npm", "run", task], ...(viteConfig(dir) === "" ? [] : [["vite"]])];
  return (
    candidates.map(read).find((one) => isDevServer(one) && one.project.file?.path === path) ??
    read(["wrangler", "dev", "--config", path])
  );
}
