/**
 * @module
 * Runs in workerd, and only in the lab. Resets a sorted store's Durable Object on demand, as a deployment or a runtime
 * update does. Locally, the object shares the Worker's isolate, and so this module's variables.
 */
import type { Handler } from "../far-env.ts";

/** POST makes the next write reset its object. Any method returns how many objects have restarted after a reset. */
export const RESETS_PATH = "/lab/resets";

interface ObjectState {
  abort(reason: string): void;
}

type StoreClass = new (
  ctx: ObjectState,
  env: unknown,
) => { readonly ctx: ObjectState; write(write: unknown): Promise<unknown> };

let isResetDue = false;
let isAborted = false;
let restarts = 0;

export const resettable = (Store: StoreClass): StoreClass =>
  class extends Store {
    constructor(ctx: ObjectState, env: unknown) {
      super(ctx, env);
      if (isAborted) restarts += 1;
      isAborted = false;
    }

    /** Aborts between a write and its response, because a reset between two calls would only be a cold start. */
    override async write(write: unknown): Promise<unknown> {
      const result = await super.write(write);
      if (isResetDue) {
        isResetDue = false;
        isAborted = true;
        this.ctx.abort("The lab reset this object.");
      }
      return result;
    }
  };

export const withResets = (worker: Handler): Handler => ({
  fetch(request, env, context) {
    if (new URL(request.url).pathname !== RESETS_PATH) return worker.fetch(request, env, context);
    if (request.method === "POST") isResetDue = true;
    return Response.json(restarts);
  },
});
