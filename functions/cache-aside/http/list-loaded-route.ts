/** @module Lists the ids of the values that `kv.cached` has stored. There is no index, so it scans Redis. */
import * as z from "zod";
import { attemptRead } from "../../../shared/kernel/attempts.ts";
import { isScanCursor, SCAN_START, scanKeys } from "../../../shared/redis/scan.ts";
import { type Endpoint, type EndpointSpec, endpoint } from "../../http/endpoint.ts";
import { SCAN_PAGE, SCAN_REQUESTS_MAX, scanPage } from "../../http/key-value/skip-empty-pages.ts";
import { json } from "../../http/reply.ts";
import { NextNames, pageCursor } from "../../http/request/names.ts";
import { dataKey } from "../redis/keys.ts";

const KEYS_PER_STEP = 1_000;

const LIST_LOADED = {
  operation: "cache-aside.list-loaded",
  summary: "List the ids of the cached values that callers have loaded themselves",
  scope: "read",
  mutates: false,
  query: z.strictObject({ cursor: pageCursor(isScanCursor) }),
  replies: {
    200: {
      description: SCAN_PAGE,
      schema: z.object({ ids: z.array(z.string()), cursor: NextNames }),
    },
  },
  problems: { 503: ["redis_unavailable"], 504: ["deadline"] },
} as const satisfies EndpointSpec;

export const listLoadedRoute: Endpoint = endpoint("GET /loaded", LIST_LOADED, async (call) => {
  const { config, redis, attempts } = call.deps;
  const { tenant } = call.principal;
  const prefix = dataKey({ instance: config.instance, tenant, id: "", kind: "loaded" });
  const step = async (cursor: string | null) => {
    const from = cursor ?? (call.query.cursor || SCAN_START);
    const { keys, next } = await attemptRead(attempts, (timeoutMs) =>
      scanKeys(redis, { from, glob: `${prefix}*`, count: KEYS_PER_STEP }, { timeoutMs }),
    );
    return { items: keys.map((key) => decodeURIComponent(key.slice(prefix.length))), next };
  };
  const { items, next } = await scanPage(attempts.deadline, step, SCAN_REQUESTS_MAX);
  return json({ ids: items, cursor: next }, 200);
});
