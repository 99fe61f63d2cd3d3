/**
 * @module
 * Finds the patterns whose database the target does not have, without calling them. Such a call would fail with
 * `not_configured`, which raises the alert of a healthy app.
 */
import type { Manifest } from "../../../shared/tooling.ts";
import { EXPORTABLE_PATTERNS, type ExportablePattern } from "./patterns/patterns.ts";
import type { TargetClient } from "./target-client.ts";

type Database = keyof Manifest["databases"];

const SETTINGS = { redis: "UPSTASH_REDIS_REST_URL", postgres: "DATABASE_URL" } as const;

const NEEDS: Readonly<Record<ExportablePattern, readonly Database[]>> = {
  "bloom-sstable": [],
  "cache-aside": ["postgres", "redis"],
  "coordinator-ring": ["redis"],
  leaderboard: ["redis"],
  "line-streams": ["redis"],
  "quorum-consistency": ["redis"],
  "rate-limiting": [],
  "sharding-replica": ["redis"],
};

/** For each pattern that has no database, the setting that is not set. */
export type MissingSettings = ReadonlyMap<ExportablePattern, string>;

/** @param patterns null for all */
export async function findMissingSettings(
  client: TargetClient,
  mount: Manifest | null,
  patterns: readonly ExportablePattern[] | null,
): Promise<MissingSettings> {
  const missing = new Map<ExportablePattern, string>();
  const dependents = (patterns ?? EXPORTABLE_PATTERNS).filter((name) => NEEDS[name].length > 0);
  if (dependents.length === 0) return missing;
  const isSet = mount?.databases ?? (await readServiceDatabases(client));
  for (const pattern of dependents) {
    const database = NEEDS[pattern].find((name) => !isSet[name]);
    if (database !== undefined) missing.set(pattern, SETTINGS[database]);
  }
  return missing;
}

/** In case of doubt, such as with a malformed secret, a database counts as set, so that no data is skipped. */
async function readServiceDatabases(client: TargetClient): Promise<Manifest["databases"]> {
  const { alarms, dependencies = [] } = (await client.request("GET /health/ready")).data ?? {};
  const isWellFormed = alarms?.every(({ cause }) => cause !== "wrong_secret") ?? false;
  const isSet = (database: Database) =>
    !isWellFormed ||
    !dependencies.some(
      ({ name, missingSetting }) => name === database && missingSetting === SETTINGS[database],
    );
  return { redis: isSet("redis"), postgres: isSet("postgres") };
}

export function noDatabaseMessage(pattern: string, setting: string): string {
  return `The target has no database for ${pattern}: ${setting} is not set. Set that secret, or choose another target.`;
}
