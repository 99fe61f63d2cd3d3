/**
 * @module
 * Starts neon-http on a private Postgres, with a way to post to it without the driver.
 */
import { type NeonQueryFunction, neon, neonConfig } from "@neondatabase/serverless";
import { FaultEngine } from "../../faults/engine.ts";
import type { PostgresOptions } from "../postgres/database.ts";
import { type NeonHttp, startNeonHttp } from "../server.ts";
import { temporaryPostgres } from "./temporary-postgres.ts";

export interface TestEndpoint {
  readonly http: NeonHttp;
  readonly faults: FaultEngine;
  readonly connectionString: string;
  readonly sql: NeonQueryFunction<false, false>;
  /** Posts a raw body, with a valid connection header unless `headers` overrides it. */
  post(body: string, headers?: Record<string, string>): Promise<SqlResponse>;
  dispose(): Promise<void>;
}

export interface SqlResponse {
  readonly status: number;
  readonly headers: Headers;
  /** The parsed body. Every response of neon-http is JSON. */
  readonly json: unknown;
}

export async function testEndpoint(
  options: Omit<PostgresOptions, "connectionString"> = {},
): Promise<TestEndpoint> {
  const { dispose, ...postgres } = await temporaryPostgres(options);
  const faults = new FaultEngine();
  const password = "p@ss w:rd/é";
  const http = await startNeonHttp({ ...postgres, port: 0, password, faults });
  // This setting is global to the driver, so it derives the endpoint from the port.
  neonConfig.fetchEndpoint = (host, port) => `http://${host}:${port}/sql`;
  const userInfo = `local:${encodeURIComponent(password)}`;
  const connectionString = `postgres://${userInfo}@127.0.0.1:${http.port}/local`;
  return {
    http,
    faults,
    connectionString,
    sql: neon(connectionString),
    post: async (body, headers = {}) => {
      const response = await fetch(http.url, {
        method: "POST",
        body,
        headers: { "Neon-Connection-String": connectionString, ...headers },
      });
      return { status: response.status, headers: response.headers, json: await response.json() };
    },
    dispose: async () => {
      // Close Postgres first, so that it can notify its clients of the shutdown.
      await dispose();
      await http.close();
    },
  };
}
