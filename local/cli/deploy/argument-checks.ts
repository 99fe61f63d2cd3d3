/**
 * @module
 * Checks the arguments of `deploy`: options on the wrong side of a `--`, and a name that would replace the user's own
 * Worker.
 */
import { basename } from "node:path";
import { type Project, usesCf, workerNames } from "../project/project.ts";

/**
 * In `npm run deploy --dry-run`, npm consumes the option and runs the script without it, which would be a real deploy.
 *
 * @param absentOptions the command's options that it did not receive
 */
export function rejectOptionsTakenByNpm(
  absentOptions: readonly string[],
  env: NodeJS.ProcessEnv,
): void {
  const consumedOption = absentOptions.find((name) => {
    const value = env[`npm_config_${name.replaceAll("-", "_")}`] ?? "";
    return value !== "" && value !== "false";
  });
  if (consumedOption === undefined) return;
  throw new Error(
    `npm took --${consumedOption} as its own option, and did not pass it on. Put -- before the options: npm run deploy -- --${consumedOption}`,
  );
}

/** These options select what is deployed, so the checks depend on them. */
const TARGETING_OPTIONS = ["--env", "-e", "--secrets-file"];

/** @param passedOn the arguments for wrangler */
export function uncheckedOptionNotes(passedOn: readonly string[]): readonly string[] {
  return TARGETING_OPTIONS.filter((name) => passedOn.some((one) => one.split("=")[0] === name)).map(
    (name) =>
      `${name} after -- goes to wrangler only, so the checks ignore it. Put it before the --.`,
  );
}

/**
 * Keeps `deploy`, which uploads this package's service, from replacing the Worker of the project that it runs in.
 *
 * @throws Error if one of `names` is the project's own Worker, in any of its environments
 */
export function rejectOwnWorker(project: Project | null, names: readonly string[]): void {
  if (project?.file == null) return;
  const { file } = project;
  // If the configuration is a script, the Worker's name may be in a constant, so search all of its string literals.
  const isInCode = (name: string) => usesCf(project) && file.text.split(/["'`]/).includes(name);
  const ownWorkerName = names.find((name) => workerNames(project).includes(name) || isInCode(name));
  if (ownWorkerName === undefined) return;
  throw new Error(
    `${ownWorkerName} is your own Worker (${basename(file.path)}), and this command would replace it with the edge-kv-patterns HTTP service. To deploy your Worker, run your deploy script or npx ${usesCf(project) ? "cf" : "wrangler"} deploy. To deploy the service beside it, pass another --name.`,
  );
}
