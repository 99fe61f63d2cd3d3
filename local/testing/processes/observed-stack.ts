/**
 * @module
 * Runs a Worker with dedicated stores, for tests that count its store calls as time passes. The clock of its Lua
 * scripts can be advanced, like the Worker's own clock.
 */
import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { build, type Plugin } from "esbuild";
import { Redis } from "ioredis";
import type { Miniflare } from "miniflare";
import { billedCommands } from "../../../shared/redis/billed-commands.ts";
import { replaceClockReads } from "../../../shared/testing/program-edits.ts";
import { ROOT } from "../../command-support/install-location.ts";
import { startTestPostgres, startTestRedis } from "../stores/stores.ts";
import { moduleWorker, startMiniflare } from "./miniflare.ts";

/**
 * The scripts' clock offset, in seconds, is encoded in the name of a subscribed channel with this prefix, because
 * scripts may not read undeclared keys.
 */
const AHEAD = "ahead:";
const SHIFTED_TIME = `(function()
  local time, ahead = redis.call('TIME'), redis.call('PUBSUB', 'CHANNELS', '${AHEAD}*')[1]
  return { string.format('%.0f', time[1] + (ahead and string.match(ahead, '%d+') or 0)), time[2] }
end)()`;

const shiftedScripts: Plugin = {
  name: "shifted-scripts",
  setup({ onLoad }) {
    onLoad({ filter: /\.lua$/ }, async ({ path }) => {
      const source = await readFile(path, "utf8");
      return { loader: "text", contents: replaceClockReads(source, SHIFTED_TIME) };
    });
  },
};

/** The commands that shift the scripts' clock. */
const CLOCK_COMMANDS = ["pubsub", "subscribe", "unsubscribe"];

/** Call counts for each Redis command, including those inside scripts, and for SQL statements. */
export type StoreCosts = Readonly<Record<string, number>>;

export interface ObservedStack {
  readonly url: string;
  /** Advances the scripts' clock. */
  pass(ms: number): Promise<void>;
  /** Returns the call counts since the stack started. */
  costs(): Promise<StoreCosts>;
  stop(): Promise<void>;
}

export interface ObservedStackOptions {
  /** A module that exports `observedWorker` and the classes of the Durable Objects. */
  readonly entry: URL;
  readonly bindings: Readonly<Record<string, string>>;
  /** The module's Durable Object class names, keyed by binding. */
  readonly objects: Readonly<Record<string, string>>;
}

export async function startObservedStack(options: ObservedStackOptions): Promise<ObservedStack> {
  const code = await bundle(options.entry);
  const [redis, postgres] = await Promise.all([startTestRedis(), startTestPostgres()]);
  const direct = new Redis({ port: redis.port, maxRetriesPerRequest: 1 });
  const worker = startWorker(code, options, {
    UPSTASH_REDIS_REST_URL: redis.url,
    UPSTASH_REDIS_REST_TOKEN: redis.token,
    DATABASE_URL: postgres.databaseUrl,
  });
  const clock = direct.duplicate();
  const stop = async () => {
    direct.disconnect();
    clock.disconnect();
    await worker.dispose();
    await Promise.all([redis.stop(), postgres.stop()]);
  };
  const url = await worker.ready.catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  let aheadMs = 0;
  return {
    url: url.origin,
    async pass(ms) {
      aheadMs += ms;
      await clock.unsubscribe();
      await clock.subscribe(`${AHEAD}${Math.round(aheadMs / 1_000)}`);
    },
    async costs() {
      const commands = billedCommands(await direct.info("commandstats"));
      for (const name of CLOCK_COMMANDS) delete commands[name];
      const { statements } = postgres.http.counters();
      return { ...commands, statements };
    },
    stop,
  };
}

function startWorker(
  code: string,
  { bindings, objects }: ObservedStackOptions,
  stores: Readonly<Record<string, string>>,
): Miniflare {
  const classes = Object.entries(objects).map(
    ([name, className]) => [name, { className, useSQLite: true }] as const,
  );
  const worker = {
    ...moduleWorker(code),
    name: "observed",
    compatibilityFlags: ["no_nodejs_global_timers", "global_fetch_strictly_public"],
    bindings: { ...bindings, ...stores },
    durableObjects: Object.fromEntries(classes),
  };
  return startMiniflare([worker]);
}

/** Bundles the Worker into one module, resolving imports as Wrangler does. */
async function bundle(entry: URL): Promise<string> {
  const path = JSON.stringify(fileURLToPath(entry));
  const { outputFiles } = await build({
    stdin: {
      contents: `export { observedWorker as default } from ${path};\nexport * from ${path};`,
      resolveDir: ROOT,
    },
    bundle: true,
    write: false,
    format: "esm",
    target: "es2024",
    conditions: ["workerd", "worker", "browser"],
    external: ["cloudflare:*", "node:*"],
    loader: { ".sql": "text" },
    plugins: [shiftedScripts],
  });
  return outputFiles[0]?.text ?? "";
}
