/** @module The notices in which `export --all` and `import` list what a restore does not bring back. */
import type { PatternId } from "../../../shared/patterns.ts";
import type { ExportablePattern } from "./patterns/patterns.ts";

interface Selection {
  /** The selected patterns, or null for all. */
  readonly patterns: readonly ExportablePattern[] | null;
  /** The target's tooling mount, which lists the patterns that the app uses. */
  readonly mount?: { readonly patterns: readonly string[] } | null | undefined;
}

export const NODE_BASED_PATTERNS = [
  "coordinator-ring",
  "quorum-consistency",
  "sharding-replica",
] as const;

export const CACHE_NOTICE =
  "A restore leaves cached values in place. If kv.cached reads the restored data, invalidate its IDs with kv.forget, or wait until they expire.";

/** Lists the kinds of data that a backup of the selected patterns does not include. */
export function describeExclusions({ patterns, mount }: Selection): string {
  const uses = (name: PatternId) => mount?.patterns.includes(name) ?? true;
  const has = (...names: readonly ExportablePattern[]) =>
    names.some((name) => patterns?.includes(name) ?? true);
  const kinds: readonly (readonly [applies: boolean, text: string])[] = [
    [has("line-streams"), "messages: queued, delayed, unacknowledged and dead letters"],
    [uses("session-store"), "sessions with their carts"],
    [uses("distributed-lock"), "locks"],
    [
      true,
      `idempotency keys${has("bloom-sstable") ? ", except those of a store's batches and increments" : ""}`,
    ],
    [has("rate-limiting"), "rate limit usage and reservations"],
    [has("cache-aside"), "values of kv.cached, and rows whose id is not a valid item id"],
    [has(...NODE_BASED_PATTERNS, "bloom-sstable", "cache-aside"), "versions and fencing tokens"],
    [
      has("bloom-sstable"),
      "stores that GET /bloom-sstable/stores does not list: those written by an old version and unused since. Read one key from such a store to have it listed",
    ],
    [
      has("rate-limiting"),
      "policies in Durable Objects that an old version stored and that are unused since, if their tenant has no API key and no other data. Export them with --tenant",
    ],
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
