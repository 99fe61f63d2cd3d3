/**
 * @module
 * Decides when a local database in a Worker's `vars` stays in use. Versions before 0.13.0 did not search shared code,
 * so such code has its data there, and a new store would hide it.
 */
import { neededStores, STORES, type Store } from "../project/app-needs.ts";
import { hostsIn, isLocalHost } from "../project/local-hosts.ts";
import { type Project, variable } from "../project/project.ts";
import { STORE_VARIABLES } from "../project/store-variables.ts";
import { type AppWorker, ownSources, usesPackageDirectly } from "./app-workers.ts";

/** Such as `db`, the name of a neighboring container. */
const SINGLE_LABEL = /^[\w-]+$/;

export interface WorkerGroup extends AppWorker {
  /** The Workers that run beside the one that receives the requests. */
  readonly others: readonly AppWorker[];
  /** Set by `--with`. */
  readonly requested: readonly Store[];
}

/** Workers that read the same variables file keep their databases only together, or one could reach a hosted one. */
export function keepsOwnDatabase(worker: AppWorker, store: Store, group: WorkerGroup): boolean {
  return [group, ...group.others]
    .filter(({ file }) => file.path === worker.file.path)
    .every(({ project }) => canKeep(project, store, group));
}

/** The names of the variables that point to the databases that the Worker keeps. */
export function keptVariables(worker: AppWorker, group: WorkerGroup): string[] {
  return STORES.flatMap((store) =>
    keepsOwnDatabase(worker, store, group) ? STORE_VARIABLES[store] : [],
  );
}

function canKeep(project: Project, store: Store, group: WorkerGroup): boolean {
  const isHosted = (name: string) => variable(project, name) && !hasLocalAddress(project, name);
  if (store !== "postgres" && STORE_VARIABLES["redis-nodes"].some(isHosted)) return false;
  // Without nodes, the ring, the quorum and the shards have their data in the main Redis.
  if (store === "redis-nodes" && canKeep(project, "redis", group)) return true;
  return (
    STORE_VARIABLES[store].some((name) => hasLocalAddress(project, name)) &&
    isOnlyForSharedCode(project, store, group)
  );
}

/** Whether the Worker would not get this store if shared code were not searched. */
export function isOnlyForSharedCode(project: Project, store: Store, group: WorkerGroup): boolean {
  const includesStore = (stores: readonly Store[]) =>
    stores.includes(store) || (store === "redis" && stores.includes("redis-nodes"));
  if (includesStore(group.requested)) return false;
  const others = group.others.map((other) => other.project);
  const directUsers = [group.project, ...others.filter(usesPackageDirectly)];
  if (!directUsers.includes(project)) return true;
  // For these Workers, a Redis in `vars` is replaced whether or not the code uses it.
  if (store === "redis" && variable(project, "UPSTASH_REDIS_REST_URL")) return false;
  return !directUsers.some((user) => includesStore(neededStores(ownSources(user), user)));
}

/** Whether a variable in `vars` has an address that a deployment cannot reach. */
export function hasLocalAddress(project: Project, name: string): boolean {
  return hostsIn(variable(project, name) ?? "").some(
    (host) => isLocalHost(host) || SINGLE_LABEL.test(host),
  );
}
