import type { StreamMonitor as PlainMonitor } from "../durable-objects/index.ts";
import type { WorkerEnv } from "../shared/config/read-binding.ts";
import { createApp } from "./app.ts";
import { servePageOr } from "./http/static-assets.ts";
import { consumers } from "./line-streams/consumers/index.ts";
import { depsFor } from "./runtime/deps.ts";

// Exported by name, because `wrangler types` does not follow `export *`.
export {
  LimitCounter,
  LockServer,
  MetricsHub,
  QuorumKeeper,
  RingCoordinator,
  ShardDirectory,
  SstableStore,
} from "../durable-objects/index.ts";
export type { WorkerEnv };

/** The service has no consumer handlers in code. It only delivers messages to the URLs in WEBHOOKS. */
const WithWebhooks: typeof PlainMonitor = consumers({});
/** The service's `StreamMonitor`, which also delivers messages to webhooks. */
export class StreamMonitor extends WithWebhooks {}

type Handlers = ExportedHandler<WorkerEnv>;

const app = createApp(depsFor);

/** The HTTP service as a Worker. Its entry point also exports all the Durable Objects. */
const service: Required<Pick<Handlers, "fetch">> = {
  fetch: (request, env, context) =>
    servePageOr(() => app.fetch(request, env, context), request, env),
};

export default service;
