#!/usr/bin/env node
/**
 * @module
 * The entry point of `npx edge-kv-patterns <command>`. It installs a command's dependencies on first use, then runs the
 * same code as the corresponding script in a checkout. This module itself runs on Node 20 and has no dependencies.
 */
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { EXIT_USAGE } from "../command-support/command-error.ts";
import { closestMatch } from "../command-support/command-line.ts";
import { commandText, npxText, ROOT } from "../command-support/install-location.ts";
import { isWindows, windowsAdvice } from "../command-support/native-windows.ts";
import { STOP_SIGNALS, stopSignal } from "../command-support/stop-signals.ts";
import { USER_NODE_VARIABLE } from "../command-support/user-tools.ts";
import { cacheDir } from "../stack/dependencies/cache-folder.ts";
import { installedNode, installParts } from "../stack/dependencies/install-dependencies.ts";
import {
  isSupportedNode,
  type PartName,
  readBuild,
  userMiniflare,
} from "../stack/dependencies/on-demand-dependencies.ts";
import { onLauncherExit } from "../stack/supervisor/processes/exit-with-parent.ts";
import { COMMANDS, type PackageCommand } from "./commands.ts";
import { copyToCache } from "./copy-to-cache.ts";

const [name = "", ...argv] = process.argv.slice(2);
const build = readBuild(ROOT);
const command = COMMANDS.find((one) => one.name === name);

if (["--help", "-h", "help"].includes(name)) process.stdout.write(helpText());
else if (["--version", "-v"].includes(name)) process.stdout.write(`${build.version}\n`);
else if (command === undefined) {
  process.stderr.write(`${describeUnknownCommand()}\n\n${helpText()}`);
  process.exitCode = EXIT_USAGE;
} else if (argv.length === 1 && ["--help", "-h"].includes(argv[0] ?? "")) {
  // Print the prebuilt help, so that nothing has to be installed.
  const help = readFileSync(join(ROOT, "help", `${name}.txt`), "utf8");
  process.stdout.write(help.replaceAll("npx edge-kv-patterns", npxText()));
} else if (command.parts.length === 0) {
  // Remove the command name, as if the module had been started directly.
  process.argv.splice(2, 1);
  await import(pathToFileURL(join(ROOT, `${command.module}.js`)).href);
} else if (isWindows() && startsStores(command)) {
  process.stderr.write(`${windowsAdvice()}\n`);
  process.exitCode = 1;
} else process.exitCode = await run(command);

function startsStores({ parts, optionalParts = [] }: PackageCommand): boolean {
  if (name === "lab" && argv.some((argument) => argument.startsWith("--target"))) return false;
  return [...parts, ...optionalParts].some((part) => part === "redis" || part === "postgres");
}

function describeUnknownCommand(): string {
  if (name === "") return "No command was given.";
  const suggestion = closestMatch(
    name,
    COMMANDS.map((one) => one.name),
  );
  return `There is no command "${name}".${suggestion === null ? "" : ` Did you mean ${suggestion}?`}`;
}

function helpText(): string {
  const width = Math.max(...COMMANDS.map((one) => one.name.length));
  const lines = COMMANDS.map((one) => `  ${one.name.padEnd(width)}  ${one.summary}`);
  return `edge-kv-patterns ${build.version}: ten key-value patterns on Cloudflare Workers, and everything they need offline.

Usage: ${npxText()} <command> [options]

${lines.join("\n")}

Help for a command: ${commandText("start")} --help
Other options: --help, --version

On first use, a command installs its dependencies into ${cacheDir()}.
Set EDGE_KV_PATTERNS_CACHE to choose another folder.
`;
}

/** Returns the parts that a command needs, except those that the project already provides. */
function getRequiredParts({ parts }: PackageCommand): readonly PartName[] {
  const isBun = process.versions["bun"] !== undefined;
  return [...new Set<PartName>([...parts, ...(isBun ? ["node" as const] : [])])].filter((part) => {
    if (part === "miniflare") return userMiniflare() === null;
    return part !== "node" || !isSupportedNode();
  });
}

async function run(command: PackageCommand): Promise<number> {
  const parts = getRequiredParts(command);
  let code: string;
  try {
    await installParts(ROOT, parts, stopSignal());
    code = copyToCache(ROOT);
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    if (isWindows()) process.stderr.write(`${windowsAdvice()}\n`);
    return 1;
  }
  const node = parts.includes("node") ? installedNode(ROOT) : process.execPath;
  const { PATH = "", NODE_COMPILE_CACHE, npm_lifecycle_event: event } = process.env;
  const nodeEnv = {
    // For programs that look up `node` on the PATH, as Wrangler does.
    PATH: parts.includes("node") ? [dirname(node), PATH].join(delimiter) : PATH,
    NODE_COMPILE_CACHE: NODE_COMPILE_CACHE ?? join(code, "compile-cache"),
    [USER_NODE_VARIABLE]: process.versions.node,
  };
  const child = spawn(node, [join(code, `${command.module}.js`), ...argv], {
    stdio: "inherit",
    env: {
      ...process.env,
      ...(command.keepsEnvironment ? {} : nodeEnv),
      // This variable makes a stack watch its parent process, and stop if the parent is killed.
      npm_lifecycle_event: event ?? name,
    },
  });
  // Forward signals. Ctrl-C reaches the child directly, but a signal sent only to this process does not. The child
  // decides when to exit.
  for (const signal of STOP_SIGNALS) process.on(signal, () => child.kill(signal));
  onLauncherExit(() => child.kill("SIGTERM"));
  return new Promise((resolve) => {
    child.once("error", ({ message }) => {
      process.stderr.write(`Node.js at ${node} failed to start: ${message}\n`);
      resolve(1);
    });
    child.once("exit", (exitCode, signal) => {
      if (signal === "SIGKILL") process.stderr.write(`${name} was killed (SIGKILL).\n`);
      resolve(exitCode ?? 1);
    });
  });
}
