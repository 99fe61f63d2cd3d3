import { evicting } from "../../../shared/client/patterns/cache-aside/local-copies.ts";
import { attemptRead } from "../../../shared/kernel/attempts.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { NAME } from "../../../shared/kernel/name-rule.ts";
import { surviveDisconnect } from "../../http/client-disconnect.ts";
import { type Call, endpoint, withErrorHandler, withPrefix } from "../../http/endpoint.ts";
import { type RetriedCall, writeUnlessForgotten } from "../../http/key-value/late-retry.ts";
import { type Batch, handleMset, type KeyResult } from "../../http/key-value/mset.ts";
import {
  badHeader,
  idempotencyMismatch,
  preconditionFailed,
} from "../../http/problems/common-problems.ts";
import { ErrorReply } from "../../http/problems/problem.ts";
import { empty, json, jsonText } from "../../http/reply.ts";
import { buildOpAsync } from "../../http/request/idempotency-key.ts";
import { isUnchanged, parsePrecondition } from "../../http/request/precondition.ts";
import { withReplyMemory } from "../../http/request/reply-memory.ts";
import { getPostgres, postgresPort } from "../../runtime/postgres.ts";
import type { TenantSource } from "../../runtime/tenant-source.ts";
import type { CacheEntry } from "../entry.ts";
import { expectMiss } from "../lookup.ts";
import { listItems, listItemTenants } from "../postgres/item-list.ts";
import { TOO_MANY_OPS } from "../postgres/items.ts";
import { findItemsTable } from "../postgres/table-status.ts";
import type { ItemWrites } from "../postgres/write-many.ts";
import { readItem, readUncached, type Source } from "../read.ts";
import { readItems } from "../read-many.ts";
import { invalidateAndCount } from "../redis/cache.ts";
import type { ItemRef } from "../redis/keys.ts";
import { readStats } from "../stats.ts";
import { type Invalidation, type WriteOutcome, write } from "../write.ts";
import { writeMany } from "../write-many.ts";
import {
  MGET_MEMORY_ESTIMATE,
  PAGE_MEMORY_ESTIMATE,
  serializeItems,
  serializePage,
} from "./batch-responses.ts";
import { listLoadedRoute, loadedRoutes } from "./custom-loader-routes.ts";
import { explainOutdatedTables, invalidationPending, reject } from "./problems.ts";
import {
  createReadContext,
  createWriteContext,
  getCacheStores,
  getIsolateState,
} from "./request-context.ts";
import {
  DELETE_ITEM,
  GET_ITEM,
  INVALIDATE,
  LIST_ITEMS,
  MGET,
  MSET,
  PUT_ITEM,
  STATS,
} from "./schema.ts";

