/**
 * @module
 * Collects what is known about a deploy. Cloudflare does not reveal the values of secrets, so one that is set there
 * counts as present, and its value is known only if the shell has it too.
 */
import { relative, resolve } from "node:path";
import { partNames, SPLITTABLE_LISTS } from "../../../shared/config/split-variables.ts";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { configIn } from "../project/locate.ts";
import { type Project, setting, usesCf, variable } from "../project/project.ts";
import { getOption, optionVariables } from "../project/shell-commands.ts";
import { STORE_VARIABLES } from "../project/store-variables.ts";
import { listSecrets } from "./wrangler.ts";

export type Source = "shell" | "configuration" | "--var option" | "secrets file";

type Values = Readonly<Record<string, string>>;

export interface Deployment {
  /** The Worker's configuration, with the environment to deploy. */
  readonly project: Project;
  /** The arguments of the deploy command. Empty if there is none, as for a plain `doctor`. */
  readonly args: readonly string[];
  /** The values that this deploy uploads, and those of the shell. */
  readonly known: Readonly<Record<string, { readonly value: string; readonly source: Source }>>;
  /** The names of the secrets that are set at Cloudflare, or null if they are unknown. */
  readonly secrets: readonly string[] | null;
  /** Wrangler's output, if it failed to list them. */
  readonly listingError: string | null;
}

/** The secrets of a deployment with all ten patterns. */
export const MAIN_SECRETS: readonly string[] = [
  ...STORE_VARIABLES.redis,
  "DATABASE_URL",
  "API_KEYS",
  "SESSION_SECRETS",
];

/** Variables that only make sense together. A group is taken from the shell either entirely or not at all. */
const SHELL_GROUPS: readonly (readonly string[])[] = [
  STORE_VARIABLES.redis,
  ["DATABASE_URL"],
  ["SESSION_SECRETS"],
  ...SPLITTABLE_LISTS.map(partNames),
];

export interface Inputs {
  readonly args: readonly string[];
  /** The contents of the secrets file. */
  readonly file: Values;
  readonly shell: NodeJS.ProcessEnv;
}

export async function readDeployment(project: Project, inputs: Inputs): Promise<Deployment> {
  const { args } = inputs;
  const deployment = { project, args, known: knownValues(project, inputs), listingError: null };
  if (args.includes("--dry-run") || usesCf(project)) return { ...deployment, secrets: null };
  // `secret list --temporary` would create the account, and accept its terms without the prompt that the upload shows.
  if (args.includes("--temporary")) return { ...deployment, secrets: [] };
  const config = project.file === null ? [] : ["--config", project.file.path];
  const listed = await listSecrets(project.dir, [...targetOptions(deployment), ...config]);
  return "names" in listed
    ? { ...deployment, secrets: listed.names }
    : { ...deployment, secrets: null, listingError: listed.diagnostics };
}

/** The shell is used only for variables that the deploy does not upload. */
function knownValues(project: Project, { args, file, shell }: Inputs): Deployment["known"] {
  const from = (
    source: Source,
    names: readonly string[],
    read: (name: string) => string | undefined,
  ) =>
    names.flatMap((name) => {
      const value = read(name);
      return value === undefined ? [] : [[name, { value, source }] as const];
    });
  const options = optionVariables(args);
  const uploaded = Object.fromEntries([
    ...from("configuration", Object.keys(asRecord(setting(project, "vars"))), (name) =>
      variable(project, name),
    ),
    ...from("--var option", Object.keys(options), (name) => options[name]),
    ...from("secrets file", Object.keys(file), (name) => file[name]),
  ]);
  const others = SHELL_GROUPS.filter((group) => !group.some((name) => name in uploaded)).flat();
  return {
    ...Object.fromEntries(from("shell", others, (name) => shell[name] || undefined)),
    ...uploaded,
  };
}

/** The known values, by name. */
export function valuesOf({ known }: Pick<Deployment, "known">): Values {
  return Object.fromEntries(Object.entries(known).map(([name, { value }]) => [name, value]));
}

/** Whether the variable will be set at Cloudflare after this deploy. A list is set if any of its parts is. */
export function isSet({ secrets, known }: Deployment, name: string): boolean {
  return partNames(name).some((part) => {
    const { value = "", source = "shell" } = known[part] ?? {};
    return source === "shell" ? secrets?.includes(part) === true : value.trim() !== "";
  });
}

/** Whether a secret or an option sets the variable, which the configuration then does not show. */
export function isSetElsewhere(deployment: Deployment, name: string): boolean {
  return isSet(deployment, name) && deployment.known[name]?.source !== "configuration";
}

/** Builds the `npx wrangler secret …` command for this deployment's Worker. `put` prompts for the value. */
export function secretCommand(
  deployment: Deployment,
  action: "put" | "delete",
  name: string,
): string {
  const path = deployment.project.file?.path;
  const isDefault = path === undefined || path === configIn(resolve());
  const config = isDefault ? [] : ["--config", relative(".", path)];
  return ["npx wrangler secret", action, name, ...targetOptions(deployment), ...config].join(" ");
}

function targetOptions({ project, args }: Pick<Deployment, "project" | "args">): string[] {
  const name = getOption(args, "--name");
  return [
    ...(project.environment === undefined ? [] : ["--env", project.environment]),
    ...(name === undefined ? [] : ["--name", name]),
  ];
}
