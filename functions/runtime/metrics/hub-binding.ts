/**
 * @module
 * Finds the metrics hub. It is separate from `hub-client.ts`, which depends on the isolate state that imports this module.
 */
import { METRICS_HUB_NAME } from "../../../durable-objects/metrics/ledger.ts";
import type { MetricsHub } from "../../../durable-objects/metrics/metrics-hub.ts";
import { type ObjectLookup, objectBinding } from "../durable-object-call.ts";

export type MetricsHubStub = Pick<MetricsHub, "add" | "read" | "check" | "report">;

const METRICS_HUB = objectBinding<MetricsHubStub>("METRICS_HUB");

/**
 * The hub is the only Durable Object that requires a binding, so that a deployment can turn metrics off by omitting it.
 */
export const HUB_NOT_BOUND_MESSAGE =
  "METRICS_HUB is not bound. Export and declare the class MetricsHub, and bind it in your Wrangler configuration or cloudflare.config.ts. If another Worker of this app has it, only bind it, with script_name.";

/**
 * Returns a factory for stubs of the hub, or null if the hub is not bound. Each use needs a fresh stub, because one
 * that has thrown may stay broken.
 */
export function findMetricsHub(objects: ObjectLookup): (() => MetricsHubStub) | null {
  const hubs = objects(METRICS_HUB);
  return hubs === null ? null : () => hubs(METRICS_HUB_NAME);
}
