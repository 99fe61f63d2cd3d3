/**
 * @module
 * Chooses the replica for a read: picks two replicas at random, and uses the one with the lower recent latency
 * (Mitzenmacher, "The Power of Two Choices", 2001). Each isolate uses only its own measurements, so isolates do not all
 * choose the same replica at the same time.
 */
import type { MappedShard } from "../../shared/protocols/sharding-replica/shard-map.ts";
import type { ShardingContext } from "./context.ts";

/** The weight of a new measurement in the moving average. */
const SMOOTHING_FACTOR = 0.2;
/** The latency recorded for a failed call. */
const FAILURE_PENALTY_MS = 1_000;

type LatencyContext = Pick<ShardingContext, "attempts" | "loads" | "outageOf" | "afterReply">;

/**
 * Returns the name of a replica's database, or null for the primary. The primary is used if the shard has no replicas,
 * and is one of the candidates if `from` is `any`.
 */
export function chooseReplica(
  context: LatencyContext,
  shard: MappedShard,
  from: "replica" | "any",
): string | null {
  const { attempts, loads } = context;
  const replicas = usableReplicas(context, shard);
  const withPrimary = from === "any" && shard.primary !== null;
  const choices = withPrimary ? [null, ...replicas] : replicas;
  if (choices.length < 2) return choices[0] ?? null;
  const pickRandom = () => choices[Math.floor(attempts.random() * choices.length)] ?? null;
  const latency = (replica: string | null) =>
    loads.get(latencyKey(shard, replica), attempts.clock()) ?? 0;
  const [one, other] = [pickRandom(), pickRandom()];
  return latency(other) < latency(one) ? other : one;
}

/** Leaves out hanging replicas if another database can serve the read, and probes them in the background instead. */
function usableReplicas(context: LatencyContext, { primary, replicas }: MappedShard) {
  const stateOf = (name: string | null) => name && context.outageOf?.(name)?.state();
  const hanging = replicas.filter((name) => stateOf(name) === "hanging");
  if (hanging.length === 0 || ![primary, ...replicas].map(stateOf).includes("up")) return replicas;
  for (const name of hanging) {
    if (context.outageOf?.(name)?.isSkippable()) continue;
    context.afterReply?.((background) =>
      background
        .redisNamed(name)
        .command(["PING"])
        .catch(() => undefined),
    );
  }
  return replicas.filter((name) => !hanging.includes(name));
}

/** Starts timing a call. Call `succeeded` or `failed` when it ends. */
export function startTiming(context: LatencyContext, shard: MappedShard, replica: string | null) {
  const { attempts, loads } = context;
  const startedAtMs = attempts.clock();
  const record = (tookMs: number) => {
    const name = latencyKey(shard, replica);
    const nowMs = attempts.clock();
    const before = loads.get(name, nowMs) ?? tookMs;
    loads.set(name, before * (1 - SMOOTHING_FACTOR) + tookMs * SMOOTHING_FACTOR, nowMs);
  };
  return {
    succeeded: () => record(attempts.clock() - startedAtMs),
    failed: () => record(FAILURE_PENALTY_MS),
  };
}

function latencyKey({ id }: MappedShard, replica: string | null): string {
  return replica ?? `primary of ${id}`;
}
