/** @module If a Worker has routes, `wrangler dev` gives every request the first route's hostname instead of localhost. */
import { asList, asText, valueAt } from "../project/config-file.ts";
import type { Invocation } from "../project/invocation.ts";
import { type Project, setting } from "../project/project.ts";
import { getOption } from "../project/shell-commands.ts";
import { EXAMPLES_VARIABLE } from "../project/store-variables.ts";
import type { VariablesFile } from "./app-variables.ts";
import { ownValue } from "./app-workers.ts";

function firstRoute(project: Project): string | undefined {
  const route = setting(project, "route") ?? asList(setting(project, "routes"))[0];
  return asText(valueAt(route, "pattern") ?? route);
}

/**
 * The guard of the examples rejects a route's hostname. These arguments turn the examples on without writing "true" to
 * a file that could be uploaded.
 */
export function examplesArguments(project: Project, variables: NodeJS.Dict<string>): string[] {
  return firstRoute(project) !== undefined && variables[EXAMPLES_VARIABLE] === "local"
    ? ["--var", `${EXAMPLES_VARIABLE}:true`]
    : [];
}

/** Returns a warning if the Worker will set its session cookie for a domain that the browser is not on. */
export function cookieDomainWarning(
  { project, host, args }: Invocation,
  file: VariablesFile,
): string | null {
  const domain = ownValue({ project, file }, "SESSION_COOKIE_DOMAIN")?.replace(/^\./, "");
  const upstream =
    getOption(args, "--host", "--local-upstream") ??
    asText(setting(project, "dev", "host")) ??
    getOption(args, "--route", "--routes") ??
    firstRoute(project);
  const hostname = upstream?.replace(/^(?:https?:\/\/)?(?:\*\.?)?|[:/].*/g, "");
  if (host !== "wrangler" || domain === undefined || hostname === undefined) return null;
  if (!`.${hostname}`.toLowerCase().endsWith(`.${domain.toLowerCase()}`)) return null;
  return `Wrangler gives every request the hostname ${hostname}, so the session cookie is set for ${domain}, and a browser on localhost drops it. To stay signed in, set dev.host to "localhost" in your Wrangler configuration.`;
}
