/**
 * @module
 * The HTTP routes of the locks. Each route makes one call and maps the result to a response.
 */
import type { LockServer } from "../../../durable-objects/distributed-lock/lock-server.ts";
import type { TooFewNodes } from "../../../durable-objects/distributed-lock/majority-vote.ts";
import { attemptRead } from "../../../shared/kernel/attempts.ts";
import { type Outcome, UpstreamError } from "../../../shared/kernel/errors.ts";
import { after } from "../../../shared/kernel/time.ts";
import { spaceKeys } from "../../../shared/protocols/distributed-lock/redis-keys.ts";
import { explainFailure } from "../../../shared/redis/explain-failure.ts";
import { mayHaveDisconnected, surviveDisconnect } from "../../http/client-disconnect.ts";
import { endpoint } from "../../http/endpoint.ts";
import { staleFence } from "../../http/problems/common-problems.ts";
import { ErrorReply } from "../../http/problems/problem.ts";
import { KNOWN_OUTAGE, STORE_LIMITS } from "../../http/problems/store-limits.ts";
import { empty, json, lateReply } from "../../http/reply.ts";
import { callNamedObject, objectBinding } from "../../runtime/durable-object-call.ts";
import {
  type AcquireOptions,
  acquire,
  extendLease,
  forceRelease,
  type HeldLease,
  type LockServerStub,
  readState,
  release,
} from "../lock-calls.ts";
import { POSSIBLE_NEW_HOLDER, reject } from "./problems.ts";
import { createLockContext, type SpaceCall } from "./request-context.ts";
import { ACQUIRE, ACQUIRE_ALL, CHECK, FORCE, HEARTBEAT, RELEASE } from "./schema.ts";
import { FORCED, GRAPH, LIST, SPACES, STATE } from "./status-schema.ts";

const SPACE_LIST = objectBinding<Pick<LockServer, "spaces">>("LOCK_SERVER");

/** Three heartbeats per lease, so that two consecutive heartbeats may be lost. */
const HEARTBEATS_PER_LEASE = 3;

/** Computes a lease's remaining times, `elapsedMs` after its grant was received. */
function remainingTimes(held: HeldLease, ttlMs: number, elapsedMs: number) {
  const subtractElapsed = (ms: number) => Math.max(0, ms - Math.max(0, elapsedMs));
  const expiresInMs = subtractElapsed(held.expiresInMs);
  // A replayed or delayed grant has less time left, so it needs an earlier heartbeat.
  const heartbeatMs = Math.floor(Math.min(ttlMs / HEARTBEATS_PER_LEASE, expiresInMs / 2));
  return { expiresInMs, heartbeatMs, holdDeadlineInMs: subtractElapsed(held.holdDeadlineInMs) };
}

/** Reports that too few nodes responded, and says so if a plan's limit, a known outage or a node's error is the reason. */
function rejectShortage(shortage: TooFewNodes, outcome?: Outcome): ErrorReply {
  const { kind, refusal, rejection, isDown } = shortage;
  const storeCode = refusal ?? rejection;
  if (storeCode === undefined)
    return reject(kind, { ...(isDown && KNOWN_OUTAGE), ...(outcome && { outcome }) });
  const cause = new UpstreamError({
    dependency: "redis",
    fault: "refused",
    storeCode,
    outcome: "unknown",
  });
  const detail = `A lock needs a majority of its Redis nodes, and a node ${explainFailure(cause)}. A lease that is already held stays valid until it expires.`;
  const reply = reject(kind, {
    detail,
    ...STORE_LIMITS.get(refusal ?? null),
    ...(outcome && { outcome }),
  });
  return refusal === undefined ? reply : new ErrorReply(reply.problem, cause);
}

/** Calls the space's Durable Object with retries. Use this only for calls that are safe to retry. */
function callWithRetries<Result>(
  call: SpaceCall,
  send: (stub: LockServerStub) => Promise<Result>,
): Promise<Result> {
  const context = createLockContext(call);
  return attemptRead(context.attempts, (timeoutMs) => context.callSpace(send, { timeoutMs }));
}

type AcquireParams = Omit<AcquireOptions, "locks" | "requestId"> & {
  readonly requestId?: string | undefined;
};

/**
 * Acquires locks and builds the response. `toKeyFields` returns the response fields that list the locks' Redis keys,
 * for other Redlock clients.
 */
async function acquireAndRespond<KeyFields extends object>(
  call: SpaceCall,
  locks: readonly string[],
  { requestId, ...options }: AcquireParams,
  toKeyFields: (redisKeys: readonly string[]) => KeyFields,
) {
  const { clock, extendDeadline } = call.deps;
  const startedMs = clock();
  extendDeadline(options.waitMs);
  const context = createLockContext(call);
  const signal = call.signal();
  const request = { ...options, locks, requestId: requestId ?? null };
  const result = await surviveDisconnect(call.deps, acquire(context, request, signal));
  switch (result.kind) {
    case "granted": {
      const grantedAtMs = clock();
      const waitedMs = Math.max(0, grantedAtMs - startedMs);
      const keyFields = toKeyFields(locks.map(spaceKeys(context.space).lock));
      const reply = () => {
        const { lease, fence, isReplayed: replayed } = result;
        const { expiresInMs, ...times } = remainingTimes(
          result,
          options.ttlMs,
          clock() - grantedAtMs,
        );
        return { lease, fence, expiresInMs, waitedMs, ...times, ...keyFields, replayed };
      };
      const { giveBack, hasWaited = false } = result;
      const isConnected =
        options.waitMs === 0 || !mayHaveDisconnected({ hasWaited, tookMs: waitedMs });
      if (isConnected) return json(reply(), 200);
      return lateReply({ json: () => JSON.stringify(reply()), giveBack });
    }
    case "held": {
      const { lock, holder, position, retryAfterMs } = result;
      const members = { ...(lock === undefined ? {} : { lock }), holder, position };
      return reject("held", { members, retryAfterMs });
    }
    case "deadlock":
      return reject("deadlock", { members: { cycle: result.cycle } });
    case "left":
      // The caller has disconnected, so this response is never read.
      return reject("held", { members: { holder: null, position: 1 }, retryAfterMs: 1 });
    case "too_few_nodes":
      return rejectShortage(result);
    default:
      return reject(result.kind);
  }
}

