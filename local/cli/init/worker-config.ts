/** @module Plans the edits to an existing configuration, at the top level and in every environment. */
import { existsSync } from "node:fs";
import { dirname, join, posix, relative, resolve } from "node:path";
import { DATA_DIR_NAME } from "../../command-support/install-location.ts";
import { getDependency, installedManifest } from "../../command-support/manifest.ts";
import {
  ALL_CLASSES,
  needsRedis,
  requiredSecrets,
  storeSelectablePatterns,
} from "../project/app-needs.ts";
import { cfLines } from "../project/cf-config.ts";
import {
  CONFIG_CHECKS,
  type ConfigIssue,
  describeUnreadable,
  type Requirements,
  withCaveat,
} from "../project/config-checks.ts";
import { type ConfigEdit, describeEdit, editConfig, withEdit } from "../project/config-edit.ts";
import { asText } from "../project/config-file.ts";
import { OUTPUT_PATH } from "../project/framework.ts";
import { checkInstance } from "../project/instance-check.ts";
import {
  environmentNames,
  findCfConfig,
  isConfigIgnored,
  type Project,
  SKIPPED_CF_CONFIG,
  setting,
  settingPath,
  usesCf,
} from "../project/project.ts";
import { checkTakenNames } from "../project/taken-names.ts";
import { formatSection, type Plan } from "./plan.ts";
import { PUBLIC_FETCH_FLAG } from "./project-files.ts";
import { scriptCommands } from "./script-commands.ts";
import type { WorkerCode } from "./worker-code.ts";

/** Plans the same edits for the other configurations of this Worker that scripts use, and lists those that it skips. */
export function planScriptConfigs(plan: Plan, project: Project, worker: WorkerCode): void {
  const entryOf = (one: Project) => resolve(one.dir, asText(setting(one, "main")) ?? "");
  const entry = resolve(plan.folder, worker.entry);
  const entries = [entry, entryOf(project), resolve(dirname(entry), worker.buildOutput ?? entry)];
  const planned = new Set([project.file?.path]);
  for (const { script, namedConfig, project: selected } of scriptCommands(project)) {
    // A project may use both Wrangler and `cf`, each of which reads its own file.
    const isOtherTool =
      selected.dir === project.dir &&
      usesCf(selected) !== usesCf(project) &&
      !isConfigIgnored(selected);
    const config = namedConfig ?? (isOtherTool ? selected.file?.path : undefined);
    if (config === undefined || planned.has(config)) continue;
    const path = relative(plan.folder, config);
    const other = { ...selected, environment: undefined };
    if (other.file?.path === config && entries.includes(entryOf(other))) {
      planned.add(config);
      planConfig(plan, other, worker);
    } else if (!OUTPUT_PATH.test(path))
      plan.leave(
        `Your ${script} script uses ${path}, which was not changed because it has another entry or does not exist. If it runs this Worker, give it the same Durable Objects and variables.`,
        { isRequired: ["dev", "deploy"].includes(script) },
      );
  }
  const cfConfig = findCfConfig(project);
  const isUsed = scriptCommands(project).some(({ host }) => host === "cf");
  if (cfConfig !== null && !planned.has(cfConfig) && !isUsed)
    plan.leave(SKIPPED_CF_CONFIG, { isRequired: false });
}

