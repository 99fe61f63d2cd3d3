/** @module Checks that `MULTI_TENANT` is valid, and is not forgotten in an environment or Preview, which inherit no variables. */
import { readMultiTenant } from "../../../shared/config/multi-tenant.ts";
import { valueOrNull } from "../../../shared/config/read-binding.ts";
import type { ConfigIssue } from "./config-checks.ts";
import {
  declaresSecret,
  environmentNames,
  type Project,
  setting,
  settingPath,
  usesCf,
} from "./project.ts";

const NAME = "MULTI_TENANT";

interface Deploy {
  /** Whether a secret or `--var` sets the variable in the selected environment. */
  readonly isSetElsewhere: boolean;
  readonly isPreview: boolean;
}

export function checkTenants(project: Project, deploy: Deploy): ConfigIssue | null {
  const [own, preview] = readBoth(project);
  const malformed = [own, preview].find((one) => one.kind === "malformed");
  if (malformed !== undefined)
    return {
      isError: true,
      problem: malformed.sentence,
      fix: `Set ${NAME} to "true" in ${malformed === own ? "vars" : "previews.vars"} if the Worker has tenants. Otherwise remove it.`,
      cfPaths: [`env.${NAME}`],
    };
  const hasTenants = [undefined, ...environmentNames(project)]
    .flatMap((environment) => readBoth({ ...project, environment }))
    .some((one) => valueOrNull(one) === true);
  // Every mode and Preview of `cf` evaluates the same file.
  if (!hasTenants || usesCf(project)) return null;
  const hasOwn = own.kind !== "unset" || deploy.isSetElsewhere || declaresSecret(project, NAME);
  const hasPreviews = deploy.isPreview || setting(project, "previews") !== undefined;
  const paths = [
    ...(hasOwn ? [] : [settingPath(project, "vars")]),
    ...(hasPreviews && preview.kind === "unset"
      ? [[...settingPath(project, "previews"), "vars"]]
      : []),
  ];
  if (paths.length === 0) return null;
  return {
    isError: true,
    problem: `${NAME} is set elsewhere in the configuration, but not in ${paths.map((path) => path.join(".")).join(" and ")}. Environments and Previews inherit no variables, so calls that need it would throw there.`,
    fix: paths.map((path) => ({ path: [...path, NAME], value: "true" })),
  };
}

/** Reads the variable in the selected environment, and in its Previews. */
function readBoth(project: Project) {
  const own = readMultiTenant(setting(project, "vars"));
  return [own, readMultiTenant(setting(project, "previews", "vars"))] as const;
}
