/**
 * @module
 * The checks before a deploy, for both a user's own Worker (`doctor`) and the HTTP service (`deploy`): the
 * configuration, the secrets, their values, and the databases that they name.
 */
import { CONFIG_CHECKS, type ConfigIssue, type Requirements } from "../project/config-checks.ts";
import { checkInstance, checkObjectOwners } from "../project/instance-check.ts";
import { checkTakenNames } from "../project/taken-names.ts";
import { checkTenants } from "../project/tenant-check.ts";
import { type Deployment, isSetElsewhere, valuesOf } from "./deployment.ts";
import type { Result } from "./findings.ts";
import { checkDatabases, redisDatabases } from "./redis-account.ts";
import { checkReplacedSecrets, checkSecrets } from "./secret-checks.ts";
import { checkLocalSecrets, checkValues } from "./value-checks.ts";

export interface DeployRequirements extends Requirements {
  /** Those of `secrets` without which the deploy must stop. */
  readonly requiredSecrets: readonly string[];
  /** Whether the Worker reads a variable as a setting of this package, and with the value that is known here. */
  readonly isChecked: (name: string) => boolean;
  /**
   * Whether a mere doubt stops the deploy: a faulty value in the shell, which is not uploaded and may be meant for
   * something else, or a database that does not respond to this machine.
   */
  readonly isStrict: boolean;
}

export async function checkDeployment(
  deployment: Deployment,
  needs: DeployRequirements,
  shell: NodeJS.ProcessEnv,
): Promise<Result[]> {
  const { project, args } = deployment;
  const known = Object.entries(deployment.known).filter(([name]) => needs.isChecked(name));
  const settings = { ...deployment, known: Object.fromEntries(known) };
  const hasOwnInstance = isSetElsewhere(deployment, "INSTANCE");
  const mayShareData = needs.sharesStores && !hasOwnInstance;
  const tenants = checkTenants(project, {
    isSetElsewhere: isSetElsewhere(deployment, "MULTI_TENANT"),
    isPreview: args[0] === "preview",
  });
  const faults = checkValues(settings, needs);
  const each = (subject: string, issues: readonly ConfigIssue[]) =>
    issues.map((issue): Result => [subject, issue]);
  return [
    ...Object.entries(CONFIG_CHECKS).map(([name, check]): Result => [name, check(project, needs)]),
    ["environments", mayShareData ? checkInstance(project, { mayHaveData: true }) : null],
    ["object owners", checkObjectOwners(project, { isSetElsewhere: hasOwnInstance })],
    ["tenants", tenants],
    ["binding names", checkTakenNames(project, needs)],
    ["local secrets", checkLocalSecrets(deployment)],
    ["secrets", checkSecrets(deployment, needs)],
    ...each("secrets", checkReplacedSecrets(deployment, needs.requiredSecrets)),
    ...each("values", faults),
    ...each("Redis", args.includes("--dry-run") ? [] : await checkRedis(settings, needs, shell)),
  ];
}

async function checkRedis(
  deployment: Deployment,
  { isStrict }: DeployRequirements,
  shell: NodeJS.ProcessEnv,
): Promise<ConfigIssue[]> {
  const check = async (isBinding: boolean) => {
    const entries = Object.entries(deployment.known).filter(
      ([, { source }]) => (isStrict || source !== "shell") === isBinding,
    );
    const part = { ...deployment, known: Object.fromEntries(entries) };
    // A faulty address is not worth a request, and may not be the deployment's at all.
    if (checkValues(part, { isStrict }).length > 0) return [];
    const issues = await checkDatabases(redisDatabases(valuesOf(part)), shell, { isStrict });
    return issues.map((issue) => ({ ...issue, isError: issue.isError && isBinding }));
  };
  return (await Promise.all([check(true), check(false)])).flat();
}
