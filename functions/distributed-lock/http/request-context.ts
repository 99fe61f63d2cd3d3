import { storeNodes } from "../../../shared/config/databases.ts";
import { resolveLockStore } from "../../../shared/config/store-choice.ts";
import type { Attempts } from "../../../shared/kernel/attempts.ts";
import type { StoreTraffic } from "../../../shared/kernel/store-calls/store-traffic.ts";
import { after } from "../../../shared/kernel/time.ts";
import { lockVoters } from "../../../shared/protocols/distributed-lock/redis-keys.ts";
import type { Call } from "../../http/endpoint.ts";
import type { Deps } from "../../runtime/deps.ts";
import { callNamedObject, objectBinding } from "../../runtime/durable-object-call.ts";
import { NotConfigured } from "../../runtime/not-configured.ts";
import type { CallSpace, LockContext, LockServerStub } from "../lock-calls.ts";

const LOCK_SERVER = objectBinding<LockServerStub>("LOCK_SERVER");

export type SpaceCall = Call<{ readonly space: string }>;

export interface RequestContext extends LockContext {
  /** IDs of the voting nodes. Empty if locks do not use Redis. */
  readonly redisNodes: readonly string[];
}

/**
 * Creates the context through which a request uses the locks.
 *
 * @throws NotConfigured if LOCK_STORE, INSTANCE or a Redis setting is present but unusable
 */
export function createLockContext(call: SpaceCall): RequestContext {
  const { deps } = call;
  const { instance } = deps.config;
  const { tenant } = call.principal;
  const space = { instance, tenant, space: call.params.space };
  const redisNodes = getVoterIds(deps);
  const name = `${instance}/${tenant}/${space.space}`;
  const object = { of: LOCK_SERVER, objects: deps.isolate.objects, name };
  const outcome = call.spec.mutates ? "unknown" : "not_applied";
  const callerFor =
    (stores: { readonly attempts: Attempts; readonly traffic: StoreTraffic }): CallSpace =>
    (send, options = {}) => {
      const { deadline } = stores.attempts;
      const scope = { traffic: stores.traffic, deadline, after };
      return callNamedObject(scope, object, { outcome, ...options }, send);
    };
  return {
    space,
    redisNodes,
    countTrips(trips) {
      if (redisNodes.length > 0) deps.traffic.add({ trips, requests: trips * redisNodes.length });
    },
    callSpace: callerFor(deps),
    attempts: deps.attempts,
    newId: deps.newId,
    afterReply: (work) => deps.afterReply((stores) => work({ callSpace: callerFor(stores) })),
  };
}

/** Caches the IDs of the voting nodes, so that they are computed once per isolate. */
const VOTER_IDS_BY_CONFIG = new WeakMap<Deps["config"], readonly string[]>();

function getVoterIds(deps: Deps): readonly string[] {
  const cached = VOTER_IDS_BY_CONFIG.get(deps.config);
  if (cached !== undefined) return cached;
  const { faults: configErrors } = deps.config;
  // INSTANCE is part of the Durable Object's name. Falling back to the default would make a held lock look free.
  if (configErrors.instance !== null) throw new NotConfigured(configErrors.instance);
  const store = resolveLockStore(deps.config);
  if (store.kind === "malformed") throw new NotConfigured(store);
  const nodes = store.kind === "objects" ? [] : storeNodes(deps.config);
  if (nodes === null) throw new NotConfigured(configErrors.redisNodes ?? "");
  const voters = lockVoters(nodes);
  // Throws if a database is not configured. The Durable Object uses the same databases, but could not report which one
  // is missing.
  for (const { database } of voters) deps.redisNamed(database);
  const ids = voters.map(({ id }) => id);
  VOTER_IDS_BY_CONFIG.set(deps.config, ids);
  return ids;
}
