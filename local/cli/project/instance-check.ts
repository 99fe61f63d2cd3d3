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
 * Only production may leave `INSTANCE` unset. That is the environment with such a name, or else the top level. Any
 * other can set it to `main`, which keeps the data in a database of its own reachable.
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
  const risk = "On production's database, it would change its data and consume its messages.";
  if (own !== undefined) {
    const url = "UPSTASH_REDIS_REST_URL";
    if (own !== valueIn(production) || valueIn(environment, url) !== valueIn(production, url))
      return null;
    return {
      isError: false,
      problem: `${subject} has production's INSTANCE. ${risk}`,
      fix: "Give it another value, unless it has its own database: a new value hides its present data.",
    };
  }
  const present = valueIn(environment) ?? "main";
  const others = [undefined, ...declared].filter((name) => name !== environment);
  if (!others.some((name) => (valueIn(name) ?? "main") === present)) return null;
  const problem = `${subject} does not set INSTANCE. ${risk}`;
  const value = [valueIn(production), environment ?? "development"].filter(Boolean).join("-");
  const path = [...settingPath(project, "vars"), "INSTANCE"];
  if (!mayHaveData) return { isError: true, problem, fix: [{ path, value }] };
  const place = environment === undefined ? "vars" : `env.${environment}.vars`;
  return {
    isError: true,
    problem,
    fix: `Set INSTANCE in ${place} to "${value}", which starts empty. If it has its own database, set "${present}" instead, because a new value hides its present data.`,
  };
}