export const cacheAsideRoutes = withErrorHandler(explainOutdatedTables, [
  endpoint("GET /items", LIST_ITEMS, async (call) => {
    const { cursor: after, ...query } = call.query;
    const { deps } = call;
    const { attempts, postgres } = getCacheStores(deps);
    const { instance, tenant } = toItemRef(call, "");
    const listing = { instance, tenant, after, ids: NAME.source, ...query };
    const page = await withReplyMemory(call, PAGE_MEMORY_ESTIMATE, () =>
      // It may be creating the tables, which other calls wait for.
      surviveDisconnect(
        deps,
        attemptRead(attempts, (timeoutMs) => listItems(postgres, listing, timeoutMs)),
      ),
    );
    return jsonText(serializePage(page));
  }),
  endpoint("PUT /items/{id}", PUT_ITEM, (call) => {
    const { id } = call.params;
    const { invalidate = "strict" } = call.query;
    return handleWrite(call, { method: "PUT", id, value: call.bodyText, invalidate });
  }),
  endpoint("DELETE /items/{id}", DELETE_ITEM, (call) => {
    const { id } = call.params;
    const { invalidate = "strict" } = call.query;
    return handleWrite(call, { method: "DELETE", id, value: null, invalidate });
  }),
  endpoint("GET /items/{id}", GET_ITEM, (call) => {
    const { id } = call.params;
    return call.query.cache === "bypass" ? handleUncachedRead(call, id) : handleRead(call, id);
  }),
  listLoadedRoute,
  ...withPrefix("/loaded", loadedRoutes),
  endpoint("POST /mget", MGET, async (call) => {
    const { ids } = call.body;
    const items = [...new Set(ids)].map((id) => toItemRef(call, id));
    const result = await withReplyMemory(call, MGET_MEMORY_ESTIMATE, () =>
      surviveDisconnect(call.deps, readItems(createReadContext(call.deps), items)),
    );
    return jsonText(serializeItems(ids, result));
  }),
  endpoint("POST /mset", MSET, (call) => {
    const reply = handleMset(call, call.body, {
      write: (batch) => writeBatch(call, batch),
      nameOf: ({ id }) => ({ id }),
    });
    return surviveDisconnect(call.deps, reply);
  }),
  endpoint("POST /invalidate", INVALIDATE, async (call) => {
    const { redis, attempts } = call.deps;
    const ids = new Set(call.body.ids);
    const items = [...ids].map((id) => toItemRef(call, id));
    const invalidated = await withLocalEviction(call, [...ids], () =>
      attemptRead(attempts, (timeoutMs) => invalidateAndCount(redis, items, timeoutMs)),
    );
    return json({ invalidated }, 200);
  }),
  endpoint("GET /stats", STATS, async (call) => {
    const { deps } = call;
    const postgres = getPostgres(deps.isolate) && getCacheStores(deps).postgres;
    const stats = await readStats(deps, postgres);
    const state = deps.isolate.redis?.outage.state() ?? "up";
    return json({ ...stats, breaker: state === "up" ? "closed" : "open" }, 200);
  }),
]);

function toItemRef(call: Call, id: string): ItemRef {
  return { instance: call.deps.config.instance, tenant: call.principal.tenant, id };
}

/** Runs `work`, which invalidates the ids in Redis, and clears this isolate's in-memory state for them. */
function withLocalEviction<Result>(
  call: Call,
  ids: readonly string[],
  work: () => Promise<Result>,
) {
  const { expectedHits } = getIsolateState(call.deps);
  for (const id of ids) expectMiss(expectedHits, toItemRef(call, id));
  return evicting(ids, work);
}

interface WriteCall {
  readonly method: "PUT" | "DELETE";
  readonly id: string;
  readonly value: string | null;
  readonly invalidate: Invalidation;
}

async function handleWrite(call: RetriedCall, { method, id, value, invalidate }: WriteCall) {
  const condition = parsePrecondition(call);
  if (condition === null) {
    const message = "must be * on a write, and cannot be combined with If-Match";
    return badHeader({ at: "header.If-None-Match", message });
  }
  const { deps } = call;
  const idempotencyKey = call.header("Idempotency-Key");
  const op = await buildOpAsync({ method, idempotencyKey, body: value ?? "" }, deps.newId);
  const context = createWriteContext(deps);
  const item = toItemRef(call, id);
  try {
    const pendingWrite = writeUnlessForgotten(call, { op, condition }, (sent, isProbe) =>
      withLocalEviction(call, [id], () =>
        write(context, { item, value, ...sent, isProbe }, invalidate),
      ),
    );
    const outcome = await surviveDisconnect(call.deps, pendingWrite);
    return outcome instanceof ErrorReply ? outcome : toWriteResponse(call, id, outcome);
  } catch (error) {
    if (!(error instanceof UpstreamError) || error.storeCode !== TOO_MANY_OPS) throw error;
    return reject("too_many_ops", { outcome: error.outcome });
  }
}

