/**
 * @module
 * `npm run dev` in a checkout: runs the service in `wrangler dev`, which reloads it after every change. It uses the
 * stores of the stack that is running on the data folder. If there is none, it starts the stores and stops them on
 * exit.
 */
import { resolve } from "node:path";
import { parseOrigins } from "../../../shared/config/origins.ts";
import { readCommandLine } from "../../command-support/command-line.ts";
import { CORS_OPTION } from "../../command-support/cors-option.ts";
import { DATA_DIR, ROOT } from "../../command-support/install-location.ts";
import { readStack } from "../../stack/stack-file.ts";
import { DEFAULT_BASES, devPort } from "../../stack/supervisor/ports.ts";
import { runStack } from "../../stack/supervisor/run-stack.ts";
import { runWranglerDev, wranglerDevPlan } from "../../stack/supervisor/worker/wrangler-dev.ts";
import { linkObjectsFolder } from "./bare-wrangler/objects-folder.ts";
import { secondWranglerWarning } from "./bare-wrangler/wrangler-process.ts";

const { options, given, passedOn } = readCommandLine({
  usage: "npm run dev",
  summary:
    "Runs the Worker in wrangler dev, which reloads on every change, against the local Redis and Postgres.",
  options: {
    port: {
      kind: "number",
      value: "N",
      help: `port of the Worker (default ${DEFAULT_BASES.port}, or the next port if a stack is running)`,
    },
    "redis-port": {
      kind: "number",
      value: "N",
      default: DEFAULT_BASES.redisPort,
      help: "same as in npm start",
    },
    data: { kind: "text", value: "DIR", help: "same as in npm start (default .local)" },
    "single-database": { kind: "flag", help: "same as in npm start" },
    cors: CORS_OPTION,
  },
  passedOn: "passed to wrangler dev",
});
const dataDir = resolve(options.data ?? DATA_DIR);
const runningStack = readStack(dataDir);
for (const notice of [
  dataDir === DATA_DIR ? linkObjectsFolder(ROOT) : null,
  runningStack && secondWranglerWarning(runningStack),
])
  if (notice !== null) process.stdout.write(`${notice}\n`);
if (runningStack === null) {
  const port = options.port ?? DEFAULT_BASES.port;
  await runStack({
    root: ROOT,
    dataDir,
    bases: { port, redisPort: options["redis-port"] },
    isSingleDatabase: options["single-database"],
    origins: parseOrigins(options.cors),
    typed: { usage: "npm run dev", argv: process.argv.slice(2) },
    worker: async ({ stackConfig }) =>
      wranglerDevPlan({ root: ROOT, dataDir, port, stackConfig, passedOn }),
  });
} else {
  const port = options.port ?? devPort(Number(new URL(runningStack.url).port));
  process.stdout.write(`Using the running stack's Redis and Postgres (pid ${runningStack.pid}).\n`);
  for (const name of ["redis-port", "single-database", "cors"].filter((one) => given.has(one)))
    process.stderr.write(
      `note: --${name} is ignored, because the running stack's setting applies.\n`,
    );
  const { url: faultsUrl } = runningStack.faults;
  process.exitCode = await runWranglerDev({ root: ROOT, dataDir, port, faultsUrl, passedOn });
}
