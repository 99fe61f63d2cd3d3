/** @module Finds the user's bindings that have a name which the package needs. Wrangler rejects a name that is used twice. */
import { STORE_SETTINGS } from "./app-needs.ts";
import type { ConfigIssue, Requirements } from "./config-checks.ts";
import { asText, isTable, valueAt } from "./config-file.ts";
import { bindingName, environmentNames, type Project, setting, usesCf } from "./project.ts";

/** The sections whose bindings have a `name` instead of a `binding`. */
const NAMED_SECTIONS = ["durable_objects", "ratelimits", "send_email", "unsafe", "logfwdr"];

export function checkTakenNames(project: Project, needs: Requirements): ConfigIssue | null {
  if (usesCf(project)) return null;
  const { config, environment = "" } = project;
  const own = environmentNames(project).includes(environment)
    ? valueAt(config, "env", environment)
    : config;
  const variables = [
    "INSTANCE",
    ...needs.movable.map(({ id }) => STORE_SETTINGS[id]),
    ...needs.secrets,
  ];
  const objects = needs.objects.map(bindingName);
  const neededIn = (section: string) => {
    if (section === "vars") return objects;
    // The check of the secrets explains the Secrets Store.
    if (section === "secrets_store_secrets" || section === "env" || section === "previews")
      return [];
    return section === "durable_objects" ? variables : [...variables, ...objects];
  };
  const taken = [own, setting(project, "previews")]
    .flatMap((scope) => Object.entries(isTable(scope) ? scope : {}))
    .flatMap(([section, value]) =>
      listNames(section, value)
        .filter((name) => neededIn(section).includes(name))
        .map((name) => `${name} in ${section}`),
    );
  if (taken.length === 0) return null;
  return {
    isError: true,
    problem: `This package needs the name of your binding ${[...new Set(taken)].join(", ")}.`,
    fix: "Rename that binding, in the configuration and in your code. Its data stays.",
  };
}

function listNames(section: string, value: unknown): string[] {
  if (typeof value !== "object" || value === null) return [];
  if (section === "vars") return Object.keys(value);
  const name = asText(valueAt(value, NAMED_SECTIONS.includes(section) ? "name" : "binding"));
  return name ? [name] : Object.values(value).flatMap((one) => listNames(section, one));
}
