/**
 * @module
 * Starts the stores for `exec --stores-only`: empty instances of just the stores that the project's code uses, without
 * the service.
 */

import { commandText } from "../command/install-location.ts";
import { startStores } from "../dev/app-stores.ts";
import { STORE_VARIABLES } from "../dev/app-variables.ts";
import { neededStores } from "../project/app-needs.ts";
import { findProject, projectSources, unconfiguredProject } from "../project/project.ts";
import { reserveStackPorts } from "../supervisor/reserved-ports.ts";
import { workerBindings } from "../supervisor/worker/worker-bindings.ts";
import type { Run, RunStack } from "./run-stack.ts";

export async function startAppStores({ name, dir, stopped, say }: Run): Promise<RunStack> {
  const project = findProject() ?? unconfiguredProject(process.cwd());
  const needed = neededStores(projectSources(project), project);
  const stores = needed.filter((store) => store !== "redis-nodes");
  const { bases } = await reserveStackPorts();
  const { around, stop } = await startStores({
    dataDir: dir,
    stores,
    redisPort: bases.redisPort,
    typed: { usage: commandText("exec"), argv: [] },
    stopped,
    say,
  });
  // An empty value counts as unset, and overrides any production value in the user's shell.
  const absent = Object.entries(STORE_VARIABLES)
    .filter(([store]) => !stores.some((one) => one === store))
    .flatMap(([, names]) => names.map((one) => [one, ""]));
  const variables = { ...workerBindings(around, name), ...Object.fromEntries(absent) };
  return { variables: { ...variables, KEY: around.secrets.key }, stop };
}
