/**
 * @module
 * Connects a request to the ring: its nodes, the cached map and the coordinator.
 */

import type { RingCoordinator } from "../../../durable-objects/coordinator-ring/ring-coordinator.ts";
import type { Config } from "../../../shared/config/config.ts";
import { storeNodes } from "../../../shared/config/databases.ts";
import { growingTimeout } from "../../../shared/kernel/attempts.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { after } from "../../../shared/kernel/time.ts";
import { hasQuorum } from "../../../shared/protocols/coordinator-ring/configuration.ts";
import type { RingClient } from "../../../shared/protocols/coordinator-ring/protocol-context.ts";
import {
  type NodeKeys,
  nodeKeys,
} from "../../../shared/protocols/coordinator-ring/redis/node-keys.ts";
import {
  NODE_TIMEOUT_MS,
  nodeRemovedError,
  redisNodes,
} from "../../../shared/protocols/coordinator-ring/redis/redis-nodes.ts";
import type { Call } from "../../http/endpoint.ts";
import { firstTimeoutMs } from "../../http/key-value/timeout.ts";
import { type Deps, missingStore } from "../../runtime/deps.ts";
import {
  callNamedObject,
  objectBinding,
  sharedObjectRead,
} from "../../runtime/durable-object-call.ts";
import { NotConfigured } from "../../runtime/not-configured.ts";
import { rejectedTokens } from "../../runtime/rejected-tokens.ts";
import { nodeTimeoutMaxMs } from "../../runtime/unmeasured-node.ts";
import { type MapSource, type MapText, RingMapCache } from "../ring-map.ts";

type CoordinatorStub = Pick<
  DurableObjectStub<RingCoordinator>,
  | "map"
  | "complain"
  | "state"
  | "lost"
  | "locate"
  | "partitions"
  | "events"
  | "join"
  | "leave"
  | "bootstrap"
  | "recover"
  | "operation"
>;

/** There is one coordinator object per deployment. Its name is the value of `INSTANCE`. */
const RING_COORDINATOR = objectBinding<CoordinatorStub>("RING_COORDINATOR");

/** Ring state that the requests of an isolate share. */
interface IsolateRing {
  readonly known: RingMapCache;
  readonly keysOf: (node: string) => NodeKeys;
  readonly databases: ReadonlyMap<string, string>;
}

const ringByConfig = new WeakMap<Config, IsolateRing>();

/**
 * Creates the ring client for a request.
 * @param bytesMax maximum bytes of values that a node may return for one call. Defaults to the size of recent replies.
 * @param stores the stores for calls that the response waits for
 */
export function createRingClient(
  call: Call,
  bytesMax?: number,
  stores: Pick<Deps, "attempts" | "redisNamed"> = call.deps,
): RingClient {
  const { deps } = call;
  const { config, clock } = deps;
  const { attempts } = stores;
  let ring = ringByConfig.get(config);
  if (ring === undefined) {
    ring = createIsolateRing(config);
    ringByConfig.set(config, ring);
  }
  const { known, keysOf, databases } = ring;
  const redisIn = (stores: Pick<Deps, "redisNamed">) => (node: string) => {
    const database = databases.get(node);
    if (database === undefined) throw nodeRemovedError();
    return stores.redisNamed(database);
  };
  const timeoutMs = growingTimeout(clock, firstTimeoutMs(call, NODE_TIMEOUT_MS, bytesMax));
  const databaseOf = (node: string) => deps.isolate.redisByName.get(databases.get(node) ?? "");
  const timeoutMaxMs = (node: string, ms: number) =>
    nodeTimeoutMaxMs(deps.isolate.redisByName, databases.get(node) ?? "", ms);
  const map = known.mapFor(createMapSource(deps), clock);
  const isHanging = (node: string) => databaseOf(node)?.outage.state() === "hanging";
  return {
    nodes: redisNodes({ keysOf, redisOf: redisIn(stores), timeoutMs, timeoutMaxMs }),
    map: { ...map, isDoubtful: (node) => map.isDoubtful(node) || isHanging(node) },
    attempts,
    afterReply: deps.waitUntil,
    inBackground: (work) =>
      deps.afterReply((stores) => work(redisNodes({ keysOf, redisOf: redisIn(stores) }))),
    subrequestLimit: { isReached: false },
    isUsedUp: (node) => Boolean(databaseOf(node)?.isUsedUp() || databaseOf(node)?.rejectsToken()),
    isSkippable: (node) => Boolean(databaseOf(node)?.outage.isSkippable()),
    isQuorumDown(configuration) {
      const isDown = (node: string) => databaseOf(node)?.outage.isDownFor(attempts.deadline);
      // Without a leader, writes reach no other node, so only the coordinator may know that those are down too.
      const isLeaderDown = isDown(configuration.leader);
      const isUp = (node: string) => !isDown(node) && !(isLeaderDown && known.isDeclaredDown(node));
      return configuration.holders.some(isDown) && !hasQuorum(configuration, isUp);
    },
  };
}

