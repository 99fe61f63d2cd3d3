/** @module Keeps the environments of a Worker from sharing their data in Redis and Postgres. */
import type { ConfigIssue } from "./config-checks.ts";
import {
  declaresSecret,
  environmentNames,
  type Project,
  settingPath,
  usesCf,
  variable,
} from "./project.ts";

/**
 * Only production may leave `INSTANCE` unset. That is taken to be the environment with such a name, or else the top
 * level. The real one may have any name, so the advice always says first how to keep the data.
 *
 * @param mayHaveData if true, the user must choose the value, because a new one would hide that data
 */
export function checkInstance(
  project: Project,
  { mayHaveData }: { readonly mayHaveData: boolean },
): ConfigIssue | null {
  const { environment } = project;
  const declared = environmentNames(project);
  const production = [...declared, environment].find((name) => /^prod(uction)?$/i.test(name ?? ""));
  if (environment === production || usesCf(project) || declaresSecret(project, "INSTANCE"))
    return null;
  const valueIn = (name: string | undefined, key = "INSTANCE") =>
    variable({ ...project, environment: name }, key);
  // An environment that is not declared runs with the variables of the top level.
  const isDeclared = environment === undefined || declared.includes(environment);
  const own = isDeclared ? valueIn(environment) : undefined;
  const subject = environment === undefined ? "The top level" : `The environment ${environment}`;
  const risk =
    "Environments that share it and a database change each other's data and consume each other's messages.";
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
  const path = [...settingPath(project, "vars"), "INSTANCE"];
  if (!mayHaveData) return { isError: true, problem, fix: [{ path, value }] };
  const place = environment === undefined ? "vars" : `env.${environment}.vars`;
  return {
    isError: true,
    problem,
    fix: `Set INSTANCE in ${place}. If this is production, or has its own database, keep its data with its present value: "${present}", unless a secret or the dashboard sets another. Otherwise use "${value}", which starts empty.`,
  };
}
