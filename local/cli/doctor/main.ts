/**
 * @module
 * `doctor`: lists what is missing on this machine and, in a user's project, what its Worker needs for production. Each
 * finding comes with its fix. Exits with 1 if something is missing.
 */
import { spawnSync } from "node:child_process";
import { relative, resolve } from "node:path";
import { readCommandLine } from "../../command-support/command-line.ts";
import { commandText, DATA_DIR } from "../../command-support/install-location.ts";
import { ensureRedisServer } from "../../stack/dependencies/redis-server.ts";
import { isMissing, printFindings } from "../preflight/findings.ts";
import { readInvocation } from "../project/invocation.ts";
import { configIn, findConfig } from "../project/locate.ts";
import {
  environmentNames,
  findCfConfig,
  findProject,
  type Project,
  SKIPPED_CF_CONFIG,
  usesCf,
} from "../project/project.ts";
import { checkMachine } from "./checks.ts";
import { findOrBuildK6 } from "./k6.ts";
import { checkProject } from "./project-checks.ts";

const AS_FOR_START = `as for ${commandText("start")}`;

const argv = process.argv.slice(2);
const { options, passedOn } = readCommandLine(
  {
    usage: commandText("doctor"),
    summary:
      "Lists what is missing on this machine, and checks your own Worker for production. Each finding comes with its fix.",
    options: {
      install: {
        kind: "flag",
        help: "install redis-server and k6, if that is possible without sudo",
      },
      port: { kind: "number", value: "N", default: 8787, help: AS_FOR_START },
      "redis-port": { kind: "number", value: "N", default: 7400, help: AS_FOR_START },
      data: { kind: "text", value: "DIR", help: AS_FOR_START },
      env: {
        kind: "text",
        value: "NAME",
        short: "e",
        help: "the environment of your Worker to check (default: CLOUDFLARE_ENV, or the top level)",
      },
    },
    passedOn:
      "form a deploy command, which runs only if your Worker lacks nothing: -- wrangler deploy",
    more: `It finds the patterns that your Worker uses by searching its source files, and lists its secrets through Wrangler.
Cloudflare does not reveal their values. To have those checked, put them in the deploy's --secrets-file or in this shell.
The Redis databases are then checked for eviction and, if UPSTASH_EMAIL and UPSTASH_API_KEY are set, for read regions.
Read regions or a rejected token stop the deploy. Eviction gets a warning. So do a Redis that cannot be reached, and a
faulty value in this shell, which is not uploaded. The service's deploy command stops for both of those.
Exit code: 1 if something is missing, otherwise 0 or that of the deploy command.`,
  },
  // Some package managers remove the first `--`.
  argv[0]?.startsWith("-") === false ? ["--", ...argv] : argv,
);
const log = (line: string) => process.stdout.write(`${line}\n`);

try {
  process.exitCode = passedOn.length === 0 ? await checkEverything() : await checkAndDeploy();
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
}

async function checkEverything(): Promise<number> {
  if (options.install) {
    await ensureRedisServer(log);
    // The signal is never aborted, because Ctrl-C kills this process along with the k6 build.
    await findOrBuildK6(log, new AbortController().signal).catch((error: Error) =>
      log(error.message),
    );
  }
  const machineFindings = await checkMachine({
    dataDir: resolve(options.data ?? DATA_DIR),
    bases: { port: options.port, redisPort: options["redis-port"] },
    argv: argv.filter((argument) => argument !== "--install"),
  });
  const isApp = findConfig() !== null;
  printFindings(machineFindings.filter(({ grade }) => !isApp || grade !== "optional"));
  const project = findProject(options.env ?? undefined);
  if (project === null) return isMissing(machineFindings) ? 1 : 0;
  const others = environmentNames(project);
  if (options.env !== null && !others.includes(options.env))
    throw new Error(
      `${describeProject(project)} is not declared. The environments are: ${others.join(", ") || "none"}.`,
    );
  const projectFindings = await checkProject(project, null, process.env);
  log(`\nFor production, ${describeProject(project)}:`);
  printFindings(projectFindings);
  if (configIn(project.dir) !== project.file?.path)
    log("\nWrangler's file was not checked, because cf ignores it.");
  else if (!usesCf(project) && findCfConfig(project) !== null) log(`\n${SKIPPED_CF_CONFIG}`);
  if (project.environment === undefined && others.length > 0)
    log(`\nTo check another environment, pass --env: ${others.join(", ")}.`);
  return isMissing([...machineFindings, ...projectFindings]) ? 1 : 0;
}

async function checkAndDeploy(): Promise<number> {
  const [program = "", ...args] = passedOn;
  const env = { ...process.env, ...(options.env === null ? {} : { CLOUDFLARE_ENV: options.env }) };
  const invocation = readInvocation(passedOn, { cwd: process.cwd(), env });
  const { project } = invocation;
  if (project.file === null) throw new Error("There is no Worker configuration to check here.");
  const findings = await checkProject(project, invocation.args, process.env);
  printFindings(findings.filter(({ grade }) => grade === "missing" || grade === "warning"));
  if (isMissing(findings))
    throw new Error(
      `Not deployed: ${describeProject(project)}. To skip these checks, run the ${program} command without doctor.`,
    );
  const { status, error } = spawnSync(program, args, { env, stdio: "inherit" });
  if (error !== undefined) throw new Error(`${program} could not be run: ${error.message}`);
  return status ?? 1;
}

function describeProject({ file, environment }: Project): string {
  const path = relative(".", file?.path ?? "");
  return environment === undefined ? path : `the environment ${environment} of ${path}`;
}
