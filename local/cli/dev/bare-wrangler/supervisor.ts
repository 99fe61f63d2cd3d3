/**
 * @module
 * `node supervisor.ts <Wrangler's pid> <its URL> <variables file>` runs the databases of a bare `wrangler dev`. Whichever
 * of the two is stopped takes the other with it. If the databases cannot start, Wrangler keeps running.
 */
import { LOCALHOST } from "../../../../shared/config/origins.ts";
import { DATA_DIR, ROOT } from "../../../command-support/install-location.ts";
import { stopSignal } from "../../../command-support/stop-signals.ts";
import { ensureRedisServer } from "../../../stack/dependencies/redis-server.ts";
import { arePortsFree, DEFAULT_BASES, REDIS_PORTS } from "../../../stack/supervisor/ports.ts";
import {
  reserveDefaultPorts,
  reserveStackPorts,
} from "../../../stack/supervisor/reserved-ports.ts";
import { serveStack } from "../../../stack/supervisor/stack.ts";
import { watchWrangler } from "./wrangler-process.ts";

const [pid, url, devVarsPath] = process.argv.slice(2);
if (pid === undefined || url === undefined || devVarsPath === undefined)
  throw new Error("usage: supervisor.ts <pid> <url> <variables file>");

const log = (line: string) => void process.stdout.write(`${line}\n`);
const stop = new AbortController();
void watchWrangler(Number(pid), stopSignal()).then(() => stop.abort());

try {
  if (!(await ensureRedisServer(log, stop.signal))) process.exit(1);
  // Wrangler has no option for these ports, so take any free ones if the usual ones are in use.
  const hasUsualPorts =
    (await reserveDefaultPorts()) && (await arePortsFree(DEFAULT_BASES.redisPort, REDIS_PORTS));
  await serveStack({
    root: ROOT,
    dataDir: DATA_DIR,
    bases: hasUsualPorts ? DEFAULT_BASES : (await reserveStackPorts()).bases,
    isSingleDatabase: false,
    origins: [LOCALHOST, url],
    worker: { url, pid: Number(pid) },
    devVarsPath,
    stopped: stop.signal,
    log,
    onReady: () => undefined,
  });
} catch (error) {
  log(error instanceof Error ? error.message : String(error));
  process.exitCode = 1;
}
