/**
 * @module
 * Runs the production Worker on private stores, with its Durable Objects instrumented to count what Cloudflare bills.
 */
import { createHash } from "node:crypto";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { build } from "esbuild";
import { Redis } from "ioredis";
import type { Counts } from "../../cli/costs/recorded-counts.ts";
import { hostWorker } from "../../stack/supervisor/worker/hosted-worker.ts";
import { copyBundle } from "../../testing/processes/prepared-data.ts";
import { commandsSoFar } from "../../testing/stores/store-costs.ts";
import { startTestPostgres, startTestRedis } from "../../testing/stores/stores.ts";
import { COUNTS_PATH, type ObjectCounts } from "./object-counters.ts";

export const API_KEY = "costs";
export const TENANT = "costs";

export interface MeteredWorker {
  readonly url: string;
  /** Returns the totals since the Worker started. */
  counts(): Promise<Counts>;
  stop(): Promise<void>;
}

interface MeteredWorkerOptions {
  /** The Worker's port. Default: any free port. */
  readonly port?: number | null;
  /** The folder in which to create the Worker's temporary folder. */
  readonly parentDir?: string | null;
  /** Whether to also measure Durable Object duration (see `object-time.ts`). */
  readonly isTimed?: boolean;
  /** Additional environment variables for the Worker. */
  readonly bindings?: Readonly<Record<string, string>>;
}

/**
 * @param databases the number of Redis databases. The first is the main database. If there are several, they also form
 * `REDIS_NODES`
 */
export async function startMeteredWorker(
  databases: number,
  { port = null, parentDir = null, isTimed = false, bindings = {} }: MeteredWorkerOptions = {},
): Promise<MeteredWorker> {
  if (parentDir !== null) await mkdir(parentDir, { recursive: true });
  const dir = await mkdtemp(resolve(parentDir ?? tmpdir(), "costs-"));
  const [postgres, ...nodes] = await Promise.all([
    startTestPostgres(),
    ...Array.from({ length: databases }, () => startTestRedis()),
  ]);
  const [main] = nodes;
  const voters = nodes.map(({ url, token }, at) => ({ id: `n${at}`, role: "voter", url, token }));
  const connections = nodes.map(({ port: redisPort }) => new Redis(redisPort));
  const bundleDir = await copyBundle(dir);
  await addCounting(bundleDir, isTimed);
  const worker = await hostWorker(
    {
      bundleDir,
      persistDir: join(dir, "state"),
      bindings: {
        ...(main && { UPSTASH_REDIS_REST_URL: main.url, UPSTASH_REDIS_REST_TOKEN: main.token }),
        ...(databases > 1 && { REDIS_NODES: JSON.stringify(voters) }),
        ...bindings,
        DATABASE_URL: postgres.databaseUrl,
        API_KEYS: JSON.stringify([
          {
            id: "costs",
            sha256: createHash("sha256").update(API_KEY).digest("hex"),
            tenant: TENANT,
            scopes: ["read", "write", "admin", "operator"],
          },
        ]),
        SESSION_SECRETS: JSON.stringify({ k1: "s".repeat(32) }),
      },
    },
    port === null ? {} : { port },
  );
  return {
    url: worker.url,
    async counts() {
      const response = await fetch(`${worker.url}${COUNTS_PATH}`);
      const objects = (await response.json()) as ObjectCounts;
      return {
        ...objects,
        redisRequests: sum(nodes.map(({ http }) => http.counters()["main"]?.requests ?? 0)),
        redisCommands: sum(await Promise.all(connections.map(commandsSoFar))),
        sqlStatements: postgres.http.counters().statements,
      };
    },
    async stop() {
      await worker.stop();
      for (const connection of connections) connection.disconnect();
      await Promise.all([postgres, ...nodes].map((store) => store.stop()));
      await rm(dir, { recursive: true, force: true });
    },
  };
}

const sum = (counts: readonly number[]): number => counts.reduce((all, one) => all + one, 0);

/** Rebundles the Worker, wrapped in `object-counters.ts`. */
async function addCounting(bundleDir: string, isTimed: boolean): Promise<void> {
  const contents = `
    import * as deployed from "./index.js";
    import { counting } from ${JSON.stringify(join(import.meta.dirname, "object-counters.ts"))};
    import { timing } from ${JSON.stringify(join(import.meta.dirname, "object-time.ts"))};
    export * from "./index.js";
    const counted = counting(deployed.default, deployed);
    export default ${isTimed} ? timing(counted, deployed) : counted;`;
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: bundleDir },
    bundle: true,
    write: false,
    format: "esm",
    external: ["cloudflare:*", "node:*", "*.lua", "*.sql"],
  });
  await writeFile(join(bundleDir, "index.js"), outputFiles[0]?.contents ?? "");
}
