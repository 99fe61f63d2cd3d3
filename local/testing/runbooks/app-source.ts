/** @module The Worker that the rehearsals operate: an app with monitoring, and all ten patterns on its tooling mount. */
import { PATTERNS } from "../../../shared/patterns.ts";
import { ROOT } from "../../command-support/install-location.ts";
import { bundleSource } from "../processes/bundle-source.ts";

/** Durable Object classes by binding. */
export const CLASSES = {
  LIMIT_COUNTER: "LimitCounter",
  LOCK_SERVER: "LockServer",
  METRICS_HUB: "MetricsHub",
  QUORUM_KEEPER: "QuorumKeeper",
  RING_COORDINATOR: "RingCoordinator",
  SHARD_DIRECTORY: "ShardDirectory",
  SSTABLE_STORE: "SstableStore",
  STREAM_MONITOR: "StreamMonitor",
};

/** Exports `StreamMonitor`, without any handlers. */
export const NO_CONSUMERS = "export const StreamMonitor = consumers({});";

const exportName = (id: string) => id.replace(/-(.)/g, (_, first: string) => first.toUpperCase());

const appSource = (code: string) => `
  import { patterns } from "edge-kv-patterns";
  ${PATTERNS.map(({ id }) => `import { ${exportName(id)} } from "edge-kv-patterns/${id}";`).join("\n")}
  import { consumers } from "edge-kv-patterns/consumers";
  import { monitoring } from "edge-kv-patterns/monitoring";
  import { tooling } from "edge-kv-patterns/tooling";
  import { Hono } from "hono";
  export * from "edge-kv-patterns/durable-objects";

  const app = new Hono()
    .route("/", monitoring())
    .route("/_kv", tooling({ patterns: [${PATTERNS.map(({ id }) => exportName(id))}] }));
  ${code}
  export default app;`;

const bundles = new Map<string, Promise<string>>();

/** `code` can use `app`, `patterns` and `consumers`, and export its own classes. Each variant is bundled once per process. */
export function bundleApp(code: string): Promise<string> {
  const bundle = bundles.get(code) ?? bundleSource(appSource(code), { dir: ROOT });
  bundles.set(code, bundle);
  return bundle;
}
