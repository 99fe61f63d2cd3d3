/** @module The notices in which `export --all` and `import` list what a restore does not bring back. */

import type { PatternId } from "../../../shared/patterns.ts";
import type { Manifest } from "../../../shared/tooling.ts";
import type { MissingSettings } from "./missing-databases.ts";
import type { ExportablePattern } from "./patterns/patterns.ts";

interface Selection {
  /** The selected patterns, or null for all. */
  readonly patterns: readonly ExportablePattern[] | null;
  /** The target's tooling mount, which lists the patterns that the app uses. */
  readonly mount?: Pick<Manifest, "patterns" | "databases"> | null | undefined;
  readonly missingSettings?: MissingSettings | undefined;
}

export const NODE_BASED_PATTERNS = [
  "coordinator-ring",
  "quorum-consistency",
  "sharding-replica",
] as const;

const hasRedis = ({ mount, missingSettings }: Selection) =>
  mount?.databases.redis ?? !missingSettings?.has("line-streams");

/** A notice if the target can have cached values. */
export const cacheNotice = (selection: Selection): string[] =>
  hasRedis(selection)
    ? [
        "A restore leaves cached values in place. If kv.cached reads the restored data, invalidate its IDs with kv.forget, or wait until they expire.",
      ]
    : [];

/** Lists the kinds of data that the target can have, and that a backup of the selected patterns does not include. */
export function describeExclusions(selection: Selection): string {
  const { patterns, mount, missingSettings } = selection;
  const uses = (name: PatternId) => mount?.patterns.includes(name) ?? true;
  const has = (...names: readonly ExportablePattern[]) =>
    names.some((name) => (patterns?.includes(name) ?? uses(name)) && !missingSettings?.has(name));
  const kinds: readonly (readonly [applies: boolean, text: string])[] = [
    [
      // A store can send messages even if the mount does not list their pattern.
      has("line-streams") || (has("bloom-sstable") && hasRedis(selection)),
      "messages: queued, delayed, unacknowledged and dead letters",
    ],
    [
      patterns === null && uses("session-store") && hasRedis(selection),
      "sessions with their carts",
    ],
    [patterns === null && uses("distributed-lock"), "locks"],
    [
      true,
      `idempotency keys${has("bloom-sstable") ? ", except those of a store's batches and increments" : ""}`,
    ],
    [has("rate-limiting"), "rate limit usage and reservations"],
    [has("cache-aside"), "values of kv.cached, and rows whose id is not a valid item id"],
    [has(...NODE_BASED_PATTERNS, "bloom-sstable", "cache-aside"), "versions and fencing tokens"],
  ];
  const lines = kinds.filter(([applies]) => applies).map(([, text]) => `  - ${text}`);
  return ["Not included in a backup:", ...lines].join("\n");
}

/** A notice if records went into tenants that the API key does not see by default. */
export function otherTenantsNotice(tenants: readonly string[], keyTenant?: string): string[] {
  const otherTenants = [...new Set(tenants)].filter((tenant) => tenant !== keyTenant);
  if (keyTenant === undefined || otherTenants.length === 0) return [];
  return [
    `This API key belongs to the tenant ${keyTenant}, so it gets 404 for the records of ${otherTenants.join(", ")}. To read them, use a key of their tenant or send the header "Kv-Tenant: ${otherTenants[0]}". To copy them into the key's tenant, import their files without --all and --tenant.`,
  ];
}
