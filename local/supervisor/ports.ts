/**
 * @module
 * Which port serves what. Everything listens on 127.0.0.1; `host-forwarding.ts` adds other addresses. Two options decide all ports,
 * so that several stacks can run side by side.
 * The Worker has `--port`, `wrangler dev` the port after it, further isolates the next two.
 *
 * | from `--redis-port` | serves |
 * |---|---|
 * | + 0 … 12 | RESP of the redis-servers, in the order of `topology.ts` |
 * | + 13 … 25 | redis-http of the same nodes |
 * | + 26 | neon-http |
 * | + 27 | faults and process control |
 * | + 28 … 31 | replication relays, one a replica |
 */
import { createServer } from "node:net";
import { suggestCommand, type TypedCommand } from "../command/suggest-command.ts";

export const REDIS_PORTS = 32;
export const WORKER_PORTS = 4;
/** The first one has the base port, `wrangler dev` the one after it. */
export const ISOLATES_MAX = WORKER_PORTS - 1;
const NODES_MAX = 13;
const PORT_MIN = 1024;
const PORT_MAX = 65_535;

export interface PortBases {
  readonly port: number;
  readonly redisPort: number;
}

export interface PortUse {
  readonly port: number;
  readonly use: string;
  readonly option: "--port" | "--redis-port";
}

export const respPort = (base: number, index: number): number => base + index;
export const redisHttpPort = (base: number, index: number): number => base + NODES_MAX + index;
export const sqlPort = (base: number): number => base + 2 * NODES_MAX;
export const controlPort = (base: number): number => base + 2 * NODES_MAX + 1;
export const relayPort = (base: number, index: number): number => base + 2 * NODES_MAX + 2 + index;
/** Of the Worker's isolates after the first one, which has the base port. */
export const isolatePort = (base: number, index: number): number => base + 2 + index;
/** `wrangler dev` beside a stack whose Worker has the base port. */
export const devPort = (base: number): number => base + 1;

/** What is wrong with `--port` and `--redis-port` themselves, or `null`. */
export function basesProblem({ port, redisPort }: PortBases): string | null {
  for (const [option, base, count] of [
    ["--port", port, WORKER_PORTS],
    ["--redis-port", redisPort, REDIS_PORTS],
  ] as const) {
    if (base < PORT_MIN || base + count - 1 > PORT_MAX) {
      return `${option} ${base} is out of range. Choose ${PORT_MIN} to ${PORT_MAX - count + 1}: the stack uses ${count} consecutive ports.`;
    }
  }
  if (port < redisPort + REDIS_PORTS && redisPort < port + WORKER_PORTS) {
    return `--port ${port} (the first of ${WORKER_PORTS} ports) and --redis-port ${redisPort} (the first of ${REDIS_PORTS}) overlap. Change one of them.`;
  }
  return null;
}

/** Those whose port is already in use, in the order given. */
export async function takenPorts(uses: readonly PortUse[]): Promise<readonly PortUse[]> {
  const taken = await Promise.all(uses.map(({ port }) => isTaken(port)));
  return uses.filter((_, index) => taken[index]);
}

/** More lines would say nothing new: most likely another stack is running. */
const NAMED_MAX = 4;

/** Names the ports, and a command that works: with all options of `typed`, and with ports that are free. */
export async function takenPortsAdvice(
  taken: readonly PortUse[],
  bases: PortBases,
  typed: TypedCommand,
): Promise<{ readonly lines: readonly string[]; readonly example: string | null }> {
  const lines = taken
    .slice(0, NAMED_MAX)
    .map(
      ({ port, use, option }) => `Port ${port} (${use}) is in use. Choose another with ${option}.`,
    );
  if (taken.length > NAMED_MAX) lines.push(`${taken.length - NAMED_MAX} more ports are in use.`);
  const changes: Record<string, number> = {};
  let moved = bases;
  if (taken.some(({ option }) => option === "--port")) {
    const port = await freePorts(WORKER_PORTS, bases.port + STEP, (port) => ({ ...moved, port }));
    if (port === null) return { lines, example: null };
    moved = { ...moved, port };
    changes["port"] = port;
  }
  if (taken.some(({ option }) => option === "--redis-port")) {
    const free = await freePorts(REDIS_PORTS, bases.redisPort + STEP, (redisPort) => ({
      ...moved,
      redisPort,
    }));
    if (free === null) return { lines, example: null };
    changes["redis-port"] = free;
  }
  return { lines, example: suggestCommand(typed, changes) };
}

/** The same advice as one text. */
export async function takenPortsMessage(
  ...args: Parameters<typeof takenPortsAdvice>
): Promise<string> {
  const { lines, example } = await takenPortsAdvice(...args);
  return [...lines, ...(example === null ? [] : [`For example: ${example}`])].join("\n");
}

const STEP = 100;
const STEPS_MAX = 100;

/**
 * The first of `count` free ports in a row, at `from` or some hundreds above; `null` if there are none. `basesOf` tells
 * which stack would use them.
 */
export async function freePorts(
  count: number,
  from: number,
  basesOf: (first: number) => PortBases,
): Promise<number | null> {
  for (let first = from; first < from + STEPS_MAX * STEP; first += STEP) {
    if (basesProblem(basesOf(first)) !== null) continue;
    if (await areFree(first, count)) return first;
  }
  return null;
}

export async function areFree(first: number, count: number): Promise<boolean> {
  const ports = Array.from({ length: count }, (_, index) => first + index);
  return !(await Promise.all(ports.map(isTaken))).includes(true);
}

/** Whether the port cannot be used: something listens on it, or the system refuses it. */
export function isTaken(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(true));
    server.listen({ port, host: "127.0.0.1", exclusive: true }, () => {
      server.close(() => resolve(false));
    });
  });
}
