import { basename } from "node:path";
import { type Project, usesCf, workerNames } from "../project/project.ts";

/**
 * Keeps `deploy`, which uploads this package's service, from replacing the Worker of the project that it runs in.
 *
 * @throws Error if one of `names` is the project's own Worker, in any of its environments
 */
export function rejectOwnWorker(project: Project | null, names: readonly string[]): void {
  if (project?.file == null) return;
  const { file } = project;
  // If the configuration is code, the name may be in a constant.
  const isInCode = (name: string) => usesCf(project) && file.text.split(/["'`]/).includes(name);
  const own = names.find((name) => workerNames(project).includes(name) || isInCode(name));
  if (own === undefined) return;
  throw new Error(
    `${own} is your own Worker (${basename(file.path)}), and this command would replace it with the edge-kv-patterns HTTP service. To deploy your Worker, run your deploy script or npx ${usesCf(project) ? "cf" : "wrangler"} deploy. To deploy the service beside it, pass another --name.`,
  );
}
