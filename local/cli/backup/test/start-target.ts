/** @module Runs a Worker of a test's own, as the target of the commands. */
import { hash, randomUUID } from "node:crypto";
import type { Miniflare } from "miniflare";
import { ROOT } from "../../../command-support/install-location.ts";
import { bundleSource } from "../../../testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../../testing/processes/miniflare.ts";

export const OPERATOR_KEY = "key-of-the-operator";

const STORES_ONLY = `import { bloomSstable } from "./functions/bloom-sstable/index.ts";
  import { withTooling } from "./functions/tooling/index.ts";
  export { LimitCounter, MetricsHub, SstableStore } from "./durable-objects/index.ts";
  export default withTooling({}, { patterns: [bloomSstable] });`;

const SOURCES = {
  storesOnly: STORES_ONLY,
  storesAndLibrary: `${STORES_ONLY}
    import { patterns } from "./functions/library/patterns.ts";
    globalThis.patterns = patterns;`,
  service: `export * from "./functions/index.ts"; export { default } from "./functions/index.ts";`,
  app: `import { Hono } from "hono";
    import { bloomSstable } from "./functions/bloom-sstable/index.ts";
    import { cacheAside } from "./functions/cache-aside/index.ts";
    import { leaderboard } from "./functions/leaderboard/index.ts";
    import { monitoring } from "./functions/monitoring/index.ts";
    import { tooling } from "./functions/tooling/index.ts";
    export { LimitCounter, MetricsHub, SstableStore } from "./durable-objects/index.ts";
    export default new Hono()
      .route("/_kv", tooling({ patterns: [bloomSstable, cacheAside, leaderboard] }))
      .route("/", monitoring());`,
};

const REPLICATION_OBJECTS = {
  QUORUM_KEEPER: { className: "QuorumKeeper", useSQLite: true },
  RING_COORDINATOR: { className: "RingCoordinator", useSQLite: true },
  SHARD_DIRECTORY: { className: "ShardDirectory", useSQLite: true },
};

/** The caller must call `dispose()`. */
export async function startTarget(
  kind: keyof typeof SOURCES,
  secrets: Readonly<Record<string, string>>,
): Promise<Miniflare> {
  const scopes = ["read", "write", "admin", "operator"];
  const apiKey = { id: "ops", sha256: hash("sha256", OPERATOR_KEY), tenant: "main", scopes };
  const worker = {
    ...moduleWorker(await bundleSource(SOURCES[kind], { dir: ROOT })),
    bindings: {
      INSTANCE: randomUUID(),
      ...("UPSTASH_REDIS_REST_URL" in secrets && { RATE_LIMIT_STORE: "redis" }),
      ...secrets,
      API_KEYS: JSON.stringify([apiKey]),
    },
    durableObjects: {
      LIMIT_COUNTER: { className: "LimitCounter", useSQLite: true },
      METRICS_HUB: { className: "MetricsHub", useSQLite: true },
      SSTABLE_STORE: { className: "SstableStore", useSQLite: true },
      ...(kind === "service" && REPLICATION_OBJECTS),
    },
  };
  return startMiniflare([worker], QUIET);
}
