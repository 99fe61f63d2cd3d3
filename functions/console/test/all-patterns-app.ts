/** @module A Worker whose tooling mount serves all patterns. */
import { PATTERNS } from "../../../shared/patterns.ts";

const exportOf = (id: string) => id.replace(/-(.)/, (_, letter: string) => letter.toUpperCase());
export const APP = `
  import { Hono } from "hono";
  import { patternsOf } from "../../library/patterns-of.ts";
  import { monitoring } from "../../monitoring/index.ts";
  import { tooling } from "../../tooling/index.ts";
  ${PATTERNS.map(({ id }) => `import { ${exportOf(id)} } from "../../${id}/index.ts";`).join("\n")}

  export * from "../../../durable-objects/index.ts";
  export default new Hono()
    .route("/_kv", tooling({ patterns: [${PATTERNS.map(({ id }) => exportOf(id))}] }))
    .route("/", monitoring())
    .get("/item", async (c) => c.json(await patternsOf(cacheAside)(c.env).items.get("one")));
`;

/** The class of each Durable Object binding that the patterns need. */
export const OBJECTS = {
  SSTABLE_STORE: "SstableStore",
  LIMIT_COUNTER: "LimitCounter",
  LOCK_SERVER: "LockServer",
  STREAM_MONITOR: "StreamMonitor",
  RING_COORDINATOR: "RingCoordinator",
  QUORUM_KEEPER: "QuorumKeeper",
  SHARD_DIRECTORY: "ShardDirectory",
};
