/** @module Checks this machine for everything that the stack, the tests and the lab need. */
import { accessSync, constants, existsSync, statfsSync } from "node:fs";
import { dirname } from "node:path";
import { commandText } from "../command/install-location.ts";
import { withArguments } from "../command/suggest-command.ts";
import { readApp } from "../dev/app-file.ts";
import { NODE_MIN } from "../package/on-demand-dependencies.ts";
import { readStack } from "../stack-file.ts";
import { basesProblem, type PortBases, takenPorts, takenPortsAdvice } from "../supervisor/ports.ts";
import { portUses } from "../supervisor/topology.ts";
import { findK6, whyNotBuildable } from "./k6.ts";
import { isAtLeast, parseVersion } from "./programs.ts";
import { redisState } from "./redis-server.ts";

export interface Finding {
  readonly subject: string;
  /** `optional`: only the lab needs it. `warning`: the Worker runs, but is not ready for production. */
  readonly grade: "fine" | "missing" | "warning" | "optional";
  readonly detail: string;
  /** The command that fixes the problem, or `null` if there is none. */
  readonly fix: string | null;
}

export interface ExamineOptions {
  readonly dataDir: string;
  readonly bases: PortBases;
  /** The arguments that `npm start` will be run with. */
  readonly argv?: readonly string[];
}

const DISK_MIN_BYTES = 1024 ** 3;

export async function examine(options: ExamineOptions): Promise<readonly Finding[]> {
  return [
    nodeFinding(process.version),
    await redisFinding(),
    await portsFinding(options),
    dataFinding(options.dataDir),
    diskFinding(options.dataDir),
    await k6Finding(),
  ];
}

export function nodeFinding(text: string): Finding {
  const version = parseVersion(text);
  if (version !== null && isAtLeast(version, NODE_MIN.major, NODE_MIN.minor)) {
    return fine("Node.js", `${version.text}, ${process.execPath}`);
  }
  return missing(
    "Node.js",
    `${text} is too old: version ${NODE_MIN.major}.${NODE_MIN.minor} or newer is needed`,
    "npm install && npm run doctor (npm scripts use the newer Node.js that npm installs here)",
  );
}

async function redisFinding(): Promise<Finding> {
  const state = await redisState();
  return state.kind === "fine"
    ? fine("redis-server", state.detail)
    : missing("redis-server", state.detail, state.fix);
}

async function portsFinding({ dataDir, bases, argv = [] }: ExamineOptions): Promise<Finding> {
  const problem = basesProblem(bases);
  if (problem !== null)
    return missing(
      "ports",
      problem,
      withArguments(commandText("start"), "--port 8787 --redis-port 7400"),
    );
  const span = `${bases.port} and ${bases.redisPort} to ${bases.redisPort + 31}`;
  const stack = readStack(dataDir);
  if (stack !== null)
    return fine("ports", `in use by the stack running at ${stack.url} (pid ${stack.pid})`);
  const app = readApp(dataDir);
  if (app !== null) return fine("ports", `dev is running your app at ${new URL(app.url).origin}`);
  const taken = await takenPorts(portUses(bases, false));
  if (taken.length === 0) return fine("ports", `${span} are free`);
  const typed = { usage: commandText("start"), argv };
  const { lines, example } = await takenPortsAdvice(taken, bases, typed);
  return missing("ports", lines.join(" "), example ?? "stop the programs that use them");
}

function dataFinding(dataDir: string): Finding {
  const folder = nearestExisting(dataDir);
  try {
    accessSync(folder, constants.R_OK | constants.W_OK | constants.X_OK);
    return fine("data folder", dataDir);
  } catch {
    return missing(
      "data folder",
      `${folder} is not writable`,
      `sudo chown -R "$(id -u)" "${folder}"`,
    );
  }
}

function diskFinding(dataDir: string): Finding {
  const { bavail, bsize } = statfsSync(nearestExisting(dataDir));
  const freeBytes = bavail * bsize;
  const text = `${(freeBytes / 1024 ** 3).toFixed(1)} GiB free`;
  return freeBytes >= DISK_MIN_BYTES
    ? fine("disk", text)
    : missing(
        "disk",
        `only ${text}; 1 GiB is needed`,
        `${withArguments(commandText("start"), "--data DIR")} (a folder on a disk with more space)`,
      );
}

async function k6Finding(): Promise<Finding> {
  const found = await findK6();
  if (found !== null) return fine("k6", `${found.version}, ${found.path}`);
  const build = `${withArguments(commandText("doctor"), "--install")} (builds it with Go, about two minutes)`;
  return {
    subject: "k6",
    grade: "optional",
    detail: `k6 is not installed; only "${commandText("lab")}" needs it`,
    fix: (await whyNotBuildable()) ?? build,
  };
}

function nearestExisting(path: string): string {
  return existsSync(path) ? path : nearestExisting(dirname(path));
}

function fine(subject: string, detail: string): Finding {
  return { subject, grade: "fine", detail, fix: null };
}

function missing(subject: string, detail: string, fix: string): Finding {
  return { subject, grade: "missing", detail, fix };
}
