/** @module Keeps the environments and Previews of a Worker from sharing production's data. */
import { randomBytes } from "node:crypto";
import { ALL_CLASSES } from "./app-needs.ts";
import type { ConfigIssue } from "./config-checks.ts";
import { asList, asText, valueAt } from "./config-file.ts";
import {
  bindingName,
  declaresSecret,
  environmentNames,
  findBinding,
  hasObject,
  type Project,
  setting,
  settingPath,
  usesCf,
  variable,
  workerName,
} from "./project.ts";

/** `INSTANCE` is part of every Redis key, so it should be short. */
const INSTANCE_NAME_MAX = 16;
const RANDOM_SUFFIX = /-[0-9a-f]{4}$/;

/** The name alone would not be unique: many Workers are in a folder called `api`, and are renamed later. */
export function newInstance(name: string): string {
  return `${name.slice(0, INSTANCE_NAME_MAX).replace(/-$/, "")}-${randomBytes(2).toString("hex")}`;
}

/** Production is taken to be the environment with such a name, or else the top level. */
function findProduction(project: Project): string | undefined {
  return [...environmentNames(project), project.environment].find((name) =>
    /^prod(uction)?$/i.test(name ?? ""),
  );
}

/**
 * Only production, or the only user of `main`, may leave `INSTANCE` unset, and no environment of an app that got its
 * value from `init`. The real production may have any name, so the advice always says first how to keep the data.
 *
 * @param mayHaveData if true, the user must choose the value, because a new one would hide that data
 */
export function checkInstance(
  project: Project,
  { mayHaveData }: { readonly mayHaveData: boolean },
): ConfigIssue | null {
  const { environment } = project;
  const declared = environmentNames(project);
  const production = findProduction(project);
  if (usesCf(project) || declaresSecret(project, "INSTANCE")) return null;
  const valueIn = (name: string | undefined, key = "INSTANCE") =>
    variable({ ...project, environment: name }, key);
  // An environment that is not declared runs with the variables of the top level.
  const isDeclared = environment === undefined || declared.includes(environment);
  const own = isDeclared ? valueIn(environment) : undefined;
  const subject = environment === undefined ? "The top level" : `The environment ${environment}`;
  const risk =
    "Environments that share it and a database change each other's data and consume each other's messages.";
  const path = [...settingPath(project, "vars"), "INSTANCE"];
  const topLevel = valueIn(undefined) ?? "";
  if (isDeclared && own === undefined && RANDOM_SUFFIX.test(topLevel)) {
    const value = `${topLevel}-${environment === "preview" ? "preview-env" : environment}`;
    return {
      isError: true,
      problem: `${subject} does not inherit INSTANCE, so it shares "main" with other apps in its databases.`,
      fix: mayHaveData
        ? `Set INSTANCE in env.${environment}.vars. If it already has data, keep that with "main". Otherwise use "${value}".`
        : [{ path, value }],
    };
  }
  if (environment === production) return null;
  if (own !== undefined) {
    const url = "UPSTASH_REDIS_REST_URL";
    if (own !== valueIn(production) || valueIn(environment, url) !== valueIn(production, url))
      return null;
    return {
      isError: false,
      problem: `${subject} has the same INSTANCE as ${production ?? "the top level"}. ${risk}`,
      fix: "Keep it if this is production, or has its own database. Otherwise give it another value, which starts empty.",
    };
  }
  const present = valueIn(environment) ?? "main";
  const others = [undefined, ...declared].filter((name) => name !== environment);
  if (!others.some((name) => (valueIn(name) ?? "main") === present)) return null;
  const problem = `${subject} does not set INSTANCE. ${risk}`;
  // `main` is the default, and `preview` belongs to Previews.
  const name = environment?.replace(/^(main|preview)$/, "$1-env") ?? "development";
  const value = [valueIn(production), name].filter(Boolean).join("-");
  if (!mayHaveData) return { isError: true, problem, fix: [{ path, value }] };
  const place = environment === undefined ? "vars" : `env.${environment}.vars`;
  return {
    isError: true,
    problem,
    fix: `Set INSTANCE in ${place}. If this is production, or has its own database, keep its data with its present value: "${present}", unless a secret or the dashboard sets another. Otherwise use "${value}", which starts empty.`,
  };
}

/**
 * A Durable Object runs with the secrets and consumers of the Worker that owns it, whatever the caller's `INSTANCE` is.
 *
 * @param isSetElsewhere whether a secret or `--var` gives the selected environment its `INSTANCE`
 */
export function checkObjectOwners(
  project: Project,
  { isSetElsewhere }: { readonly isSetElsewhere: boolean },
): ConfigIssue | null {
  const production = { ...project, environment: findProduction(project) };
  const isOwnValue = (value: unknown) =>
    (asText(value) ?? "main") !== (variable(production, "INSTANCE") ?? "main");
  const hasOwnInstance =
    isSetElsewhere ||
    declaresSecret(project, "INSTANCE") ||
    isOwnValue(variable(project, "INSTANCE"));
  const ownerInProduction = (name: string) =>
    valueAt(findBinding(production, name), "script_name") ?? workerName(production);
  const scopes = [
    ...(project.environment !== production.environment && hasOwnInstance
      ? [settingPath(project, "durable_objects")]
      : []),
    ...(isOwnValue(setting(project, "previews", "vars", "INSTANCE"))
      ? [[...settingPath(project, "previews"), "durable_objects"]]
      : []),
  ];
  for (const path of scopes) {
    const bindings = asList(valueAt(project.config, ...path, "bindings"));
    const shared = ALL_CLASSES.filter((name) => {
      const binding = bindings.find((one) => valueAt(one, "name") === bindingName(name));
      const owner = valueAt(binding, "script_name");
      return (
        owner !== undefined && hasObject(production, name) && owner === ownerInProduction(name)
      );
    });
    if (shared.length === 0) continue;
    const owners = [...new Set(shared.map(ownerInProduction))].join(" and ");
    return {
      isError: true,
      problem: `${path.join(".")} binds ${shared.join(", ")} to ${owners}, as production does, although its INSTANCE differs. Those objects run with production's secrets and consumers.`,
      fix: `Set script_name there to the owner's Worker for that environment, such as "${ownerInProduction(shared[0] ?? "")}-staging", or remove script_name if this Worker exports the class.`,
    };
  }
  return null;
}
