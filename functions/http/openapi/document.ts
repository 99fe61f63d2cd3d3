/**
 * @module
 * Generates an app's OpenAPI 3.1 document from the same declarations that validate its requests.
 */
import type { RouterRoute } from "hono/types";
import * as z from "zod";
import { PATTERNS } from "../../../shared/patterns.ts";
import { VERSION } from "../../../shared/version.ts";
import type { EndpointSpec } from "../endpoint.ts";
import { getEndpointSpec } from "../hono-routes.ts";
import { DEADLINE, type RequestHeader, SENT_AT } from "../request/headers.ts";
import { buildResponses, COMMON_HEADERS, ProblemSchema } from "./responses.ts";
import {
  BINARY_CONTENT,
  type OpenApiDocument,
  type Operation,
  type Parameter,
  toJsonSchema,
} from "./spec-types.ts";

const SERVICE_TAG = "service";

const DESCRIPTION = `Ten key-value design patterns over HTTP.

Send your API key with each call: \`Authorization: Bearer <key>\`. Fields that end with \`Ms\` are durations in milliseconds.
Fields that end with \`At\` are times in milliseconds since 1970 UTC. Unknown request fields are rejected. Every error is a
problem document (RFC 9457) with a stable \`code\`. For a failed write, its \`outcome\` says whether the write took effect.
Each error response lists its codes, also as \`x-error-codes\`. A later release may add more.
Bodies may be compressed: \`Content-Encoding: gzip\` or \`deflate\`.

A stored value is returned with its own \`Content-Type\` and a sandboxing \`Content-Security-Policy\`. Browsers display plain
text, JSON and raster images, and download everything else, including HTML, SVG and PDF. Loading a value as a script or
worker is rejected with 400 \`bad_header\`. \`fetch\` and \`<img>\` work as usual.`;

/** `text/plain` is listed so that viewers offer a text field. */
const ANY_BYTES = {
  ...BINARY_CONTENT,
  "text/plain": { schema: { type: "string" }, example: "Hello" },
  "*/*": {},
} as const;

/** An endpoint's declaration with its full route. */
export interface MountedEndpoint {
  readonly method: string;
  /** The full path, with `{name}` for each parameter. */
  readonly path: string;
  readonly spec: EndpointSpec;
}

export function mountedEndpoints(routes: readonly RouterRoute[]): MountedEndpoint[] {
  return routes.flatMap((route) => {
    const spec = getEndpointSpec(route);
    if (spec === null) return [];
    const path = route.path.replace(/:([A-Za-z]\w*)(?:\{[^}]*\})?/g, "{$1}");
    return [{ method: route.method.toLowerCase(), path, spec }];
  });
}

export function openApiDocument(endpoints: readonly MountedEndpoint[]): OpenApiDocument {
  const paths: Record<string, Record<string, Operation>> = {};
  for (const [index, { method, path, spec }] of endpoints.entries()) {
    const order = method === "delete" ? endpoints.length + index : index;
    paths[path] = { ...paths[path], [method]: buildOperation(spec, order) };
  }
  return {
    openapi: "3.1.1",
    info: {
      title: "edge-kv-patterns",
      version: VERSION,
      description: DESCRIPTION,
      license: { name: "MIT", identifier: "MIT" },
    },
    servers: [{ url: "/" }],
    tags: buildTags(endpoints),
    paths,
    components: {
      schemas: { Problem: toJsonSchema(ProblemSchema, "output") },
      headers: COMMON_HEADERS,
      securitySchemes: {
        apiKey: {
          type: "http",
          scheme: "bearer",
          description:
            "An API key of this deployment with all the scopes of one of the operation's security requirements. A scope such as `leaderboard:read` applies only to that pattern's operations. A key with the `operator` scope can use its other scopes in any tenant by sending the `Kv-Tenant` header",
        },
        ticket: {
          type: "apiKey",
          in: "query",
          name: "ticket",
          description:
            "A ticket from `POST /line-streams/topics/{topic}/groups/{group}/tickets`, for an `EventSource`, which cannot send headers",
        },
        sessionCookie: {
          type: "apiKey",
          in: "cookie",
          name: "__Host-sid",
          description:
            "The session cookie. On `http://localhost` its name is `sid`. Calls that change something also need a matching `Origin` header. If a call also needs an API key, the session must belong to that key's tenant.",
        },
      },
    },
  };
}

function buildTags(endpoints: readonly MountedEndpoint[]) {
  const usedTags = new Set(endpoints.map(({ spec }) => findTag(spec)));
  const patterns = PATTERNS.filter(({ id }) => usedTags.has(id));
  return [
    ...patterns.map(({ id, promise }) => ({ name: id, description: promise })),
    { name: SERVICE_TAG, description: "Health, metrics, backups and this document" },
  ];
}

function findTag({ operation }: EndpointSpec): string {
  const [pattern] = operation.split(".", 1);
  return PATTERNS.find(({ id }) => id === pattern)?.id ?? SERVICE_TAG;
}

function buildSecurity(spec: EndpointSpec): Record<string, string[]>[] {
  const { scope, credential, guest } = spec;
  const cookie = credential && { [credential.scheme]: [] };
  if (scope === null) return cookie === undefined ? [] : [cookie];
  return [{ apiKey: [scope], ...cookie }, ...(guest === undefined ? [] : [{ [guest.scheme]: [] }])];
}

function buildOperation(spec: EndpointSpec, order: number): Operation {
  return {
    operationId: spec.operation,
    summary: spec.summary,
    tags: [findTag(spec)],
    security: buildSecurity(spec),
    parameters: buildParameters(spec),
    ...(spec.takesBytes ? { requestBody: { required: true, content: ANY_BYTES } } : {}),
    ...(spec.body === undefined
      ? {}
      : {
          requestBody: {
            required: !spec.isBodyOptional,
            content: {
              "application/json": {
                schema: toJsonSchema(spec.body, "input"),
                example: spec.example,
              },
            },
          },
        }),
    responses: buildResponses(spec),
    "x-order": order,
  };
}

/** Path, query and header parameters of an operation; every operation takes a deadline. */
function buildParameters({ params, query, headers = [], mutates }: EndpointSpec): Parameter[] {
  return [
    ...buildFieldParameters("path", params),
    ...buildFieldParameters("query", query),
    ...[...headers, DEADLINE, ...(mutates ? [SENT_AT] : [])].map(headerParameter),
  ];
}

function buildFieldParameters(
  location: "path" | "query",
  schema: z.ZodType | undefined,
): Parameter[] {
  if (!(schema instanceof z.ZodObject)) return [];
  const { properties = {}, required = [] } = toJsonSchema(schema, "input");
  return Object.entries(properties).map(([name, field]) => {
    const { description } = schema.shape[name];
    const [example] = field.examples ?? [];
    return {
      in: location,
      name,
      schema: field,
      ...(required.includes(name) ? { required: true as const } : {}),
      ...(description === undefined ? {} : { description }),
      ...(example === undefined ? {} : { example }),
    };
  });
}

function headerParameter({
  name,
  pattern,
  usual = pattern,
  rule,
  description,
}: RequestHeader): Parameter {
  return {
    name,
    in: "header",
    description: `${description} It ${rule}.`,
    schema: { type: "string", pattern: usual.source },
  };
}
