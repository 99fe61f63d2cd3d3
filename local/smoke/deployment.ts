/** @module Reads the deployment's status: which databases it lacks, and details for a bug report. */
import { type ClientOptions, createClient } from "../../shared/client/index.ts";
import type { Database } from "./checks/check.ts";

export interface Deployment {
  /** Databases that it is meant to run without. */
  readonly missing: readonly Database[];
  /** By label. None of them is an address or a secret. */
  readonly facts: Readonly<Record<string, string>>;
}

/** Never fails: a Worker of the user's own may not have these routes. */
export async function inspectDeployment(service: ClientOptions): Promise<Deployment> {
  const { request } = createClient(service);
  const [ready, openApi] = await Promise.all([
    request("GET /health/ready"),
    // The largest response, so the first to exceed the Free plan's CPU time.
    request("GET /openapi.json"),
  ]);
  const { dependencies = [], alarms = [] } = ready.data ?? {};
  // A malformed secret also leaves a database `not_configured`, but that must fail.
  const isWellFormed = !alarms.some(({ cause }) => cause === "wrong_secret");
  const lacks = (database: Database) =>
    dependencies.some(
      ({ name, state }) => name === database.toLowerCase() && state === "not_configured",
    );
  const down = dependencies
    .filter(({ state }) => state === "down")
    .map(({ name }) => `${name} down`);
  const health = ready.data
    ? [ready.data.status, ready.data.durability, ...alarms.map(({ cause }) => cause), ...down]
    : [`unknown (${ready.error.code})`];
  const dataCenter = ready.response?.headers.get("Cf-Ray")?.split("-")[1];
  return {
    missing: isWellFormed ? (["Redis", "Postgres"] as const).filter(lacks) : [],
    facts: {
      version: openApi.data
        ? String(Object(openApi.data["info"]).version)
        : `unknown (/openapi.json: ${openApi.error.code}, status ${openApi.error.status})`,
      health: [...new Set(health)].join(", "),
      "data center": dataCenter ?? "not on Cloudflare",
    },
  };
}
