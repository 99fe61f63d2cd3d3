/**
 * @module
 * Serves two protocols on one TCP port, told apart by the first byte: HTTP starts with a letter, and the Postgres
 * protocol with the length of a short packet, so with a zero.
 */
import type { Server as HttpServer } from "node:http";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";

const HOST = "127.0.0.1";
const CONNECTIONS_MAX = 2_000;

export interface PortOptions {
  /** 0 for any free one. */
  readonly port: number;
  /** Does not listen itself. */
  readonly http: HttpServer;
  /** Gets the connection paused. */
  readonly onPostgres: (client: Socket) => void;
}

export interface SharedPort {
  readonly port: number;
  /** Ends open connections at once. */
  close(): Promise<void>;
}

/** Rejects with a text for users when the port cannot be had. */
export async function openPort({ port, http, onPostgres }: PortOptions): Promise<SharedPort> {
  const open = new Set<Socket>();
  const server = createServer({ noDelay: true }, (socket) => {
    open.add(socket);
    socket.once("close", () => open.delete(socket));
    const ignore = () => {};
    socket.on("error", ignore);
    socket.once("data", (bytes: Buffer) => {
      if (bytes[0] === 0) {
        socket.pause();
        socket.unshift(bytes);
        onPostgres(socket);
        return;
      }
      socket.off("error", ignore);
      socket.unshift(bytes);
      http.emit("connection", socket);
    });
  });
  server.maxConnections = CONNECTIONS_MAX;
  return {
    port: await listen(server, port),
    close: () => {
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      for (const socket of open) socket.destroy();
      return closed;
    },
  };
}

function listen(server: Server, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once("error", (error: NodeJS.ErrnoException) => {
      const reason =
        error.code === "EADDRINUSE"
          ? "is in use"
          : `cannot be used (${error.code ?? error.message})`;
      reject(new Error(`Port ${port} ${reason}. Choose another with --sql-port.`));
    });
    server.listen(port, HOST, () => resolve((server.address() as AddressInfo).port));
  });
}
