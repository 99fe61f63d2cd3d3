/**
 * @module
 * A dev server that runs in Node cannot host Durable Objects. So `dev` runs the project's entry in `wrangler dev` beside
 * it, without the framework's build output, and relays the library's calls there.
 *
 * Wrangler's platform proxy could reach that Worker too, but only through bindings that would have to be in the deployed
 * configuration, or in a second one that each framework selects in its own way.
 */
import { randomUUID } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, extname, join, relative, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { asRecord } from "../../../../shared/kernel/as-record.ts";
import { programPath } from "../../../command-support/install-location.ts";
import { runCommand } from "../../exec/run-command.ts";
import { OBJECT_CLASSES } from "../../project/app-needs.ts";
import { asList, type TextFile, valueAt } from "../../project/config-file.ts";
import { isBuildOutput, RELATIVE_IMPORT, readWrapperEntry } from "../../project/framework.ts";
import {
  bindingName,
  findBinding,
  hasObject,
  type Project,
  setting,
} from "../../project/project.ts";
import { appCommand, urlWatcher } from "../app-command.ts";
import { reserveWranglerPorts } from "../app-ports.ts";
import { examplesArguments } from "../route-host.ts";
import { createProxyState } from "./proxy-state.ts";
import { hashSecret, RELAY_VARIABLE, type Relay, SECRET_HEADER } from "./wire.ts";

/** After a build error, Wrangler neither starts nor exits. */
const START_TIMEOUT_MS = 60_000;

interface SideWorkerOptions {
  readonly project: Project;
  /** The environment of the dev server. */
  readonly env: NodeJS.ProcessEnv;
  readonly stopped: AbortSignal;
  readonly log: (line: string) => void;
}

export interface SideWorker {
  readonly origin: string;
  /** The variables that connect the dev server to the Worker. */
  readonly env: NodeJS.ProcessEnv;
  stop(): Promise<unknown>;
}

/** Returns null if the project's entry wraps no framework, or if the Worker does not start. */
export async function startSideWorker(options: SideWorkerOptions): Promise<SideWorker | null> {
  const { project, env, stopped, log } = options;
  const entry = readWrapperEntry(project);
  if (entry === null) return null;
  const secret = randomUUID();
  const args = prepareWorker(project, entry, await hashSecret(secret));
  args.push(...(await reserveWranglerPorts(project, args)));
  const proxyState = createProxyState(project.dir);
  const { promise: ready, resolve: onReady } = Promise.withResolvers<string>();
  let output: string | null = "";
  const watch = urlWatcher(onReady);
  const stop = new AbortController();
  const signal = AbortSignal.any([stopped, stop.signal]);
  const ended = runCommand({
    ...appCommand(["wrangler", "dev", ...args, ...examplesArguments(project, env)], null),
    env,
    stopped: signal,
    log,
    onOutput: (text) => {
      // Once it runs, show what consumers log, but not a line for each relayed call.
      if (output === null) process.stdout.write(text.replace(/^.*\[wrangler:info\].*\n/gm, ""));
      else output += text;
      watch(text);
    },
  }).then(() => null);
  const timer = setTimeout(() => stop.abort("SIGTERM"), START_TIMEOUT_MS);
  const origin = await Promise.race([ready, ended]);
  const groups = origin === null ? null : await fetchGroups({ url: origin, secret }, signal);
  clearTimeout(timer);
  if (origin === null || groups === null) {
    stop.abort("SIGTERM");
    await ended;
    if (!stopped.aborted)
      log(`${output}Your Worker did not start, so calls that need a Durable Object will fail.`);
    return null;
  }
  output = null;
  const bindings = [
    ...Object.values(OBJECT_CLASSES).filter((name) => hasObject(project, name)),
    ...["MetricsHub"].filter((name) => findBinding(project, name) !== undefined),
  ].map(bindingName);
  const preload = `--import=${pathToFileURL(programPath("local/cli/dev/objects/preload"))}`;
  return {
    origin,
    env: {
      [RELAY_VARIABLE]: JSON.stringify({
        url: origin,
        secret,
        proxyState,
        bindings,
        groups,
      } satisfies Relay),
      NODE_OPTIONS: `${env["NODE_OPTIONS"] ?? ""} ${preload}`.trim(),
    },
    stop: () => {
      stop.abort("SIGTERM");
      return ended;
    },
  };
}

/** Returns null if the Worker does not respond. */
function fetchGroups(
  { url, secret }: Pick<Relay, "url" | "secret">,
  signal: AbortSignal,
): Promise<Relay["groups"] | null> {
  return fetch(url, { headers: { [SECRET_HEADER]: secret }, signal })
    .then((response) => response.json() as Promise<Relay["groups"]>)
    .catch(() => null);
}

/**
 * Writes the Worker's modules and returns Wrangler's arguments. The build output may not exist and changes with every
 * build, so a copy of the entry imports a stand-in for it: `wrangler dev` ignores `--alias`.
 */
function prepareWorker(project: Project, entry: TextFile, secretHash: string): string[] {
  const dir = join(project.dir, ".wrangler", "edge-kv-patterns");
  const copy = `./entry${extname(entry.path)}`;
  // Wrangler requires every declared class. The entry's own exports take precedence over these.
  const classes = new Set([
    ...[setting(project, "durable_objects", "bindings"), setting(project, "workflows")]
      .flatMap(asList)
      .map((binding) => valueAt(binding, "class_name")),
    ...Object.keys(asRecord(setting(project, "exports"))).filter((name) => name !== "default"),
  ]);
  const modules = {
    [copy]: entry.text.replace(RELATIVE_IMPORT, (one) =>
      isBuildOutput(one) ? "./framework.js" : relative(dir, resolve(dirname(entry.path), one)),
    ),
    "framework.js": `${[...classes].map((name) => `export class ${name} {}\n`).join("")}
export default { fetch: () => new Response("The dev server has this page.", { status: 404 }) };`,
    "main.js": `import { withRelay } from ${JSON.stringify(programPath("local/cli/dev/objects/relay"))};
import worker from "${copy}";
export * from "${copy}";
export default withRelay(worker, "${secretHash}");`,
  };
  mkdirSync(join(dir, "assets"), { recursive: true });
  for (const [name, text] of Object.entries(modules)) writeFileSync(join(dir, name), text);
  return [
    ...[join(dir, "main.js"), "--assets", join(dir, "assets")],
    ...["--config", project.file?.path ?? ""],
    ...(project.environment === undefined ? [] : ["--env", project.environment]),
    ...["--ip", "localhost", "--inspector-port", "0", "--show-interactive-dev-session=false"],
  ];
}
