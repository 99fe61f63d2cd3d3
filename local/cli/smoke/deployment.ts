/**
 * @module
 * Inspects a deployment: which patterns it serves, which databases it lacks, and details for a bug report.
 */
import { createClient } from "../../../shared/client/index.ts";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import type { PatternId } from "../../../shared/patterns.ts";
import type { Manifest } from "../../../shared/tooling.ts";
import { fetchPastErrorPages } from "../../command-support/target-fetch.ts";
import { type Address, findTarget, probeUrl, TargetError } from "../target/find-target.ts";
import type { Database } from "./checks/check.ts";

const DATABASES: readonly Database[] = ["Redis", "Postgres"];

interface Readiness {
  readonly status: string;
  readonly durability: string;
  readonly alarms: readonly { readonly cause: string }[];
  readonly dependencies: readonly Readonly<Record<"name" | "state", string>>[];
}

export interface Deployment {
  /** The base URL of its API. */
  readonly url: string;
  /** The patterns of a tooling mount. Null for other deployments, which may serve any pattern. */
  readonly patterns: readonly PatternId[] | null;
  /** Databases that are intentionally not configured. */
  readonly missing: readonly Database[];
  /** Details for the report, keyed by label. They contain no addresses or secrets. */
  readonly facts: Readonly<Record<string, string>>;
}

/**
 * Succeeds even if neither a tooling mount nor the service is found. The Worker may mount individual patterns, and if
 * not, the probes report the cause.
 */
export async function inspectDeployment(
  address: Address,
  healthPath: string | null = null,
): Promise<Deployment> {
  try {
    const { url, key, mount } = await findTarget(address);
    if (mount === null) return await inspectService({ url, key });
    return describeMount(url, mount, await inspectHealth(url, healthPath));
  } catch (error) {
    if (!(error instanceof TargetError) || ["bad_url", "blocked"].includes(error.reason))
      throw error;
    const deployment = await inspectService({ ...address, url: error.url ?? address.url });
    if (error.reason !== "no_mount") return deployment;
    const advice =
      "not found. A Worker of your own needs one, from edge-kv-patterns/tooling, before its middleware, and in any list in assets.run_worker_first";
    return { ...deployment, facts: { ...deployment.facts, "tooling mount": advice } };
  }
}

function describeMount(
  url: string,
  { patterns, version, databases }: Manifest,
  health: string,
): Deployment {
  const isSet = { Redis: databases.redis, Postgres: databases.postgres };
  return {
    url,
    patterns,
    missing: DATABASES.filter((database) => !isSet[database]),
    facts: { version, "tooling mount": patterns.join(", "), health },
  };
}

/** Requests `/health/ready` as an uptime monitor would, without a key: by default at the root, then beside the mount. */
async function inspectHealth(mountUrl: string, path: string | null): Promise<string> {
  const paths = path === null ? ["/health/ready", "health/ready"] : [path];
  const failures: string[] = [];
  for (const url of new Set(paths.map((one) => new URL(one, mountUrl).href))) {
    const response = await probeUrl(url, null).catch(() => null);
    if (response !== null && "alarms" in response.body)
      return describeHealth(response.body as Readiness);
    failures.push(response === null ? "no response" : `status ${response.status}`);
  }
  return `warning: ${paths[0]} does not return the health report (${failures[0]}), so no alert can fire. Run init --apply --with monitoring, or pass its path with --health`;
}

function describeHealth({ status, durability, alarms, dependencies }: Readiness): string {
  const down = dependencies
    .filter(({ state }) => state === "down")
    .map(({ name }) => `${name} down`);
  return [...new Set([status, durability, ...alarms.map(({ cause }) => cause), ...down])].join(
    ", ",
  );
}

async function inspectService(service: Address): Promise<Deployment> {
  const { request } = createClient({ ...service, fetch: fetchPastErrorPages });
  const [ready, openApi] = await Promise.all([
    request("GET /health/ready"),
    // Fetch the OpenAPI document, because as the largest response it is the first to exceed the Free plan's CPU limit.
    request("GET /openapi.json"),
  ]);
  const { dependencies = [], alarms = [] } = ready.data ?? {};
  // A malformed secret also makes a database `not_configured`, but that must count as a failure rather than a skip.
  const isWellFormed = !alarms.some(({ cause }) => cause === "wrong_secret");
  const isUnconfigured = (database: Database) =>
    dependencies.some(
      ({ name, state }) => name === database.toLowerCase() && state === "not_configured",
    );
  const dataCenter = ready.response?.headers.get("Cf-Ray")?.split("-")[1];
  return {
    url: service.url,
    patterns: null,
    missing: isWellFormed ? DATABASES.filter(isUnconfigured) : [],
    facts: {
      version: openApi.data
        ? String(asRecord(openApi.data["info"])["version"])
        : `unknown (/openapi.json: ${openApi.error.code}, status ${openApi.error.status})`,
      health: ready.data ? describeHealth(ready.data) : `unknown (${ready.error.code})`,
      "data center": dataCenter ?? "not on Cloudflare",
    },
  };
}
