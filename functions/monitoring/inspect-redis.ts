/**
 * @module
 * Finds what a `PING` does not reveal: eviction, a read-only database, and a replica that has stopped copying. It only
 * sends `INFO`, which Upstash does not bill.
 */
import { MAIN_DATABASE, storeShards } from "../../shared/config/databases.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import type { MappedShard } from "../../shared/protocols/sharding-replica/shard-map.ts";
import { isEvictionOn } from "../../shared/redis/eviction.ts";
import { explainDetached, explainReadOnly, isUpstash } from "../../shared/redis/replication.ts";
import type { Deps } from "../runtime/deps.ts";
import { NotConfigured } from "../runtime/not-configured.ts";
import { DataLost } from "../sharding-replica/directory-calls.ts";
import { RequestContext } from "../sharding-replica/http/request-context.ts";
import { type DependencyState, PROBE_TIMEOUT_MS } from "./probe.ts";

/**
 * An isolate inspects a healthy database at most this often if it is the main one, whose failing writes raise the alert
 * sooner, or on Upstash, where only eviction can be found.
 */
const RECHECK_INTERVAL_MS = 5 * 60_000;

/** Replies to `INFO`, by database. */
type Infos = ReadonlyMap<string, string>;
type Roles = Pick<MappedShard, "id" | "primary" | "replicas">;

const isOfShard = (name: string) => name.startsWith("shard/");

/** Marks the databases that respond but are broken as down, and names those that have eviction on. */
export async function inspectRedis(
  deps: Deps,
  probed: readonly DependencyState[],
): Promise<{ readonly states: readonly DependencyState[]; readonly evicting: readonly string[] }> {
  const responding = probed.flatMap(({ name, state }) => (state === "up" ? [name] : []));
  const infos = new Map((await Promise.all(responding.map((name) => readInfo(deps, name)))).flat());
  const configured = (storeShards(deps.config) ?? []).map((shard) => ({
    ...shard,
    replicas: shard.replicas.map(({ database }) => database),
  }));
  const suspects = [...findFaults(infos, configured).keys()];
  const roles = suspects.some(isOfShard) ? await withPromotions(deps, configured) : configured;
  const faults = findFaults(infos, roles);
  return {
    states: probed.map((state) => {
      const detail = faults.get(state.name);
      return detail === undefined ? state : { ...state, state: "down", detail };
    }),
    evicting: [...infos].flatMap(([name, info]) => (isEvictionOn(info) ? [name] : [])),
  };
}

/** Returns nothing for a database that does not say, which then counts as healthy. */
async function readInfo(deps: Deps, name: string): Promise<[string, string][]> {
  const { isolate, caches, clock } = deps;
  const cleared = caches.named<true>("healthy-redis", {
    entriesMax: isolate.redisByName.size,
    ttlMs: RECHECK_INTERVAL_MS,
  });
  if (!isolate.redisByName.has(name) || cleared.get(name, clock())) return [];
  let info = "";
  try {
    const redis = deps.storesFor(2 * PROBE_TIMEOUT_MS).redisNamed(name);
    info = String(await redis.command(["INFO"], { timeoutMs: PROBE_TIMEOUT_MS }));
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    if (error.fault !== "refused") return [];
  }
  const isHealthy = !isEvictionOn(info) && explainReadOnly(info) === undefined;
  if (isHealthy && (name === MAIN_DATABASE || isUpstash(info))) cleared.set(name, true, clock());
  return [[name, info]];
}

/** Returns what is wrong, by database. The replicas of a primary that does not respond are not at fault. */
function findFaults(infos: Infos, shards: readonly Roles[]): ReadonlyMap<string, string> {
  const faults = new Map<string, string>();
  for (const [name, info] of infos) {
    const isWritten = !isOfShard(name) || shards.some(({ primary }) => primary === name);
    const primaryName = shards.find(({ replicas }) => replicas.includes(name))?.primary;
    const primary = infos.get(primaryName ?? "");
    const fault = isWritten
      ? explainReadOnly(info)
      : primary !== undefined && explainDetached({ primary, replica: info });
    if (fault) faults.set(name, fault);
  }
  return faults;
}

/** Until the next deploy, only the directory knows that a replica has been promoted. */
async function withPromotions(deps: Deps, configured: readonly Roles[]): Promise<readonly Roles[]> {
  try {
    const map = await new RequestContext(deps, "", deps.storesFor(PROBE_TIMEOUT_MS)).fetchMap();
    return configured.map((shard) => map.shards.find(({ id }) => id === shard.id) ?? shard);
  } catch (error) {
    if (
      error instanceof UpstreamError ||
      error instanceof NotConfigured ||
      error instanceof DataLost
    )
      return configured;
    throw error;
  }
}
