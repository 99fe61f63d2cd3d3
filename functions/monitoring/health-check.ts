/**
 * @module
 * Runs one health check: fetches the failures that requests reported to the hub, and runs the store probes that the hub
 * assigns.
 */

import { UpstreamError } from "../../shared/kernel/errors.ts";
import { tenantNote } from "../../shared/kernel/tenant-names.ts";
import { after } from "../../shared/kernel/time.ts";
import { throttledWarning } from "../../shared/kernel/warnings.ts";
import { topicKeys } from "../../shared/protocols/line-streams/keys.ts";
import type {
  HealthSnapshot,
  Report,
  WatchedGroup,
} from "../../shared/protocols/metrics/health-signals.ts";
import type { Totals } from "../../shared/protocols/metrics/totals.ts";
import { integer } from "../../shared/redis/reply.ts";
import type { Deps, Stores } from "../runtime/deps.ts";
import { callObject } from "../runtime/durable-object-call.ts";
import { HUB_NOT_BOUND_MESSAGE, type MetricsHubStub } from "../runtime/metrics/hub-binding.ts";
import { NotConfigured } from "../runtime/not-configured.ts";
import { type Findings, listAlertLimits, markerKey } from "./alerts.ts";
import { collectStoreStats } from "./collect-store-stats.ts";
import { PROBE_TIMEOUT_MS } from "./probe.ts";

export interface HealthCheck extends HealthSnapshot {
  /** Empty unless `showsGauges` is set. */
  readonly totals: Totals;
}

const warnOfLimits = /* @__PURE__ */ throttledWarning(() => Date.now());

/**
 * Queries the hub, after flushing this isolate's counters so that the result includes them.
 *
 * @throws UpstreamError if the hub is unavailable
 * @throws NotConfigured if the hub is not bound
 */
export async function queryHub(
  deps: Deps,
  stores: Stores,
  showsGauges: boolean,
): Promise<HealthCheck> {
  const { isolate, config } = deps;
  const marker = isolate.redis === null ? null : markerKey(config);
  await callHub(deps, stores, async () => await isolate.flush?.now());
  const result = await callHub<HealthCheck>(deps, stores, (hub) =>
    hub.check({ marker, showsGauges }),
  );
  const { survey, unwatched } = result;
  const limits = listAlertLimits(result);
  const [tenant, topic] = unwatched?.split("/") ?? [];
  if (topic) limits.push(`The last one left out was on the topic "${topic}"${tenantNote(tenant)}.`);
  if (limits.length > 0) warnOfLimits(`monitoring: ${limits.join(" ")}`);
  if (survey !== null) {
    deps.afterReply(async (backgroundStores) =>
      report(deps, backgroundStores, await collectStoreStats(deps, backgroundStores, survey)),
    );
  }
  return result;
}

/** Runs the Redis probes that the hub has requested. While Redis is unavailable, the hub's last known state applies. */
export async function runDueProbes(deps: Deps, state: HealthSnapshot): Promise<Findings> {
  const { known, due } = state.deadLetters;
  const [isEmptied, probed] = await Promise.all([
    checkMarker(deps, state),
    checkDeadLetters(deps, due),
  ]);
  const withDeadLetters = [...known, ...probed].filter((group) => group.hasDeadLetters);
  return { ...state, isEmptied, withDeadLetters };
}

async function checkDeadLetters(
  deps: Deps,
  groups: readonly WatchedGroup[],
): Promise<readonly WatchedGroup[]> {
  if (groups.length === 0 || deps.isolate.redis === null) return [];
  const stores = deps.storesFor(2 * PROBE_TIMEOUT_MS);
  const probeGroup = async (watched: WatchedGroup) => {
    const [tenant = "", topic = ""] = watched.of.split("/");
    const { dead } = topicKeys({ instance: deps.config.instance, tenant }, topic).group(
      watched.group,
    );
    return { ...watched, hasDeadLetters: integer(await stores.redis.command(["ZCARD", dead])) > 0 };
  };
  try {
    const deadLetters = await Promise.all(groups.map(probeGroup));
    await report(deps, stores, { deadLetters });
    return deadLetters;
  } catch (error) {
    if (error instanceof UpstreamError) return groups;
    throw error;
  }
}

/** Sets or checks the data-loss marker, and returns whether Redis was emptied. */
async function checkMarker(deps: Deps, state: HealthSnapshot): Promise<boolean> {
  if (state.marker === null) return state.isEmptied;
  const key = markerKey(deps.config);
  const stores = deps.storesFor(2 * PROBE_TIMEOUT_MS);
  try {
    const isNew = state.marker === "set";
    const isThere = (await stores.redis.command(isNew ? ["SET", key, 1] : ["GET", key])) !== null;
    if (isNew || isThere === state.isEmptied) {
      await report(deps, stores, { marker: { key, isThere } });
    }
    return !isThere;
  } catch (error) {
    if (error instanceof UpstreamError) return state.isEmptied;
    throw error;
  }
}

function report(deps: Deps, stores: Stores, findings: Report): Promise<void> {
  return callHub(deps, stores, (hub) => hub.report(findings));
}

function callHub<Reply>(
  { isolate: { metricsHub } }: Deps,
  { traffic, attempts: { deadline } }: Stores,
  call: (hub: MetricsHubStub) => Promise<Reply>,
): Promise<Reply> {
  if (metricsHub === null) throw new NotConfigured(HUB_NOT_BOUND_MESSAGE);
  const options = { timeoutMs: PROBE_TIMEOUT_MS, outcome: "not_applied" } as const;
  return callObject({ traffic, deadline, after }, options, () => call(metricsHub()));
}
