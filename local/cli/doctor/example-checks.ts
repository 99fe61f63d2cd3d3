/** @module Checks that a deployment does not serve the example routes of `init`. */
import { relative } from "node:path";
import { type Deployment, secretCommand } from "../preflight/deployment.ts";
import { COMPUTED_ENV, EXAMPLES_BINDING } from "../project/cf-config.ts";
import type { ConfigIssue } from "../project/config-checks.ts";
import { findOpenExamples, findOpenSignIn } from "../project/example-routes.ts";
import { setting, usesCf } from "../project/project.ts";
import { findUnparsed, type SourceFile } from "../project/sources.ts";
import { EXAMPLES_VARIABLE } from "../project/store-variables.ts";

export function checkSyntax(files: readonly SourceFile[]): ConfigIssue | null {
  const paths = findUnparsed(files).map(({ path }) => relative(".", path));
  if (paths.length === 0) return null;
  return {
    isError: false,
    problem: `Could not parse ${paths.join(", ")}, so the routes there were not checked.`,
    fix: "fix any syntax error, or check by hand that no example route is public",
  };
}

export function checkSignInExample(files: readonly SourceFile[]): ConfigIssue | null {
  const found = findOpenSignIn(files);
  if (found === undefined) return null;
  const problem = `route in ${relative(".", found.path)} lets anyone sign in as any user`;
  if (found.mayBeGuarded)
    return {
      isError: false,
      problem: `A ${problem}, unless middleware or a condition prevents that.`,
      fix: "make sure that only authorized callers reach the route, or check a password in it",
    };
  return {
    isError: true,
    problem: `The example ${problem}.`,
    fix: "check a password before it signs the user in, or remove the route. If it was ever deployed, also replace SESSION_SECRETS, which ends all sessions",
  };
}

function examplesWarning(fix: string): ConfigIssue {
  const problem = `${EXAMPLES_VARIABLE} is set for the deployment. If it is "true", the example routes are public, and the one for sessions signs anyone in as any user.`;
  return { isError: false, problem, fix };
}

export function checkExampleRoutes(
  deployment: Deployment,
  files: readonly SourceFile[],
): ConfigIssue | null {
  const { project, known, secrets } = deployment;
  const values = [
    known[EXAMPLES_VARIABLE]?.value,
    setting(project, "previews", "vars", EXAMPLES_VARIABLE),
  ];
  if (secrets?.includes(EXAMPLES_VARIABLE))
    return examplesWarning(
      `${secretCommand(deployment, "delete", EXAMPLES_VARIABLE)}\nIf it came from .dev.vars, also replace the other secrets from that file.`,
    );
  if (values.some((value) => String(value || false) !== "false"))
    return examplesWarning(
      usesCf(project)
        ? `remove it from the secrets file, and write this in ${COMPUTED_ENV}:\n${EXAMPLES_BINDING},`
        : "remove it from vars, --var and the secrets file: dev and createTestApp set it for you",
    );
  const paths = findOpenExamples(files).map((path) => relative(".", path));
  if (paths.length === 0) return null;
  return {
    isError: false,
    problem: `Anyone can call the example routes in ${paths.join(", ")}, and write to your stores through them.`,
    fix: "remove those routes, or put a middleware that checks access in front of each",
  };
}
