/**
 * @module
 * Runs a redis-server without a stack. This process supervises it.
 */

import { makeDataDir } from "../command/install-location.ts";
import { savedPassword } from "../command/saved-password.ts";
import { lockFolder } from "../supervisor/processes/folder-lock.ts";
import { ManagedProcess } from "../supervisor/processes/managed-process.ts";
import { redisPlan } from "../supervisor/redis-process.ts";
import { reservePort } from "../supervisor/reserved-ports.ts";

export interface OwnRedis {
  readonly url: string;
  readonly password: string;
  stop(): Promise<void>;
}

/** Rejects with a user-facing error if the folder is in use or Redis does not start. */
export async function startStandaloneRedis(folder: string): Promise<OwnRedis> {
  makeDataDir(folder);
  const lock = await lockFolder(folder);
  const password = savedPassword(folder);
  const respPort = await reservePort();
  const plan = redisPlan({
    node: { id: "main", role: "main", respPort, httpPort: 0, replication: null, fsync: "everysec" },
    redisDir: folder,
    password,
    primaryPassword: null,
  });
  const server = new ManagedProcess(plan, (_, event) => {
    if (event.kind === "died") process.stderr.write(`Redis stopped unexpectedly: ${event.cause}\n`);
  });
  const stop = async () => {
    await server.stop();
    await lock.release();
  };
  try {
    await server.start();
  } catch (error) {
    await stop();
    throw error;
  }
  return { url: `redis://default:${password}@127.0.0.1:${respPort}`, password, stop };
}
