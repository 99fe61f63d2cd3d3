/**
 * @module
 * Finds the metrics hub, and reads its totals.
 */
import { METRICS_HUB_NAME } from "../../../durable-objects/metrics/ledger.ts";
import type { MetricsHub } from "../../../durable-objects/metrics/metrics-hub.ts";
import { after } from "../../../shared/kernel/time.ts";
import type { Totals } from "../../../shared/protocols/metrics/totals.ts";
import type { Stores } from "../../runtime/deps.ts";
import { callObject, type ObjectLookup, objectBinding } from "../../runtime/durable-object-call.ts";
import type { Isolate } from "../../runtime/isolate-state.ts";
import { NotConfigured } from "../problems/not-configured.ts";

export type MetricsHubStub = Pick<MetricsHub, "add" | "read" | "check" | "report">;

const METRICS_HUB = objectBinding<MetricsHubStub>("METRICS_HUB");

/**
 * The hub is the only Durable Object that requires a binding, so that a deployment can turn metrics off by omitting it.
 */
export const HUB_NOT_BOUND_MESSAGE =
  "METRICS_HUB is not bound. Export and declare the class MetricsHub, and bind it in wrangler.toml.";

/**
 * Returns a factory for stubs of the hub, or null if the hub is not bound. Each use needs a fresh stub, because one
 * that has thrown may stay broken.
 */
export function findMetricsHub(objects: ObjectLookup): (() => MetricsHubStub) | null {
  const hubs = objects(METRICS_HUB);
  return hubs === null ? null : () => hubs(METRICS_HUB_NAME);
}

/** Timeout of one call to the hub. */
const HUB_TIMEOUT_MS = 1_000;

/**
 * Reads the all-time totals, including this isolate's latest counts.
 *
 * @throws UpstreamError, NotConfigured
 */
export async function metricsTotals(
  { metricsHub, flush }: Pick<Isolate, "metricsHub" | "flush">,
  { traffic, attempts: { deadline } }: Stores,
): Promise<Totals> {
  if (metricsHub === null || flush === null) throw new NotConfigured(HUB_NOT_BOUND_MESSAGE);
  const scope = { traffic, deadline, after };
  const options = { timeoutMs: HUB_TIMEOUT_MS, outcome: "not_applied" } as const;
  await callObject(scope, options, () => flush.now());
  return await callObject(scope, options, () => metricsHub().read());
}
