import { METRICS_HUB_NAME } from "../../../durable-objects/metrics/ledger.ts";
import type { MetricsHub } from "../../../durable-objects/metrics/metrics-hub.ts";
import { type ObjectLookup, objectBinding } from "../../runtime/durable-object-call.ts";

export type MetricsHubStub = Pick<MetricsHub, "add" | "read" | "check" | "report">;

const METRICS_HUB = objectBinding<MetricsHubStub>("METRICS_HUB");

/** The hub is the one object that needs its binding: a deployment turns metrics off by leaving it out. */
export const NO_HUB =
  "METRICS_HUB is not bound. Export and declare the class MetricsHub, and bind it in wrangler.toml.";

/** A way to a fresh stub of the one hub (one that threw may stay broken), or null without the binding. */
export function metricsHubOf(objects: ObjectLookup): (() => MetricsHubStub) | null {
  const hubs = objects(METRICS_HUB);
  return hubs === null ? null : () => hubs(METRICS_HUB_NAME);
}
