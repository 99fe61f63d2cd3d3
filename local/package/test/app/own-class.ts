/** @module An app with a Durable Object of its own that has the name of one of ours. */
import { DurableObject } from "cloudflare:workers";
import { KvError, patternsOf } from "edge-kv-patterns";
import { distributedLock } from "edge-kv-patterns/distributed-lock";

export { StreamMonitor } from "edge-kv-patterns/durable-objects";
export class LockServer extends DurableObject {}

const patterns = patternsOf(distributedLock);

export default {
  async fetch(_request: Request, env: object): Promise<Response> {
    const said = await patterns(env)
      .lock("a", async () => "held", { waitMs: 0 })
      .catch((error) => (error instanceof KvError ? error.code : String(error)));
    return new Response(said);
  },
};
