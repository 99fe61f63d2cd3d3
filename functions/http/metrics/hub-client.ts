import { after } from "../../../shared/kernel/time.ts";
import type { Totals } from "../../../shared/protocols/metrics/totals.ts";
import type { Stores } from "../../runtime/deps.ts";
import { callObject } from "../../runtime/durable-object-call.ts";
import type { Isolate } from "../../runtime/isolate-state.ts";
import { HUB_NOT_BOUND_MESSAGE } from "../../runtime/metrics/hub-binding.ts";
import { NotConfigured } from "../../runtime/not-configured.ts";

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