export function planConfig(plan: Plan, project: Project, worker: WorkerCode): void {
  const path = relative(plan.folder, project.file?.path ?? "");
  const entry = relative(project.dir, resolve(plan.folder, worker.entry));
  const unapplied: ConfigEdit[] = [];
  const cfPaths: string[] = [];
  let isRequired = false;
  let { config } = project;
  const applyFix = (issue: ConfigIssue) => {
    const { isError, problem, fix } = withCaveat(project, issue);
    if (typeof fix === "string") return plan.leave(`${problem} ${fix}`, { isRequired: isError });
    config = fix.reduce(withEdit, config);
    const edited = usesCf(project) ? null : editConfig({ path, text: plan.read(path) ?? "" }, fix);
    if (edited !== null)
      return plan.edit(path, edited, { reasons: [problem], isRequired: isError });
    unapplied.push(...fix);
    cfPaths.push(...(issue.cfPaths ?? []));
    isRequired ||= isError;
  };

  const main = asText(setting(project, "main"));
  if (worker.isConnected && posix.normalize(main ?? "") !== entry) {
    const problem = `${worker.entry} is the Worker's entry, and exports its Durable Objects.`;
    applyFix({ isError: true, problem, fix: [{ path: ["main"], value: entry }] });
  }
  const mayHaveData = hasUsedPackage(project, worker);
  for (const environment of [undefined, ...environmentNames(project)]) {
    const current = () => ({ ...project, config, environment });
    // An environment with an entry of its own is another Worker.
    if (setting(current(), "main") !== setting({ ...project, config }, "main")) continue;
    if (worker.hasOnlyAssets && worker.isConnected) {
      const problem =
        "The Worker passes requests to your assets, so not_found_handling still applies.";
      const fix = [{ path: [...settingPath(current(), "assets"), "binding"], value: "ASSETS" }];
      applyFix({ isError: true, problem, fix });
    }
    const needs = () =>
      computeNeeds({ before: { ...project, environment }, project: current() }, worker);
    const taken = checkTakenNames(current(), needs());
    if (taken !== null) throw new Error(`${taken.problem} ${taken.fix} Nothing was written.`);
    const instance = checkInstance(current(), { mayHaveData });
    const hasRedis = needs().secrets.includes("UPSTASH_REDIS_REST_URL");
    if (instance !== null && (hasRedis || !mayHaveData)) applyFix(instance);
    for (const check of Object.values(CONFIG_CHECKS)) {
      const gap = check(current(), needs());
      if (gap !== null) applyFix(gap);
    }
  }
  if (unapplied.length > 0) {
    const lines = usesCf(project)
      ? cfLines(unapplied, project.config)
      : unapplied.map(describeEdit);
    const caveat = describeUnreadable(project, cfPaths);
    const heading =
      caveat === null ? `Edit ${path} by hand:` : `${caveat} Add the lines that it lacks:`;
    plan.leave(formatSection(heading, lines), { isRequired });
  }

  // This flag is only suggested, never applied, because it also affects the routing of the user's own requests.
  const flags = [PUBLIC_FETCH_FLAG, "global_fetch_private_origin"];
  if (!flags.some((flag) => plan.read(path)?.includes(flag)))
    plan.leave(
      `Optional: to call other Workers in your zone or workers.dev account, add the compatibility flag "${PUBLIC_FETCH_FLAG}".`,
      { isRequired: false },
    );
}

/** The sources need not show it, because the calls may be in another package of a workspace, or in another Worker. */
export function hasUsedPackage(project: Project, { usage }: WorkerCode): boolean {
  const { dir, config, manifest } = project;
  const ownNames = ["INSTANCE", "SESSION_SECRETS", ...ALL_CLASSES];
  const dependencies = Object.keys({ ...manifest?.dependencies, ...manifest?.devDependencies });
  return (
    usage.patterns.length > 0 ||
    usage.needsRedis ||
    ownNames.some((name) => JSON.stringify(config).includes(`"${name}"`)) ||
    dependencies.some((name) => getDependency(installedManifest(dir, name), "edge-kv-patterns")) ||
    existsSync(join(dir, DATA_DIR_NAME)) ||
    Object.values(manifest?.scripts ?? {}).some((one) => one.includes("edge-kv-patterns"))
  );
}

function computeNeeds(
  { before, project }: Record<"before" | "project", Project>,
  worker: WorkerCode,
): Requirements {
  const { ids, usage } = worker;
  const after = {
    ...usage,
    patterns: [...ids, ...usage.patterns],
    needsRedis: usage.needsRedis || ids.some(needsRedis),
  };
  const hadRedis =
    usage.callsRedis || requiredSecrets(usage, before).includes("UPSTASH_REDIS_REST_URL");
  return {
    objects: worker.isConnected ? worker.objects : [],
    movable: storeSelectablePatterns(after.patterns).map((id) => ({
      id,
      isInRedis: usage.patterns.includes(id) && hadRedis,
    })),
    // Assume that stores are shared, because Redis may be added at any time.
    sharesStores: true,
    paths: worker.paths,
    monitoringPaths: worker.monitoringPaths,
    hasExampleGuard: worker.hasGuard,
    secrets: [...requiredSecrets(after, project), "API_KEYS"],
  };
}
