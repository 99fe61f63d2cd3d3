/**
 * @module
 * The deployed Worker on stores of its own, with Durable Objects that count what Cloudflare bills.
 */
import { createHash } from "node:crypto";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { build } from "esbuild";
import { Redis } from "ioredis";
import { hostWorker } from "../supervisor/worker/hosted-worker.ts";
import { copyBundle } from "../testing/prepared-data.ts";
import { commandsSoFar } from "../testing/store-costs.ts";
import { startTestPostgres, startTestRedis } from "../testing/stores.ts";
import { COUNTS_PATH, type ObjectCounts } from "./object-counters.ts";

export const API_KEY = "costs";

/** What one operation asks of the accounts. */
export interface Counts extends ObjectCounts {
  readonly redisRequests: number;
  /** Those inside scripts included. */
  readonly redisCommands: number;
  readonly sqlStatements: number;
}

export interface CountedWorker {
  readonly url: string;
  /** Since the start. */
  counts(): Promise<Counts>;
  stop(): Promise<void>;
}

interface CountedWorkerOptions {
  /** Of the Worker. Default: a free one. */
  readonly port?: number | null;
  /** Where its temporary folder is made. */
  readonly parentDir?: string | null;
  /** With `object-time.ts`. */
  readonly isTimed?: boolean;
}

/** @param hasRedis false: the Worker has no setting of Redis */
export async function startCountedWorker(
  hasRedis: boolean,
  { port = null, parentDir = null, isTimed = false }: CountedWorkerOptions = {},
): Promise<CountedWorker> {
  if (parentDir !== null) await mkdir(parentDir, { recursive: true });
  const dir = await mkdtemp(resolve(parentDir ?? tmpdir(), "costs-"));
  const [redis, postgres] = await Promise.all([startTestRedis(), startTestPostgres()]);
  const direct = new Redis(redis.port);
  const bundleDir = await copyBundle(dir);
  await addCounting(bundleDir, isTimed);
  const worker = await hostWorker(
    {
      bundleDir,
      persistDir: join(dir, "state"),
      bindings: {
        ...(hasRedis
          ? { UPSTASH_REDIS_REST_URL: redis.url, UPSTASH_REDIS_REST_TOKEN: redis.token }
          : {}),
        DATABASE_URL: postgres.databaseUrl,
        API_KEYS: JSON.stringify([
          {
            id: "costs",
            sha256: createHash("sha256").update(API_KEY).digest("hex"),
            tenant: "costs",
            scopes: ["read", "write", "admin"],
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
        redisRequests: redis.http.counters()["main"]?.requests ?? 0,
        redisCommands: await commandsSoFar(direct),
        sqlStatements: postgres.http.counters().statements,
      };
    },
    async stop() {
      await worker.stop();
      direct.disconnect();
      await Promise.all([redis.stop(), postgres.stop()]);
      await rm(dir, { recursive: true, force: true });
    },
  };
}

/** Bundles the Worker once more, with `object-counters.ts` around it. */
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