function createIsolateRing(config: Config): IsolateRing {
  const nodes = storeNodes(config);
  if (nodes === null) throw new NotConfigured(config.faults.redisNodes ?? "");
  // Without this check, every node would merely look unavailable, and the error would advise the caller to retry.
  if (config.redisNodes === null && config.redis === null) throw missingStore(config, "redis");
  return {
    known: new RingMapCache(),
    keysOf: nodeKeys(config.instance),
    databases: new Map(nodes.map(({ id, database }) => [id, database])),
  };
}

/** Parallel calls of one request fetch the map once. */
const sharedMapFetch = /* @__PURE__ */ sharedObjectRead<MapText>();

function createMapSource(deps: Deps): MapSource {
  const { config, isolate } = deps;
  const callInBackground = (
    invoke: (stub: CoordinatorStub) => Promise<unknown>,
    onFailure?: () => void,
  ) =>
    deps.afterReply(async ({ traffic, attempts }) => {
      try {
        await callCoordinator({ config, isolate, traffic, attempts }, invoke);
      } catch (error) {
        onFailure?.();
        throw error;
      }
    });
  return {
    async map() {
      const map = await sharedMapFetch(
        { deadline: deps.attempts.deadline, after },
        config.instance,
        () => callCoordinator(deps, (stub) => stub.map()),
      );
      await checkTokens(deps, map);
      return map;
    },
    mapLater: (onMap) => callInBackground(async (stub) => onMap(await stub.map())),
    report: ({ kind, ...report }, onFailure) =>
      callInBackground((stub) => stub.complain([{ ...report, complaint: kind }]), onFailure),
  };
}

const CALL_TIMEOUT_MS = 1_000;

type CoordinatorCallDeps = Pick<Deps, "config" | "isolate" | "traffic"> & {
  readonly attempts: Pick<Deps["attempts"], "deadline">;
};

export function callCoordinator<Result>(
  { config, isolate, traffic, attempts: { deadline } }: CoordinatorCallDeps,
  invoke: (stub: CoordinatorStub) => Promise<Result>,
  timeoutMs = CALL_TIMEOUT_MS,
) {
  const coordinator = {
    of: RING_COORDINATOR,
    objects: isolate.objects,
    name: config.instance,
  };
  const options = { timeoutMs, outcome: "unknown" } as const;
  return callNamedObject({ traffic, deadline, after }, coordinator, options, invoke);
}

const PING_TIMEOUT_MS = 500;

/** The isolates that have already pinged the nodes. An isolate's secrets never change, so one ping is enough. */
const pingedIsolates = new WeakSet<Deps["isolate"]>();

/**
 * Pings every node if the coordinator could not create the ring, or if one node has rejected its token. This detects
 * wrong tokens on nodes that a request never reaches: without a map, a request reaches no node at all, and a failed
 * write stops at the leader.
 *
 * @throws UpstreamError if the tokens prevent the ring from working
 */
async function checkTokens(deps: Deps, { texts }: MapText): Promise<void> {
  const { isolate } = deps;
  if (texts.length > 0 && rejectedTokens(isolate).nodes.length === 0) return;
  if (!pingedIsolates.has(isolate)) {
    pingedIsolates.add(isolate);
    const databases = new Set(storeNodes(deps.config)?.map(({ database }) => database));
    await Promise.allSettled(
      [...databases].map((name) =>
        deps.redisNamed(name).command(["PING"], { timeoutMaxMs: PING_TIMEOUT_MS }),
      ),
    );
  }
  if (texts.length > 0 || !rejectedTokens(isolate).isFatal) return;
  throw new UpstreamError({
    dependency: "redis",
    fault: "refused",
    storeCode: "WRONGPASS",
    outcome: "not_applied",
  });
}
