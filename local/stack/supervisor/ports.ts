/**
 * @module
 * The stack's port layout. Everything listens on 127.0.0.1, and `host-forwarding.ts` adds other addresses. Two options
 * determine all ports, so that several stacks can run side by side.
 *
 * The Worker listens on `--port`, `wrangler dev` on the next port, and additional isolates on the two after that.
 *
 * | from `--redis-port` | serves |
 * |---|---|
 * | + 0 … 12 | RESP of the redis-servers, in the order of `topology.ts` |
 * | + 13 … 25 | redis-http of the same nodes |
 * | + 26 | neon-http |
 * | + 27 | faults and process control |
 * | + 28 … 31 | replication relays, one per replica |
 */
import { createServer } from "node:net";
import { type Invocation, suggestCommand } from "../../command-support/suggest-command.ts";

export const REDIS_PORTS = 32;
export const WORKER_PORTS = 4;
/** One of the Worker's ports is reserved for `wrangler dev`. */
export const ISOLATES_MAX = WORKER_PORTS - 1;
const NODES_MAX = 13;
const PORT_MIN = 1024;
const PORT_MAX = 65_535;

export interface PortBases {
  readonly port: number;
  readonly redisPort: number;
}

/** Every command prefers the same ports, so that URLs copied from one command's output work with the others. */
export const DEFAULT_BASES: PortBases = { port: 8787, redisPort: 7400 };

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
/** The port of an additional isolate. The first isolate uses the base port. */
export const isolatePort = (base: number, index: number): number => base + 2 + index;

/** Checks that `--port` and `--redis-port` are in range and do not overlap. Returns the problem, or `null`. */
export function validatePortBases({ port, redisPort }: PortBases): string | null {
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

/** Returns the entries whose port is already in use, in their original order. */
export async function takenPorts(uses: readonly PortUse[]): Promise<readonly PortUse[]> {
  const taken = await Promise.all(uses.map(({ port }) => isPortInUse(port)));
  return uses.filter((_, index) => taken[index]);
}

/** The most ports in use that an error message lists. If there are more, another stack is most likely running. */
const LISTED_PORTS_MAX = 4;

/**
 * Describes the ports that are in use, and suggests a working command: `invocation` with all its options, but on free ports.
 */
export async function takenPortsAdvice(
  taken: readonly PortUse[],
  bases: PortBases,
  invocation: Invocation,
): Promise<{ readonly lines: readonly string[]; readonly example: string | null }> {
  const lines = taken
    .slice(0, LISTED_PORTS_MAX)
    .map(
      ({ port, use, option }) => `Port ${port} (${use}) is in use. Choose another with ${option}.`,
    );
  if (taken.length > LISTED_PORTS_MAX)
    lines.push(`${taken.length - LISTED_PORTS_MAX} more ports are in use.`);
  const changes: Record<string, number> = {};
  let suggestedBases = bases;
  if (taken.some(({ option }) => option === "--port")) {
    const port = await findFreePortRange(WORKER_PORTS, bases.port + SEARCH_STEP, (port) => ({
      ...suggestedBases,
      port,
    }));
    if (port === null) return { lines, example: null };
    suggestedBases = { ...suggestedBases, port };
    changes["port"] = port;
  }
  if (taken.some(({ option }) => option === "--redis-port")) {
    const free = await findFreePortRange(
      REDIS_PORTS,
      bases.redisPort + SEARCH_STEP,
      (redisPort) => ({
        ...suggestedBases,
        redisPort,
      }),
    );
    if (free === null) return { lines, example: null };
    changes["redis-port"] = free;
  }
  return { lines, example: suggestCommand(invocation, changes) };
}

/** Formats `takenPortsAdvice` as a single message. */
export async function takenPortsMessage(
  ...args: Parameters<typeof takenPortsAdvice>
): Promise<string> {
  const { lines, example } = await takenPortsAdvice(...args);
  return [...lines, ...(example === null ? [] : [`For example: ${example}`])].join("\n");
}

const SEARCH_STEP = 100;
const SEARCH_STEPS_MAX = 100;

/**
 * Finds `count` consecutive free ports, searching upwards from `from` in steps of 100. Returns the first of them, or
 * `null`. `toBases` builds the stack's port options for a candidate, so that they can be validated.
 */
export async function findFreePortRange(
  count: number,
  from: number,
  toBases: (first: number) => PortBases,
): Promise<number | null> {
  for (let first = from; first < from + SEARCH_STEPS_MAX * SEARCH_STEP; first += SEARCH_STEP) {
    if (validatePortBases(toBases(first)) !== null) continue;
    if (await arePortsFree(first, count)) return first;
  }
  return null;
}

export async function arePortsFree(first: number, count: number): Promise<boolean> {
  const ports = Array.from({ length: count }, (_, index) => first + index);
  return !(await Promise.all(ports.map((port) => isPortInUse(port)))).includes(true);
}

/** Whether the port is unusable, because something is listening on it or the system denies access. */
export function isPortInUse(port: number, host = "127.0.0.1"): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(true));
    server.listen({ port, host, exclusive: true }, () => {
      server.close(() => resolve(false));
    });
  });
}
