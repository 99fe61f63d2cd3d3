/**
 * @module
 * `--host`: lets other containers and machines reach a stack. Its processes listen on 127.0.0.1 as always, and reach each
 * other there. This module listens on the same ports of the other address, and passes every connection on.
 */
import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { networkInterfaces } from "node:os";
import type { OptionSpec } from "../command/command-line.ts";
import { LOOPBACK } from "./worker/worker-bindings.ts";

const EVERYWHERE = "0.0.0.0";

export const HOST_OPTION = {
  kind: "text",
  value: "HOST",
  help: `also listen on this host name or address, for other containers; ${EVERYWHERE} means all interfaces`,
  problem: (value) =>
    /^[\w.-]+$/.test(value) ? null : `takes only a host name or an IPv4 address, not "${value}".`,
} as const satisfies OptionSpec;

export interface OpenHost {
  /** For the addresses that users get. */
  readonly name: string;
  /** What the user must know; `null` when only 127.0.0.1 is served. */
  readonly notice: string | null;
  /** Ends open connections at once. */
  close(): void;
}

/**
 * Rejects with a text for users, and with nothing left open.
 *
 * @param portOptions those that choose the ports
 */
export async function openHost(
  given: string | null,
  ports: readonly number[],
  portOptions = "--port and --redis-port",
): Promise<OpenHost> {
  const host = given ?? LOOPBACK;
  const servers: Server[] = [];
  const sockets = new Set<Socket>();
  const close = () => {
    for (const server of servers) server.close();
    for (const socket of sockets) socket.destroy();
  };
  try {
    const { name, addresses } = await resolveHost(host);
    for (const address of addresses) {
      for (const port of ports) {
        const server = createServer(TCP, (client) => passOn(client, port, sockets));
        servers.push(server);
        await once(server.listen(port, address), "listening");
      }
    }
    const notice = `Also serving ${addresses.join(", ")}, without encryption. Access to data still requires the key, a token or the password.`;
    return { name, notice: addresses.length === 0 ? null : notice, close };
  } catch (error) {
    close();
    const { code, port, message } = error as NodeJS.ErrnoException & { readonly port?: number };
    throw new Error(
      code === "EADDRINUSE"
        ? `Port ${port} on ${host} is in use. Choose another with ${portOptions}.`
        : `--host ${host} cannot be used (${code ?? message}). Pass a host name or an IPv4 address of this machine, or ${EVERYWHERE}.`,
    );
  }
}

/** `addresses`: where to listen beside 127.0.0.1. For all of them users get 127.0.0.1, as a published port is reached. */
export async function resolveHost(
  host: string,
  interfaces = networkInterfaces,
): Promise<{ readonly name: string; readonly addresses: readonly string[] }> {
  const { address } = await lookup(host, { family: 4 });
  if (address === LOOPBACK) return { name: host, addresses: [] };
  if (address !== EVERYWHERE) return { name: host, addresses: [address] };
  // 0.0.0.0 itself cannot have a port that 127.0.0.1 has.
  const all = Object.values(interfaces()).flatMap((ofOne = []) => ofOne);
  const others = all.filter((one) => one.family === "IPv4" && one.address !== LOOPBACK);
  return { name: LOOPBACK, addresses: [...new Set(others.map((one) => one.address))] };
}

const TCP = { allowHalfOpen: true, noDelay: true } as const;

/** A reset is passed on, too: injected faults look the same from outside. */
function passOn(client: Socket, port: number, sockets: Set<Socket>): void {
  const server = connect({ ...TCP, port, host: LOOPBACK });
  for (const [from, to] of [
    [client, server],
    [server, client],
  ] as const) {
    sockets.add(from);
    from.once("close", () => sockets.delete(from));
    from.on("error", () =>
      to.connecting || to.writableEnded ? to.destroy() : to.resetAndDestroy(),
    );
    from.pipe(to);
  }
}
