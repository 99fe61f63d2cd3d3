/**
 * @module
 * The Worker with the four patterns of `one-node.ts` in addition: one is correct, three are not.
 */
import { createApp } from "../../../../app.ts";
import worker from "../../../../index.ts";
import { createDepsFor } from "../../../../runtime/deps.ts";
import { toHono } from "../../../hono-routes.ts";
import { type OneNode, oneNodeRoutes } from "./one-node.ts";

/** The Durable Objects that the configuration names. */
export * from "../../../../index.ts";

/** Each has its own node, so that a fault can hit only one of them. */
const on = (id: string) => ({ writesTo: `node/${id}`, readsFrom: `node/${id}` });

const PATTERNS: readonly OneNode[] = [
  { ...on("node-1"), pattern: "one-node" },
  {
    pattern: "lagging",
    writesTo: "shard/shard-1/primary",
    readsFrom: "shard/shard-1/replica/shard-1-replica-1",
  },
  { ...on("node-2"), pattern: "hasty", flaw: "acknowledges before it writes" },
  { ...on("node-3"), pattern: "denying", flaw: "denies what it does not know" },
];

const app = createApp(createDepsFor());
for (const pattern of PATTERNS) app.route(`/${pattern.pattern}`, toHono(oneNodeRoutes(pattern)));

export default { ...worker, fetch: app.fetch };
