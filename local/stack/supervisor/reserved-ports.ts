/**
 * @module
 * Reserves ports for the stacks and servers that the lab, the benchmarks and the tests start for themselves.
 *
 * A port that is free now may be taken before the server listens, or while it restarts. A process therefore reserves a
 * whole block of ports by listening on the last one, which only one process can do and which the system frees when it
 * exits. The blocks lie below the ephemeral port range.
 */
import { createServer, type Server } from "node:net";
import { arePortsFree, DEFAULT_BASES, type PortBases, REDIS_PORTS, WORKER_PORTS } from "./ports.ts";

const FIRST_PORT = 12_000;
const BLOCK_COUNT = 83;
/**
 * When a port is in use, a stack probes the ports 100 and 200 higher to suggest them. The block is large enough to
 * include those.
 */
const PORTS_PER_BLOCK = 250;

export interface ReservedPorts {
  readonly bases: PortBases;
  /** Releases the ports. Otherwise they stay reserved until this process exits. */
  release(): void;
}

/** Reserves the ports for one stack. Rejects with a user-facing error if no block is free. */
export async function reserveStackPorts(): Promise<ReservedPorts> {
  for (let block = 0; block < BLOCK_COUNT; block += 1) {
    const first = FIRST_PORT + block * PORTS_PER_BLOCK;
    const holder = await listenOn(first + PORTS_PER_BLOCK - 1);
    if (holder === null) continue;
    const release = () => void holder.close();
    if (await arePortsFree(first, REDIS_PORTS + WORKER_PORTS))
      return { bases: { redisPort: first, port: first + REDIS_PORTS }, release };
    release();
  }
  const last = FIRST_PORT + BLOCK_COUNT * PORTS_PER_BLOCK - 1;
  throw new Error(
    `There are not enough free ports between ${FIRST_PORT} and ${last}. Stop other stacks or test runs, then try again.`,
  );
}

/**
 * Reserves the stores' default ports until this process exits, by listening on the port below them. Returns false if
 * another process has reserved them. Call it before you probe them, because a probe briefly occupies its port.
 */
export async function reserveDefaultPorts(): Promise<boolean> {
  return (await listenOn(DEFAULT_BASES.redisPort - 1)) !== null;
}

const singlePorts = generateReservedPorts();

/** Reserves a free port. No other call, in any process, gets the same port until this process exits. */
export async function reservePort(): Promise<number> {
  const { done, value } = await singlePorts.next();
  if (done)
    throw new Error("There is no free port. Stop other stacks or test runs, then try again.");
  return value;
}

async function* generateReservedPorts(): AsyncGenerator<number, void> {
  for (;;) {
    const first = (await reserveStackPorts()).bases.redisPort;
    for (let port = first; port < first + PORTS_PER_BLOCK - 1; port += 1) {
      if (await arePortsFree(port, 1)) yield port;
    }
  }
}

function listenOn(port: number): Promise<Server | null> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once("error", () => resolve(null));
    server.listen({ port, host: "127.0.0.1", exclusive: true }, () => resolve(server.unref()));
  });
}
