/** @module A child process of the supervisor: neon-http in front of the stack's Postgres server. */
import { FaultEngine } from "../faults/engine.ts";
import {
  attachToSupervisor,
  failStart,
  tellSupervisor,
} from "../supervisor/processes/ipc-child.ts";
import { type BuiltInAddress, reachBuiltIn } from "./built-in/database.ts";
import type { SqlDatabase } from "./database.ts";
import { openPostgres } from "./postgres/database.ts";
import { type NeonHttp, startNeonHttp } from "./server.ts";

/** What the supervisor puts into `NEON_HTTP`. Not arguments, because every user of the machine can read those. */
export interface NeonHttpConfig {
  readonly port: number;
  readonly password: string;
  /** The built-in one, or the connection string of the user's. */
  readonly server: BuiltInAddress | string;
}

const { NEON_HTTP } = process.env;
const { port, password, server } = JSON.parse(NEON_HTTP ?? "null") as NeonHttpConfig;

const faults = new FaultEngine();
let database: SqlDatabase | null = null;
let http: NeonHttp | null = null;
// Before anything listens: the supervisor sends the active faults at once.
attachToSupervisor({
  faults,
  counters: () => ({ postgres: { ...http?.counters() } }),
  resetCounters: () => http?.resetCounters(),
  close: async () => {
    await database?.close();
    await http?.close();
  },
});
try {
  const postgres =
    typeof server === "string"
      ? { database: await openPostgres({ connectionString: server }) }
      : reachBuiltIn(server);
  database = postgres.database;
  http = await startNeonHttp({ ...postgres, port, password, faults });
  tellSupervisor({ type: "ready" });
} catch (error) {
  failStart(error);
}
