/**
 * @module
 * The routes for values that callers load from somewhere else. Postgres has no part in them.
 */
import * as z from "zod";
import { hasScope } from "../../../shared/config/scopes-and-tenants.ts";
import { type Call, type EndpointSpec, endpoint } from "../../http/endpoint.ts";
import { TTL_MS_MAX } from "../../http/key-value/expiry.ts";
import { json, jsonText } from "../../http/reply.ts";
import { VALUE_BYTES_MAX } from "../../http/request/body.ts";
import { ForeignId, queryInteger } from "../../http/request/names.ts";
import { readLoaded, storeLoaded } from "../custom-loader.ts";
import type { Grant } from "../redis/cache.ts";
import type { ItemRef } from "../redis/keys.ts";
import { refuse } from "./problems.ts";
import { readingOf } from "./request-context.ts";

const TTL_MS_DEFAULT = 60_000;

const GRANT = /^([\w-]{1,64})\.(\d{16})$/;

const Id = z.strictObject({ id: ForeignId });
const Value = z.unknown().optional().meta({
  description: "What was loaded, as JSON. Missing if that is nothing: `undefined` in JavaScript",
});

const GET_LOADED = {
  operation: "cache-aside.get-loaded",
  summary:
    "Read a value that callers load from somewhere else, or get the right to load it. Waits while another caller loads it",
  scope: "read",
  mutates: false,
  params: Id,
  replies: {
    200: {
      description: "The value, or a `grant`: then load it",
      schema: z.object({
        value: Value,
        grant: z.string().nullable().optional().meta({
          description:
            "Begin to load, then send the value with it. Null: the value cannot be stored, because it is too large or the API key may not write",
        }),
      }),
    },
  },
  problems: { 503: ["redis_unavailable"], 504: ["deadline"] },
} as const satisfies EndpointSpec;

const PUT_LOADED = {
  operation: "cache-aside.put-loaded",
  summary:
    "Store what was loaded with a grant, unless `POST /cache-aside/invalidate` came since the load began",
  scope: "write",
  mutates: true,
  params: Id,
  query: z.strictObject({
    grant: z
      .string()
      .regex(GRANT, "must be the `grant` of `GET /cache-aside/loaded/{id}`")
      .meta({
        description: "Of `GET /cache-aside/loaded/{id}`",
        examples: ["docs-example.1767225600000000"],
      }),
    ttlMs: queryInteger({ min: 0, max: TTL_MS_MAX }).default(TTL_MS_DEFAULT).meta({
      description:
        "When the value expires, counted from the grant. 0 stores nothing, and lets the next caller load: send it when the load has failed",
    }),
  }),
  body: z.strictObject({
    value: Value,
    grant: z.null().optional().meta({
      description: "Instead of a value that is too large: nobody waits for it then",
    }),
  }),
  example: { value: { price: 42 } },
  bodyBytesMax: VALUE_BYTES_MAX,
  replies: {
    200: {
      description: "Done",
      schema: z.object({
        stored: z.boolean().meta({
          description: "False if the value was forgotten or loaded by another caller meanwhile",
        }),
      }),
    },
  },
  problems: { 503: ["redis_unavailable"], 504: ["deadline"] },
} as const satisfies EndpointSpec;

export const loadedRoutes = [
  endpoint("GET /{id}", GET_LOADED, async (call) => {
    const item = loadedOf(call, call.params.id);
    const mayStore = hasScope(call.principal.scopes, "write", call.spec.operation);
    const found = await readLoaded(readingOf(call.deps), item, { mayStore });
    switch (found.kind) {
      case "value":
        return jsonText(found.text);
      case "granted":
        return json({ grant: `${found.grant.token}.${found.grant.grant}` }, 200);
      case "none":
        return json({ grant: null }, 200);
      case "waited":
        return refuse("deadline");
    }
  }),
  endpoint("PUT /{id}", PUT_LOADED, async (call) => {
    const item = loadedOf(call, call.params.id);
    const { grant, ttlMs } = call.query;
    const value = { grant: grantOf(grant), text: call.bodyText, ttlMs };
    return json({ stored: await storeLoaded(readingOf(call.deps), item, value) }, 200);
  }),
];

function loadedOf(call: Call, id: string): ItemRef {
  const { config } = call.deps;
  return { instance: config.instance, tenant: call.principal.tenant, id, kind: "loaded" };
}

function grantOf(text: string): Grant {
  const [, token = "", grant = ""] = GRANT.exec(text) ?? [];
  return { token, grant };
}
