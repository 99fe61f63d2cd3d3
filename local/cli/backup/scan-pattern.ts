/**
 * @module
 * Scans the databases of a pattern once, for its tenants and the names of their boards or keys.
 *
 * The databases are scanned one after another, so a key can escape by moving from a later one to an earlier one. A scan
 * therefore counts only if the pattern's epoch was the same before and after it, and no node was skipped.
 */
import { readTenantPages } from "./list-tenants.ts";
import type { ExportablePattern } from "./patterns/patterns.ts";
import type { TargetClient } from "./target-client.ts";

/** A migration moves a key once, so a key that has escaped one scan is found by the next. */
const SCANS_MAX = 3;
/** Bounds the command's memory. The tenants whose names do not fit are listed. */
const NAMES_MAX = 1_000_000;

export interface PatternScan {
  /** The names of each tenant that was found, or null if they must be listed. Some may no longer exist. */
  readonly tenants: ReadonlyMap<string, ReadonlySet<string> | null>;
  /** If false, any other tenant may have data too. */
  readonly isComplete: boolean;
}

/** @throws ServiceFailed */
export async function scanPattern(
  client: TargetClient,
  pattern: ExportablePattern,
): Promise<PatternScan> {
  const found = new Map<string, null>();
  let epoch = await readEpoch(client, pattern);
  for (let scans = 0; scans < SCANS_MAX; scans += 1) {
    const scan = await scanOnce(client, pattern);
    for (const tenant of scan.tenants.keys()) found.set(tenant, null);
    const epochBefore = epoch;
    if (epochBefore !== null) epoch = await readEpoch(client, pattern);
    if (epoch === null || epoch !== epochBefore) continue;
    if (scan.isComplete) return scan;
    break;
  }
  return { tenants: found, isComplete: false };
}

async function scanOnce(client: TargetClient, pattern: ExportablePattern): Promise<PatternScan> {
  const tenants = new Map<string, Set<string> | null>();
  let [count, isComplete] = [0, true];
  for await (const page of readTenantPages(client, pattern)) {
    isComplete &&= page.contents !== undefined;
    const contents = new Map(page.contents?.map(({ tenant, names }) => [tenant, names]));
    for (const tenant of page.tenants) {
      const known = tenants.getOrInsert(tenant, new Set());
      if (known === null) continue;
      const names = count < NAMES_MAX ? contents.get(tenant) : undefined;
      count -= known.size;
      for (const name of names ?? []) known.add(name);
      if (names === undefined) tenants.set(tenant, null);
      else count += known.size;
    }
  }
  return { tenants, isComplete };
}

/** Returns a number that changes before keys leave a database, or null if it cannot be read. */
async function readEpoch(client: TargetClient, pattern: ExportablePattern) {
  if (pattern === "coordinator-ring")
    return (await client.request("GET /coordinator-ring/ring/partitions")).data?.epoch ?? null;
  if (pattern === "sharding-replica")
    return (await client.request("GET /sharding-replica/shards")).data?.epoch ?? null;
  return 0;
}
