/**
 * @module
 * A Worker with the lock's routes, which reports the calls that have reached its Durable Objects.
 */
import { Hono } from "hono";
import { LockServer as Original } from "../../../durable-objects/distributed-lock/lock-server.ts";
import { patternsOf } from "../../library/patterns-of.ts";
import { distributedLock } from "../index.ts";

const patterns = patternsOf(distributedLock);
/** Locally, the Worker and its objects share one isolate. */
const events: string[] = [];

export class LockServer extends Original {
  override acquire(...[space, request]: Parameters<Original["acquire"]>) {
    events.push(`${request.owner} acquires`);
    return super.acquire(space, request);
  }

  override async leave(...[space, call]: Parameters<Original["leave"]>) {
    await super.leave(space, call);
    events.push(`${call.owner} has left`);
  }
}

export const app = new Hono<{ Bindings: object }>()
  .delete("/events", (c) => c.json(events.splice(0)))
  .post("/:space/locks/a/visit", async (c) => {
    const options = { space: c.req.param("space"), owner: "visitor", signal: c.req.raw.signal };
    return c.json(await patterns(c.env).lock("a", () => events.push("visitor works"), options));
  })
  .route("/", distributedLock());
