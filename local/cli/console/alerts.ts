/**
 * @module
 * Reads a Worker's firing alerts for the console. `/health/ready` is public and so names no tenant. The affected groups
 * come from `/metrics`, if the API key may read it.
 */
import { asRecord } from "../../../shared/kernel/as-record.ts";
import type { ConsoleAlert } from "../../../shared/tooling.ts";
import type { Target } from "../target/find-target.ts";
import { getFromWorker, throwIfUnavailable } from "./forward.ts";

/**
 * Looks for `monitoring()` at the Worker's root, and then beside the tooling mount. Returns null if it is at neither.
 *
 * @param pinned the value of `--tenant`. The groups of other tenants are then left out
 * @throws TargetError if the Worker is unavailable
 */
export async function readAlerts(
  { url, key, mount }: Target,
  pinned: string | undefined,
): Promise<ConsoleAlert[] | null> {
  const bases = mount === null ? [`${url}/`] : ["/", "."].map((path) => new URL(path, url).href);
  const failures: unknown[] = [];
  for (const base of new Set(bases)) {
    const alerts = await readHealth(`${base}health/ready`).catch(
      (error) => void failures.push(error),
    );
    if (alerts === undefined) continue;
    if (alerts.length === 0) return [];
    const labels = await readAlertLabels(`${base}metrics`, key).catch(() => null);
    return alerts.map(({ cause, detail }) => ({
      cause,
      detail,
      groups: labels
        ?.filter((one) => one["cause"] === cause)
        .flatMap(({ tenant, topic, group }) =>
          tenant && topic && group ? { tenant, topic, group } : [],
        )
        .filter(({ tenant }) => pinned === undefined || tenant === pinned),
    }));
  }
  if (failures.length > 0) throw failures[0];
  return null;
}

/** Returns undefined if `monitoring()` does not serve this URL. */
async function readHealth(url: string): Promise<ConsoleAlert[] | undefined> {
  const health = await getFromWorker(url);
  if (health === null) return undefined;
  const { alarms } = asRecord(JSON.parse(health.text));
  if (Array.isArray(alarms)) return alarms;
  throwIfUnavailable(url, health);
  return undefined;
}

async function readAlertLabels(url: string, key: string): Promise<Record<string, string>[] | null> {
  // The app may have its own route at this path, which must not get the API key.
  const metrics = (await getFromWorker(url)) && (await getFromWorker(url, { key }));
  if (metrics?.status !== 200) return null;
  const lines = metrics.text.split("\n").filter((line) => line.startsWith("edge_kv_alarm{"));
  // Stored names contain nothing that a label would escape.
  return lines.map((line) =>
    Object.fromEntries([...line.matchAll(/[{,](\w+)="([^"]*)"/g)].map((match) => match.slice(1))),
  );
}
