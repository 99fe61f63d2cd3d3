/**
 * @module
 * Ports for a stack or a server that a program starts for itself: the lab, the bench, the tests.
 *
 * A port that is free now may be taken before the server listens, or while it restarts. So a process first reserves a block
 * of ports: it listens on the last one, which the system gives to one process only and frees when that ends. The blocks lie
 * below the ports that systems hand out by themselves.
 */
import { createServer, type Server } from "node:net";
import { areFree, type PortBases, REDIS_PORTS, WORKER_PORTS } from "./ports.ts";

const FIRST_PORT = 12_000;
const BLOCKS = 83;
/** A stack that finds a port in use tries those 100 and 200 above, to suggest them: they are in its block, too. */
const BLOCK_PORTS = 250;

export interface ReservedPorts {
  readonly bases: PortBases;
  /** Otherwise they stay reserved until this process ends. */
  release(): void;
}

/** The ports of one stack. Rejects with a text for users when no block is free. */
export async function reserveStackPorts(): Promise<ReservedPorts> {
  for (let block = 0; block < BLOCKS; block += 1) {
    const first = FIRST_PORT + block * BLOCK_PORTS;
    const holder = await listenOn(first + BLOCK_PORTS - 1);
    if (holder === null) continue;
    const release = () => void holder.close();
    if (await areFree(first, REDIS_PORTS + WORKER_PORTS))
      return { bases: { redisPort: first, port: first + REDIS_PORTS }, release };
    release();
  }
  const last = FIRST_PORT + BLOCKS * BLOCK_PORTS - 1;
  throw new Error(
    `There are not enough free ports between ${FIRST_PORT} and ${last}. Stop other stacks or test runs, then try again.`,
  );
}

const singlePorts = portsOfOwnBlocks();

/** A free port that no other call gets, here or in another process, until this process ends. */
export async function reservePort(): Promise<number> {
  const { done, value } = await singlePorts.next();
  if (done)
    throw new Error("There is no free port. Stop other stacks or test runs, then try again.");
  return value;
}

async function* portsOfOwnBlocks(): AsyncGenerator<number, void> {
  for (;;) {
    const first = (await reserveStackPorts()).bases.redisPort;
    for (let port = first; port < first + BLOCK_PORTS - 1; port += 1) {
      if (await areFree(port, 1)) yield port;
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
