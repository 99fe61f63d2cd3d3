/**
 * @module
 * A Postgres on a loopback port, as Neon serves it: SQL over HTTP, and Postgres' own protocol over TCP and over WebSockets.
 * The unmodified `@neondatabase/serverless` and every Postgres tool are its clients; `docs/local-development.md` and the
 * help text in `cli.ts` say what differs from Neon.
 */
import { createServer } from "node:http";
import type { Duplex } from "node:stream";
import type { FaultEngine } from "../faults/engine.ts";
import type { SqlDatabase } from "./database.ts";
import { type EndpointCounters, SqlEndpoint } from "./endpoint.ts";
import { openPort } from "./tcp-proxy/protocol-sniffer.ts";
import { serveSession } from "./tcp-proxy/session.ts";
import { acceptWebSockets } from "./tcp-proxy/web-socket.ts";

/** Longer than clients keep an idle connection: they close it, and never write to one that closes. */
const KEEP_ALIVE_MS = 75_000;

export interface NeonHttpOptions {
  /** 0 for any free one. */
  readonly port: number;
  /** For HTTP. Stays the caller's: it is not closed here. */
  readonly database: SqlDatabase;
  /** For Postgres' protocol: a new connection to the server, which asks no password. Absent: such clients are refused. */
  readonly connect?: (() => Duplex) | undefined;
  readonly password: string;
  readonly faults?: FaultEngine;
  readonly target?: "postgres";
}

export interface NeonHttp {
  /** For `neonConfig.fetchEndpoint`: it ends in `/sql`. */
  readonly url: string;
  readonly port: number;
  counters(): EndpointCounters;
  resetCounters(): void;
  /** Ends open connections at once. */
  close(): Promise<void>;
}

/** Rejects with a text for users when the port cannot be had. */
export async function startNeonHttp(options: NeonHttpOptions): Promise<NeonHttp> {
  const { database, connect = null, password, faults, target = "postgres" } = options;
  const endpoint = new SqlEndpoint({ database, password, faults, target });
  const http = createServer({ keepAliveTimeout: KEEP_ALIVE_MS }, (request, response) => {
    void endpoint.answer(request, response);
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
