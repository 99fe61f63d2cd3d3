/** @module Plans the edits to an existing `package.json`: its dependencies and scripts. */
import type { PatternId } from "../../../shared/patterns.ts";
import { type ConfigEdit, editConfig } from "../../project/config-edit.ts";
import { ownDevCommand, readInvocation } from "../../project/invocation.ts";
import { getDependency } from "../../project/manifest.ts";
import { type Project, usesCf } from "../../project/project.ts";
import type { Plan } from "./plan.ts";
import * as files from "./project-files.ts";
import type { WorkerCode } from "./worker-code.ts";

export interface Setup {
  /** The project before this run's changes. */
  readonly project: Project;
  readonly ids: readonly PatternId[];
  readonly worker: WorkerCode;
  /** The dependency specifier for this package. */
  readonly source: string;
  readonly needsNode: boolean;
  readonly hasNewTest: boolean;
}

/** Matches a script with shell syntax, which cannot be passed to `dev` after `--`. */
const NEEDS_SHELL = /[;&|<>()`]|^\w+=/;

export function planManifest(plan: Plan, setup: Setup): void {
  const edit = (edits: readonly ConfigEdit[], options: Parameters<Plan["edit"]>[2]) => {
    const text = plan.read("package.json") ?? "";
    const edited = editConfig({ path: "package.json", text }, edits);
    plan.edit("package.json", edited ?? text, options);
  };
  const entries = (section: string, values: Readonly<Record<string, string | undefined>>) =>
    Object.entries(values).flatMap(([name, value]) =>
      value === undefined ? [] : [{ path: [section, name], value }],
    );
  const { dependencies, devDependencies } = missingDependencies(setup);
  const scripts = { dev: devScript(setup), deploy: deployScript(setup), test: testScript(setup) };
  // Without --apply, the printed next steps include equivalent commands.
  edit(
    [
      ...entries("dependencies", dependencies),
      ...entries("devDependencies", devDependencies),
      ...entries("scripts", scripts),
    ],
    { heading: null, isRequired: false },
  );
}

export function missingDependencies({ project, source, needsNode, hasNewTest }: Setup) {
  const missing = (required: Readonly<Record<string, string>>) =>
    Object.fromEntries(
      Object.entries(required).filter(
        ([name]) => getDependency(project.manifest, name) === undefined,
      ),
    );
  return {
    dependencies: missing({ "edge-kv-patterns": source, hono: files.HONO_RANGE }),
    devDependencies: missing({
      ...(usesCf(project) ? {} : { wrangler: files.WRANGLER.range }),
      ...(hasNewTest ? files.TEST_TOOLS : {}),
      ...(needsNode ? { node: files.NODE_RANGE } : {}),
    }),
  };
}

/** The command that runs the project's Worker, if that is not plain `wrangler dev`. */
export function getAppCommand({ project }: Setup): readonly string[] | null {
  const words = ["npm", "run", "dev"];
  const script = project.manifest?.scripts?.["dev"];
  const isWrangler =
    script?.includes("edge-kv-patterns") === false &&
    readInvocation(words, { cwd: project.dir, env: {} }).host === "wrangler";
  return isWrangler ? words : ownDevCommand(project);
}

/**
 * Returns the new `dev` script, or undefined to leave it unchanged. A framework's dev server may run in Node, without
 * the Worker.
 */
export function devScript(setup: Setup): string | undefined {
  const { dev } = files.SCRIPTS;
  const script = setup.project.manifest?.scripts?.["dev"];
  if (script === undefined || script === "wrangler dev") return dev;
  if (script.includes("edge-kv-patterns") || NEEDS_SHELL.test(script)) return undefined;
  return getAppCommand(setup)?.[0] === "npm" ? `${dev} -- ${script}` : undefined;
}

function deployScript({ project, worker }: Setup): string | undefined {
  const script = project.manifest?.scripts?.["deploy"];
  if (script === undefined)
    return worker.isNew && !usesCf(project) ? files.SCRIPTS.deploy : undefined;
  // `doctor` cannot see an environment that is selected for the build.
  if (/edge-kv-patterns|CLOUDFLARE_ENV|--mode/.test(script)) return undefined;
  return script.replace(/(?<=^|&& )wrangler deploy\b/, files.SCRIPTS.deploy);
}

export function testScript({ project, ids, worker, hasNewTest }: Setup): string | undefined {
  const script = project.manifest?.scripts?.["test"];
  const isScaffolded = worker.examplesPath === "";
  const isOurs = script === undefined ? hasNewTest : script === files.SCRIPTS.test && isScaffolded;
  return isOurs && files.testScript(ids) !== script ? files.testScript(ids) : undefined;
}
