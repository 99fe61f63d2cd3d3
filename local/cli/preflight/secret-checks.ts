/** @module Checks which secrets the Worker will have after a deploy. */
import { stripVTControlCharacters } from "node:util";
import { partNames, SPLITTABLE_LISTS } from "../../../shared/config/split-variables.ts";
import { commandText } from "../../command-support/install-location.ts";
import { cfWorkerName, withNameNote } from "../project/cf-config.ts";
import type { ConfigIssue } from "../project/config-checks.ts";
import { asList, valueAt } from "../project/config-file.ts";
import { type Project, setting, usesCf } from "../project/project.ts";
import { type Deployment, isSet, MAIN_SECRETS, secretCommand } from "./deployment.ts";

/** The arguments of `make-secret`, for the secrets that it generates. */
const GENERATED_SECRETS: Readonly<Record<string, string>> = {
  API_KEYS: "API_KEYS --scopes read,write,admin,operator",
  SESSION_SECRETS: "SESSION_SECRETS",
};

type Needs = Readonly<Record<"secrets" | "requiredSecrets", readonly string[]>>;

export function checkSecrets(deployment: Deployment, needs: Needs): ConfigIssue | null {
  const { project, args, known, secrets } = deployment;
  // An empty value in the file has a finding of its own.
  const missing = needs.secrets.filter(
    (name) => !isSet(deployment, name) && known[name]?.source !== "secrets file",
  );
  if (missing.length === 0) return null;
  const isRequired = missing.some((name) => needs.requiredSecrets.includes(name));
  // A Worker that needs no secret deploys without being reminded of the optional ones.
  const isOptional = needs.requiredSecrets.length === 0 && !args.includes("--temporary");
  if (isOptional && args.length > 0) return null;
  if (secrets === null) return uncheckedSecrets(deployment, missing, isRequired);
  const commands = missing.map((name) =>
    withGeneratedValue(name, secretCommand(deployment, "put", name)),
  );
  return {
    isError: isRequired,
    problem: `The deployed Worker lacks ${missing.join(", ")}.${secretsStoreNote(project, missing)}`,
    // The commands would change the Worker of that name in the user's own account, not in the temporary one.
    fix: args.includes("--temporary")
      ? "deploy with --secrets-file"
      : ["run these commands, or deploy with --secrets-file:", ...commands].join("\n"),
  };
}

function uncheckedSecrets(
  { project, args, listingError }: Deployment,
  names: readonly string[],
  isRequired: boolean,
): ConfigIssue {
  const unchecked = `Not checked: ${names.join(", ")}.`;
  if (listingError !== null) {
    const lines = stripVTControlCharacters(listingError).split("\n");
    const reason = lines.find((line) => line.includes("ERROR")) ?? lines.join("\n");
    return {
      isError: isRequired && args.length > 0,
      problem: `${unchecked} Wrangler could not list the Worker's secrets: ${reason.replace(/.*\[ERROR\]/, "").trim()}`,
      fix: "sign in with npx wrangler login",
    };
  }
  if (!usesCf(project))
    return {
      isError: false,
      problem: `${unchecked} A dry run does not query Cloudflare.`,
      fix: "set them before you deploy, or check them here with --secrets-file",
    };
  const worker = cfWorkerName(project.config);
  const commands = names.map((name) =>
    withGeneratedValue(
      name,
      `npx cf workers secrets update ${name} --worker ${worker} --type secret_text`,
    ),
  );
  return {
    isError: false,
    problem: `${unchecked} doctor lists secrets only through Wrangler.`,
    fix: [
      "set only those that the Worker lacks, because each command replaces the current value, or deploy with --secrets-file:",
      ...withNameNote(commands),
    ].join("\n"),
  };
}

/** Pipes a new value into `command` if this package generates the secret. Otherwise the command prompts for it. */
function withGeneratedValue(name: string, command: string): string {
  const generated = GENERATED_SECRETS[name];
  if (generated === undefined) return command;
  return `${commandText("make-secret")} ${generated} | ${command}`;
}

/** Explains why a secret counts as missing although the configuration binds its name. */
function secretsStoreNote(project: Project, missing: readonly string[]): string {
  const bindings = asList(setting(project, "secrets_store_secrets"));
  const bound = missing.filter((name) => bindings.some((one) => valueAt(one, "binding") === name));
  return bound.length === 0
    ? ""
    : ` Secrets Store bindings are not supported, so first remove ${bound.join(", ")} from secrets_store_secrets.`;
}

/** Checks what the secrets file does to the secrets that Cloudflare already has. */
export function checkReplacedSecrets(
  deployment: Deployment,
  required: readonly string[],
): ConfigIssue[] {
  const { known, secrets } = deployment;
  const isInFile = (name: string) => known[name]?.source === "secrets file";
  const isDeployed = (name: string) => secrets?.includes(name) === true;
  const remove = (name: string) => secretCommand(deployment, "delete", name);
  // An empty value left over from a template must not disconnect a store that is in use.
  const emptied = MAIN_SECRETS.filter((name) => isInFile(name) && !isSet(deployment, name))
    .filter((name) => required.includes(name) || isDeployed(name))
    .map((name) => ({
      isError: true,
      problem: `${name} is empty.`,
      fix: `correct it in the secrets file${required.includes(name) ? "" : `. To deploy without it, first run: ${remove(name)}`}`,
    }));
  // An API key that was removed from the file could stay valid in a later part of the list.
  const leftovers = SPLITTABLE_LISTS.flatMap((list) => {
    const start = partNames(list).findIndex(isInFile);
    const [first, ...later] = start === -1 ? [] : partNames(list).slice(start);
    return later
      .filter((name) => isDeployed(name) && known[name] === undefined)
      .map((name) => ({
        isError: true,
        problem: `${name} is still set at Cloudflare, and the Worker reads it together with ${first} from the secrets file.`,
        fix: `add ${name} to the file, or delete it: ${remove(name)}`,
      }));
  });
  return [...emptied, ...leftovers];
}
