/**
 * @module
 * What the lab finds out about a target before it sends any load. No probe needs a database that a deployment may lack,
 * because a request for a missing one raises the deployment's alert.
 */

import type { Database } from "../../local/cli/smoke/checks/check.ts";
import { inspectDeployment } from "../../local/cli/smoke/deployment.ts";
import { PROBES } from "../../local/cli/smoke/probes.ts";
import type { Refusal } from "../../local/command-support/edge-responses.ts";
import {
  describeRefusal,
  fetchPastErrorPages,
  readRefusal,
} from "../../local/command-support/target-fetch.ts";
import type { StackFile } from "../../local/stack/stack-file.ts";
import {
  isPostgresAvailable,
  noPostgresAdvice,
} from "../../local/stack/supervisor/postgres-plans.ts";
import type { DiscoveredJourney } from "../plan/discover.ts";
import { type Target, TargetError } from "./target.ts";

interface Probe {
  readonly method: string;
  readonly path: string;
  readonly statuses: readonly number[];
}

const LIVE_PROBE: Probe = { method: "GET", path: "/health/live", statuses: [200] };
const READ_PROBE: Probe = { method: "GET", path: "/rate-limiting/policies", statuses: [200] };
/** The name is invalid, so the request is rejected after its scope was checked, and before it reaches Redis. */
const ADMIN_PROBE: Probe = {
  method: "DELETE",
  path: "/leaderboard/boards/lab%20key%20check",
  statuses: [200, 400],
};
const PROBE_TIMEOUT_MS = 10_000;

/** The first of these round trips may have to open the connection. */
const NETWORK_SAMPLES = 6;
/** A shorter round trip cannot be told apart from the time that the Worker and the lab need for it. */
const NETWORK_MS_MIN = 5;

/**
 * Throws `TargetError` unless the target responds and accepts the key. With `isAdmin`, the key must also have the
 * `admin` scope.
 */
export async function requireReachable(
  target: Target,
  { isAdmin }: { readonly isAdmin: boolean },
): Promise<void> {
  for (const probe of isAdmin ? [READ_PROBE, ADMIN_PROBE] : [READ_PROBE]) {
    const status = await sendProbe(target, probe);
    if (status === 401 || status === 403) {
      const scopes = isAdmin ? "read, write and admin" : "read and write";
      throw new TargetError(`${target.url} rejected the API key. It needs the scopes ${scopes}.`);
    }
    if (!probe.statuses.includes(status)) {
      throw new TargetError(
        `${target.url} returned status ${status} for ${probe.path}. Check that edge-kv-patterns is deployed there, and that its database is up.`,
      );
    }
  }
}

/** Returns the shortest round trip to the Worker in whole milliseconds, or 0 if it is negligible. */
export async function measureNetworkMs(target: Target): Promise<number> {
  let shortestMs = Number.POSITIVE_INFINITY;
  for (let sample = 0; sample < NETWORK_SAMPLES; sample += 1) {
    const startMs = performance.now();
    await sendProbe(target, LIVE_PROBE);
    shortestMs = Math.min(shortestMs, performance.now() - startMs);
  }
  return shortestMs < NETWORK_MS_MIN ? 0 : Math.round(shortestMs);
}

export interface Selection {
  readonly journeys: readonly DiscoveredJourney[];
  readonly sdkJourneys: readonly DiscoveredJourney[];
}

interface AvailabilityOptions {
  /** Whether the user asked for these patterns by name, in which case a missing database is a `TargetError`. */
  readonly areNamed: boolean;
  readonly log: (line: string) => void;
}

/** Drops the journeys whose databases the target has not configured. */
export async function keepAvailable(
  wanted: Selection,
  target: Target,
  options: AvailabilityOptions,
): Promise<Selection> {
  const { missing } = await inspectDeployment({ url: target.url, key: target.key });
  const fix = "Choose other patterns with --pattern.";
  return dropUnavailable(wanted, { name: target.name, missing, fix }, options);
}

/** Drops the journeys that the local stack cannot serve without Postgres. `running` is null if the lab starts its own. */
export function keepAvailableLocally(
  wanted: Selection,
  running: StackFile | null,
  options: AvailabilityOptions,
): Selection {
  if (running === null ? isPostgresAvailable() : running.postgres !== null) return wanted;
  const fix = noPostgresAdvice();
  const available = dropUnavailable(
    wanted,
    { name: "The local stack", missing: ["Postgres"], fix },
    options,
  );
  if (available.journeys.length < wanted.journeys.length) options.log(fix);
  return available;
}

function dropUnavailable(
  { journeys, sdkJourneys }: Selection,
  {
    name,
    missing,
    fix,
  }: { readonly name: string; readonly missing: readonly Database[]; readonly fix: string },
  { areNamed, log }: AvailabilityOptions,
): Selection {
  const isMissing = (database: Database) => missing.includes(database);
  const isAvailable = ({ meta }: DiscoveredJourney) =>
    !PROBES.some(({ pattern, needs }) => pattern === meta.pattern && needs.some(isMissing));
  const names = journeys.filter((one) => !isAvailable(one)).map(({ meta }) => meta.pattern);
  if (names.length > 0) {
    const problem = `${name} has no ${missing.join(" and no ")}, so it does not serve ${names.join(", ")}.`;
    if (areNamed) throw new TargetError(`${problem} ${fix}`);
    log(`${problem} The other patterns are measured.`);
  }
  // `@upstash/ratelimit` works only with Redis.
  return {
    journeys: journeys.filter(isAvailable),
    sdkJourneys: isMissing("Redis") ? [] : sdkJourneys,
  };
}

/** Returns the status. Throws `TargetError` if the response does not come from the target itself. */
async function sendProbe({ url, key }: Target, { method, path }: Probe): Promise<number> {
  let response: Response;
  let refusal: Refusal | null;
  try {
    response = await fetchPastErrorPages(`${url}${path}`, {
      method,
      headers: { authorization: `Bearer ${key}` },
      redirect: "manual",
      signal: AbortSignal.timeout(PROBE_TIMEOUT_MS),
    });
    refusal = await readRefusal(response);
    await response.arrayBuffer();
  } catch (error) {
    throw new TargetError(
      `${url} does not respond: ${describeFailure(error)}. Check the URL, and that the service is running.`,
    );
  }
  if (refusal !== null) throw new TargetError(describeRefusal(url, refusal));
  // k6 would follow a redirect, and take the Access service token along.
  const location = response.headers.get("Location")?.split("?", 1)[0];
  if (location === undefined) return response.status;
  throw new TargetError(`${url} redirects to ${location}. Pass the final URL with --target.`);
}

function describeFailure(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error.name === "TimeoutError") return `no response within ${PROBE_TIMEOUT_MS / 1_000} s`;
  return error.cause instanceof Error ? error.cause.message : error.message;
}
