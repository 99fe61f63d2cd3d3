/** @module Only compiled: every class fits the Durable Object wrappers of error trackers, with the app's own `Env`. */
import type { DurableObject } from "cloudflare:workers";
import { consumers } from "edge-kv-patterns/consumers";
import type * as objects from "edge-kv-patterns/durable-objects";
import { LockServer } from "edge-kv-patterns/durable-objects";

interface TrackedEnv {
  readonly SENTRY_DSN: string;
}

type Wrappable = new (state: DurableObjectState, env: TrackedEnv) => DurableObject<TrackedEnv>;

declare const allClasses: typeof objects;

export const classes: Record<keyof typeof objects, Wrappable> = allClasses;
export const withHandlers: Wrappable = consumers<TrackedEnv>({});

/** The type argument is optional. */
export class PlainSubclass extends LockServer {}