async function writeBatch(call: Call, batch: Batch<ItemWrites["items"][number]>) {
  const ids = batch.items.map(({ id }) => id);
  const results = await withLocalEviction(call, ids, () =>
    writeMany(createWriteContext(call.deps), { ...toItemRef(call, ""), ...batch }),
  );
  return results.map((result): KeyResult => {
    if (result.kind === "invalidation_pending")
      return { kind: "failed", outcome: "applied", problem: invalidationPending(call, null) };
    if (result.kind !== "failed") return result;
    const { error } = result;
    const problem =
      error.storeCode === TOO_MANY_OPS ? reject("too_many_ops") : explainOutdatedTables(error);
    return { ...result, outcome: error.outcome, problem };
  });
}

function toWriteResponse(call: Call, id: string, outcome: WriteOutcome) {
  if ("isReplayed" in outcome && outcome.isReplayed) call.setHeader("Idempotency-Replayed", "true");
  switch (outcome.kind) {
    case "refused":
      return preconditionFailed(call, "item", outcome.version, { key: id });
    case "mismatch":
      return idempotencyMismatch();
    case "invalidation_pending":
      return invalidationPending(call, outcome.version);
    case "written":
    case "deleted":
      break;
  }
  if (outcome.invalidation === "pending") call.setHeader("Kv-Invalidation", "pending");
  if (outcome.kind === "deleted") return empty(204);
  const { version, isCreated } = outcome;
  call.setHeader("ETag", `"${version}"`);
  return json({ id, version }, isCreated ? 201 : 200);
}

async function handleRead(call: Call, id: string) {
  // On a miss, this read takes the lease that other reads wait for.
  const reading = readItem(createReadContext(call.deps), toItemRef(call, id));
  const result = await surviveDisconnect(call.deps, reading);
  switch (result.kind) {
    case "overloaded":
      return reject("overloaded");
    case "waited":
      return reject("deadline");
    case "item":
      return toItemResponse(
        call,
        result.entry,
        cachingHeaders(result.entry, result.source, call.deps.clock()),
      );
  }
}

async function handleUncachedRead(call: Call, id: string) {
  const reading = readUncached(createReadContext(call.deps), toItemRef(call, id));
  const entry = await surviveDisconnect(call.deps, reading);
  return toItemResponse(call, entry, { Age: "0", "Cache-Status": "edge-kv; fwd=bypass; ttl=0" });
}

const CACHE_STATUS_BY_SOURCE = {
  hit: "hit",
  stale: "fwd=stale",
  miss: "fwd=miss",
  collapsed: "fwd=miss; collapsed",
  bypass: "fwd=bypass; detail=redis_unavailable",
} as const satisfies Record<Source, string>;

/** Builds the `Age` and `Cache-Status` (RFC 9211) headers. */
function cachingHeaders(entry: CacheEntry, source: Source, nowMs: number): Record<string, string> {
  const ageS = Math.max(0, Math.floor((nowMs - entry.loadedAtMs) / 1_000));
  const ttlS = source === "bypass" ? 0 : Math.floor((entry.freshUntilMs - nowMs) / 1_000);
  return {
    Age: String(ageS),
    "Cache-Status": `edge-kv; ${CACHE_STATUS_BY_SOURCE[source]}; ttl=${ttlS}`,
  };
}

function toItemResponse(
  call: Call,
  { version, value }: CacheEntry,
  headers: Record<string, string>,
) {
  if (version === null) return reject("not_found", { headers });
  headers["ETag"] = `"${version}"`;
  if (isUnchanged(call, version)) return empty(304, headers);
  return jsonText(value, headers);
}

/** Lists the tenants that have items. */
export const itemTenants: TenantSource = async (deps, after) => {
  const { databaseUrl, instance, isWithoutRedis } = deps.config;
  if (databaseUrl === null || isWithoutRedis) return null;
  // The listing would create the tables, in a database that may be only the app's own.
  if (after === "" && (await findItemsTable(postgresPort(deps.isolate, deps))) === "lost")
    return null;
  const names = await attemptRead(deps.attempts, (timeoutMs) =>
    listItemTenants(getCacheStores(deps).postgres, { instance, after }, timeoutMs),
  );
  return { names, next: names.at(-1) ?? null };
};
