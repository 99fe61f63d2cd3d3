/**
 * @module
 * Assigns a role to each process. The local stack lists the PIDs of its Worker and its redis-servers, and its other
 * processes are recognized by their command line. The load generator includes its process's descendants.
 */
import type { StackFile } from "../../../local/stack/stack-file.ts";
import type { Role } from "../../run-file/schema.ts";
import type { ProcessInfo } from "./processes.ts";

export interface KnownProcesses {
  readonly labPid: number;
  readonly generatorPid: number | null;
  /** Workers that run beside the stack's own. */
  readonly extraWorkerPids?: readonly number[];
  /** `null` if the target is not a stack on this machine. */
  readonly stack: {
    readonly supervisorPid: number;
    readonly workerPid: number;
    readonly redis: readonly { readonly id: string; readonly pid: number }[];
  } | null;
}

export function getStackPids({ pid, worker, redis }: StackFile): KnownProcesses["stack"] {
  const pairs = redis.shards.flatMap(({ primary, replicas }) => [primary, ...replicas]);
  const servers = [redis.main, ...redis.nodes, ...pairs];
  return { supervisorPid: pid, workerPid: worker.pid, redis: servers };
}

export interface NamedProcess {
  readonly pid: number;
  readonly role: Role;
  readonly name: string;
}

const ROLES_BY_COMMAND: readonly (readonly [pattern: RegExp, role: Role, name: string])[] = [
  [/(?:redis|valkey)-server/, "redis", "redis-server"],
  [/neon-http/, "postgres", "neon-http"],
  [/postgres/, "postgres", "postgres"],
  [/redis-http|gateway/, "gateway", "redis-http"],
  [/workerd/, "worker", "workerd"],
  // This process starts workerd and watches it. No request passes through it.
  [/worker-host|wrangler|miniflare/, "supervisor", "worker host"],
];

export function nameProcesses(
  processes: readonly ProcessInfo[],
  knownProcesses: KnownProcesses,
): NamedProcess[] {
  const processesByPid = new Map<number, NamedProcess>();
  const name = (pid: number, role: Role, label: string) =>
    processesByPid.set(pid, { pid, role, name: label });
  if (knownProcesses.stack !== null) {
    const { supervisorPid, workerPid, redis } = knownProcesses.stack;
    for (const info of descendants(supervisorPid, processes)) {
      const [, role, label] =
        ROLES_BY_COMMAND.find(([pattern]) => pattern.test(info.command)) ?? [];
      name(info.pid, role ?? "supervisor", label ?? "other");
    }
    name(supervisorPid, "supervisor", "supervisor");
    name(workerPid, "worker", "workerd");
    for (const { pid } of descendants(workerPid, processes)) name(pid, "worker", "workerd");
    for (const { id, pid } of redis) name(pid, "redis", `redis ${id}`);
  }
  for (const pid of knownProcesses.extraWorkerPids ?? []) name(pid, "worker", "workerd");
  if (knownProcesses.generatorPid !== null) {
    name(knownProcesses.generatorPid, "generator", "generator");
    for (const { pid } of descendants(knownProcesses.generatorPid, processes))
      name(pid, "generator", "generator");
  }
  name(knownProcesses.labPid, "lab", "lab");
  const livePids = new Set(processes.map((info) => info.pid));
  return [...processesByPid.values()].filter((process) => livePids.has(process.pid));
}

/** All descendants of `pid`, each once. The list may contain a cycle if processes changed while it was read. */
function descendants(pid: number, processes: readonly ProcessInfo[]): ProcessInfo[] {
  const family = new Set([pid]);
  // Iterating over a Set also visits elements that are added during the iteration.
  for (const parent of family) {
    for (const info of processes) if (info.parentPid === parent) family.add(info.pid);
  }
  return processes.filter((info) => info.pid !== pid && family.has(info.pid));
}
