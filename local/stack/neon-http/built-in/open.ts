/**
 * @module
 * Runs the built-in Postgres without a stack, for standalone neon-http and for tests. This process supervises it.
 */
import { lockFolder } from "../../supervisor/processes/folder-lock.ts";
import { ManagedProcess } from "../../supervisor/processes/managed-process.ts";
import { type BuiltInClient, createBuiltInClient, type PoolOptions } from "./database.ts";
import { builtInServer, type ServerOptions } from "./server.ts";

export interface BuiltInPostgresOptions extends ServerOptions, PoolOptions {}

export interface BuiltInPostgres extends BuiltInClient {
  /** Gives running requests a moment to finish, then stops the server. Safe to call twice. */
  close(): Promise<void>;
  /** Resolves if Postgres dies and cannot be restarted. */
  readonly lost: Promise<void>;
}

/**
 * Starts Postgres, creating the database if necessary. Rejects with a user-facing error if the folder is unusable or
 * Postgres does not run on this system.
 */
export async function openBuiltIn(options: BuiltInPostgresOptions): Promise<BuiltInPostgres> {
  const { folder, socketFolder, plan } = builtInServer(options);
  const lock = await lockFolder(folder);
  let state: "starting" | "up" | "restarting" = "starting";
  const { promise: lost, resolve: markLost } = Promise.withResolvers<void>();
  const server = new ManagedProcess(plan, (_, event) => {
    if (event.kind === "ready") state = "up";
    if (event.kind !== "died" || state === "starting") return;
    process.stderr.write(`Postgres stopped unexpectedly: ${event.cause}\n`);
    if (state === "restarting") markLost();
    state = "restarting";
  });
  const client = createBuiltInClient({ socketFolder, main: options.main }, options);
  const close = async () => {
    await client.database.close();
    await server.stop();
    await lock.release();
  };
  try {
    await server.start();
  } catch (error) {
    await close();
    throw error;
  }
  return { ...client, close, lost };
}