export const distributedLockRoutes = [
  endpoint("POST /{space}/locks/{name}/acquire", ACQUIRE, (call) => {
    const { name } = call.params;
    const toKeyFields = ([redisKey = ""]: readonly string[]) => ({ redisKey });
    return acquireAndRespond(call, [name], call.body, toKeyFields);
  }),
  endpoint("POST /{space}/locks/{name}/heartbeat", HEARTBEAT, async (call) => {
    const { name } = call.params;
    const { lease, ttlMs = null } = call.body;
    const { clock } = call.deps;
    const startedMs = clock();
    const renewal = await extendLease(createLockContext(call), name, lease, ttlMs);
    if (renewal.kind === "too_few_nodes") return rejectShortage(renewal);
    if (renewal.kind !== "kept") return reject(renewal.kind);
    const { expiresInMs, holdDeadlineInMs } = renewal;
    const waitedMs = Math.max(0, clock() - startedMs);
    return json({ expiresInMs, waitedMs, holdDeadlineInMs }, 200);
  }),
  endpoint("GET /{space}/locks", LIST, async (call) => {
    const { cursor: after, ...page } = call.query;
    const { space } = createLockContext(call);
    const { locks, cursor } = await callWithRetries(call, (stub) =>
      stub.held(space, { ...page, after }),
    );
    return json({ locks: [...locks], cursor }, 200);
  }),
  endpoint("GET /{space}/locks/{name}", STATE, async (call) => {
    const { name } = call.params;
    const context = createLockContext(call);
    const { space, redisNodes } = context;
    const found = await readState(context, name);
    if (found.kind === "too_few_nodes") return rejectShortage(found);
    const { state, holder, fence, expiresInMs, waiting, waiters } = found;
    return json(
      {
        state,
        ...(holder === null ? {} : { holder }),
        fence,
        ...(expiresInMs === null ? {} : { expiresInMs }),
        waiting,
        waiters: [...waiters],
        redisKey: spaceKeys(space).lock(name),
        redisNodes: [...redisNodes],
      },
      200,
    );
  }),
  endpoint("DELETE /{space}/locks/{name}", FORCE, async (call) => {
    const request = { lock: call.params.name, byKey: call.principal.keyId };
    const forced = await forceRelease(createLockContext(call), request);
    if (forced.kind === "ended") return empty(204);
    if (!forced.mayBeNewHolder) return rejectShortage(forced, forced.outcome);
    return reject(forced.kind, { ...POSSIBLE_NEW_HOLDER, outcome: forced.outcome });
  }),
  endpoint("GET /{space}/forced", FORCED, async (call) => {
    const { after, limit } = call.query;
    const found = await callWithRetries(call, (stub) => stub.forced(after, limit));
    const forced = found.map(({ atMs: at, holder, ...entry }) => {
      return { ...entry, at, ...(holder === null ? {} : { holder }) };
    });
    return json({ forced, next: forced.at(-1)?.seq ?? after }, 200);
  }),
  endpoint("GET /spaces", SPACES, async ({ deps, principal, query: { prefix, cursor, limit } }) => {
    const { config, isolate, traffic, attempts } = deps;
    const name = `${config.instance}/${principal.tenant}`;
    const list = { of: SPACE_LIST, objects: isolate.objects, name };
    const scope = { traffic, deadline: attempts.deadline, after };
    const page = { prefix, after: cursor, limit: limit + 1 };
    const names = await attemptRead(attempts, (timeoutMs) =>
      callNamedObject(scope, list, { outcome: "not_applied", timeoutMs }, (stub) =>
        stub.spaces(page),
      ),
    );
    const spaces = names.slice(0, limit).map((space) => ({ space }));
    return json({ spaces, cursor: names.length > limit ? (names[limit - 1] ?? null) : null }, 200);
  }),
  endpoint("GET /{space}/graph", GRAPH, async (call) => {
    const { space } = createLockContext(call);
    const edges = await callWithRetries(call, (stub) => stub.edges(space));
    return json({ edges: [...edges], cycles: [] }, 200);
  }),
  endpoint("POST /{space}/fences/{resource}/check", CHECK, async (call) => {
    const { resource } = call.params;
    const checkResult = await callWithRetries(call, (stub) =>
      stub.check(resource, call.body.fence),
    );
    switch (checkResult.kind) {
      case "accepted":
        return json({ accepted: true, highest: checkResult.highest }, 200);
      case "stale_fence":
        return staleFence(checkResult.highest);
      case "too_many_resources":
        return reject("too_many_resources");
    }
  }),
  endpoint("POST /{space}/locks/{name}/release", RELEASE, async (call) => {
    const { name } = call.params;
    const kind = await release(createLockContext(call), name, call.body.lease);
    if (kind === "lost") return reject("not_held", { members: { neverApplied: true } });
    return kind === "released" ? json({ released: true }, 200) : reject(kind);
  }),
  endpoint("POST /{space}/acquire", ACQUIRE_ALL, (call) => {
    const { locks, ...options } = call.body;
    return acquireAndRespond(call, locks, options, (redisKeys) => ({ redisKeys }));
  }),
];
