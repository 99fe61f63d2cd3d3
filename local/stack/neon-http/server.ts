/**
 * @module
 * Serves Postgres on a loopback port the way Neon does: SQL over HTTP, and the Postgres wire protocol over TCP and
 * WebSockets. It works with the unmodified `@neondatabase/serverless` and with any Postgres tool.
 * The help text in `cli.ts` lists the differences from Neon.
 */
import { createServer, type Server as HttpServer, type IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import { createWebSocketStream, WebSocketServer } from "ws";
import type { FaultEngine } from "../faults/engine.ts";
import type { SqlDatabase } from "./database.ts";
import { type EndpointCounters, SqlEndpoint } from "./endpoint.ts";
import { openPort } from "./tcp-proxy/protocol-sniffer.ts";
import { serveSession } from "./tcp-proxy/session.ts";

/** The WebSocket path of Neon's proxy. */
const WEB_SOCKET_PATH = "/v2";
/** Maximum size of a WebSocket message. The driver sends each query as a single message. */
const MESSAGE_MAX_BYTES = 100 * 1024 * 1024;

const NOT_FOUND = "HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: 0\r\n\r\n";

/**
 * Accepts the WebSockets of `@neondatabase/serverless`, and passes each to `onPostgres` as a plain byte stream, like a
 * TCP connection.
 */
function acceptWebSockets(http: HttpServer, onPostgres: (client: Duplex) => void): void {
  const sockets = new WebSocketServer({ noServer: true, maxPayload: MESSAGE_MAX_BYTES });
  http.on("upgrade", (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    if (request.url?.split("?")[0] !== WEB_SOCKET_PATH) {
      socket.end(NOT_FOUND);
      return;
    }
    sockets.handleUpgrade(request, socket, head, (client) => {
      onPostgres(createWebSocketStream(client));
    });
  });
}

/** Longer than the idle timeout of clients, so that they close first and never write to a closing connection. */
const KEEP_ALIVE_MS = 75_000;

export interface NeonHttpOptions {
  /** The port to listen on; 0 picks a free one. */
  readonly port: number;
  /** Serves the HTTP requests. The caller remains responsible for closing it. */
  readonly database: SqlDatabase;
  /** Opens a passwordless connection to the server for a wire-protocol client. If absent, such clients are rejected. */
  readonly connect?: (() => Duplex) | undefined;
  readonly password: string;
  readonly faults?: FaultEngine;
  readonly target?: "postgres";
}

export interface NeonHttp {
  /** The URL for `neonConfig.fetchEndpoint`, ending in `/sql`. */
  readonly url: string;
  readonly port: number;
  counters(): EndpointCounters;
  resetCounters(): void;
  /** Stops listening, and closes open connections immediately. */
  close(): Promise<void>;
}

/** Rejects with a user-facing error if the port is unavailable. */
export async function startNeonHttp(options: NeonHttpOptions): Promise<NeonHttp> {
  const { database, connect = null, password, faults, target = "postgres" } = options;
  const endpoint = new SqlEndpoint({ database, password, faults, target });
  const http = createServer({ keepAliveTimeout: KEEP_ALIVE_MS }, (request, response) => {
    void endpoint.handle(request, response);
  });
  const onPostgres = (client: Duplex) => serveSession(client, { password, connect });
  acceptWebSockets(http, onPostgres);
  const { port, close } = await openPort({ port: options.port, http, onPostgres });
  return {
    url: `http://127.0.0.1:${port}/sql`,
    port,
    counters: () => endpoint.counters,
    resetCounters: () => endpoint.resetCounters(),
    close: () => {
      endpoint.close();
      return close();
    },
  };
}
