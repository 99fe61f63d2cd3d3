/**
 * @module
 * The requests and responses that all key-value patterns share: raw bytes under a key, with an opaque version.
 */
import * as z from "zod";
import { LIMITS } from "../../../shared/limits.ts";
import type { EndpointSpec } from "../endpoint.ts";
import { implicitConstraint } from "../openapi/implicit-constraint.ts";
import { VALUE_BYTES_MAX } from "../request/body.ts";
import {
  IDEMPOTENCY_KEY,
  IF_MATCH,
  IF_NONE_MATCH,
  IF_NONE_MATCH_ANY,
  KV_FENCE,
} from "../request/headers.ts";
import { EXAMPLE, type Name } from "../request/names.ts";
import { isUtf8Within } from "../request/utf8-text.ts";
import { KV_CONTENT_TYPE } from "./content-type.ts";
import { EXPIRES_IN_DESCRIPTION, EXPIRES_IN_HEADER, ExpiryQuery } from "./expiry.ts";
import { LateRetryQuery } from "./late-retry.ts";

export const KEY_BYTES_MAX: number = LIMITS.keyBytes;

/** One path segment with any characters. `.` and `..` are rejected because URL parsers remove them from a path. */
export const PlainKey = z
  .string()
  .refine(
    (key) => key !== "" && key !== "." && key !== ".." && isUtf8Within(key, KEY_BYTES_MAX),
    `must be 1 to ${KEY_BYTES_MAX} bytes of UTF-8, and must not be "." or ".."`,
  )
  .meta({
    description: `1 to ${KEY_BYTES_MAX} bytes of UTF-8, percent-encoded, not \`.\` or \`..\``,
    ...EXAMPLE,
  });

/** The part of the key rule that the OpenAPI document can express. */
export const KEY_RULE = { pattern: `^(?!\\.{1,2}$)[\\s\\S]{1,${KEY_BYTES_MAX}}$` } as const;

export const Key = PlainKey.meta(implicitConstraint(KEY_RULE));

/** A value inside a JSON body. */
export const ValueBase64 = z
  .base64({ error: ({ code }) => (code === "invalid_format" ? "must be base64" : undefined) })
  .refine(
    (text) => decodedByteLength(text) <= VALUE_BYTES_MAX,
    `must be at most ${VALUE_BYTES_MAX} bytes`,
  );

function decodedByteLength(base64: string): number {
  const padding = base64.endsWith("==") ? 2 : Number(base64.endsWith("="));
  return (base64.length / 4) * 3 - padding;
}

/** The content type of a value inside a JSON body. Reads return it in a header, so it must be a valid header value. */
export const ContentType = z
  .string()
  .regex(/^[\x20-\x7e]{1,255}$/, "must be 1 to 255 printable ASCII characters")
  .default("application/octet-stream");

export const Version = z.string().meta({ description: "Opaque: compare it for equality only" });

const WriteResponse = z.object({ version: Version });

const WRITE_PROBLEMS = {
  409: ["stale_fence", "too_many_fences", "retry_too_late"],
  412: ["precondition_failed"],
  422: ["idempotency_mismatch"],
  503: ["ambiguous", "too_many_ops"],
  504: ["deadline"],
} as const;

export const REPLAY_HEADERS = {
  "Idempotency-Replayed":
    "`true` if this is the stored response to an earlier request with the same Idempotency-Key",
};

export type NoFields = Record<never, never>;

type Problems = Readonly<Record<number, readonly string[]>>;

/** A pattern's additions to the shared key-value endpoints. */
export interface KeyValueSpecs<
  ReadQuery extends z.ZodType,
  Param extends string = never,
  PutQuery extends z.ZodRawShape = NoFields,
> {
  /** Operations are `<pattern>.get`, `.put` and `.delete`. */
  readonly pattern: string;
  /** The store that a problem names when it is unavailable. Default: `redis`. */
  readonly store?: "redis" | "durable_object";
  /** Path parameters before the key. */
  readonly params?: Readonly<Record<Param, typeof Name>>;
  readonly readQuery: ReadQuery;
  /** Optional query parameters of a PUT that only this pattern has. */
  readonly putQuery?: PutQuery;
  /** Request headers that only this pattern has. */
  readonly headers?: EndpointSpec["headers"];
  /** Pattern-specific response headers, as a map from name to description. */
  readonly replyHeaders: Readonly<Record<string, string>>;
  /** Like `replyHeaders`, for reads only. */
  readonly readHeaders?: Readonly<Record<string, string>>;
  /** Problem codes by status, in addition to those of every key-value pattern. */
  readonly readProblems?: Problems;
  readonly writeProblems?: Problems;
  readonly putProblems?: Problems;
  /** The `bodyCopies` of a write. The default covers its base64 and the requests to two nodes. */
  readonly writeCopies?: number;
}

/** The values of a pattern's own query parameters. */
export type OwnQuery<Shape> = { readonly [Name in keyof Shape]?: z.output<Shape[Name]> };

const CommonPutQuery = ExpiryQuery.extend(LateRetryQuery.shape);

export const NO_QUERY = z.strictObject({});

export function keyValueSpecs<
  ReadQuery extends z.ZodType,
  Param extends string = never,
  PutQuery extends z.ZodRawShape = NoFields,
>(specs: KeyValueSpecs<ReadQuery, Param, PutQuery>) {
  const { pattern, store = "redis", readQuery, headers = [], replyHeaders } = specs;
  const params = z.strictObject({ ...specs.params, key: Key }) as z.ZodType as z.ZodType<
    Record<Param | "key", string>
  >;
  const putQuery = specs.putQuery ? CommonPutQuery.extend(specs.putQuery) : CommonPutQuery;
  const unavailable = { 503: [`${store}_unavailable`] };
  const write = {
    scope: "write",
    mutates: true,
    params,
    headers: [IDEMPOTENCY_KEY, IF_MATCH, IF_NONE_MATCH_ANY, KV_FENCE, ...headers],
    problems: mergeProblems(mergeProblems(WRITE_PROBLEMS, unavailable), specs.writeProblems),
  } as const;
  const readHeaders = {
    ...replyHeaders,
    ...specs.readHeaders,
    [EXPIRES_IN_HEADER]: EXPIRES_IN_DESCRIPTION,
  };
  const writeHeaders = { ...replyHeaders, ...REPLAY_HEADERS, ETag: "The new version, in quotes" };
  return {
    get: {
      operation: `${pattern}.get`,
      isMain: true,
      summary: "Read the value of a key",
      scope: "read",
      mutates: false,
      params,
      query: readQuery,
      headers: [IF_NONE_MATCH, ...headers],
      returnsStoredType: true,
      replies: {
        200: {
          description: "The value, with the Content-Type that it was stored with",
          contentType: "*/*",
          schema: z.any(),
          headers: { ...readHeaders, ETag: "The version, in quotes" },
        },
        304: {
          description: "The version in If-None-Match is current",
          headers: readHeaders,
        },
      },
      problems: mergeProblems(
        { 404: ["not_found"], 504: ["deadline"], 503: ["overloaded", ...unavailable[503]] },
        specs.readProblems,
      ),
    },
    put: {
      ...write,
      operation: `${pattern}.put`,
      isMain: true,
      summary: "Write the value of a key",
      query: putQuery as z.ZodType as z.ZodType<
        z.output<typeof CommonPutQuery> & OwnQuery<PutQuery>
      >,
      problems: mergeProblems(write.problems, specs.putProblems),
      headers: [...write.headers, KV_CONTENT_TYPE],
      takesBytes: true,
      bodyBytesMax: VALUE_BYTES_MAX,
      bodyCopies: specs.writeCopies,
      replies: {
        200: {
          description: "The value was replaced",
          schema: WriteResponse,
          headers: writeHeaders,
        },
        201: { description: "The key was created", schema: WriteResponse, headers: writeHeaders },
      },
    },
    delete: {
      ...write,
      operation: `${pattern}.delete`,
      isMain: true,
      summary: "Delete a key. Succeeds even if the key does not exist",
      // It rejects the parameters of a PUT, so the `write` that both share sees them as omitted.
      query: LateRetryQuery as z.ZodType as z.ZodType<
        z.output<typeof LateRetryQuery> & OwnQuery<PutQuery>
      >,
      replies: {
        204: {
          description: "The key does not exist",
          headers: { ...replyHeaders, ...REPLAY_HEADERS },
        },
      },
    },
  } as const satisfies Record<string, EndpointSpec>;
}

export function mergeProblems(common: Problems, additional: Problems = {}): Problems {
  const statuses = new Set([...Object.keys(common), ...Object.keys(additional)].map(Number));
  return Object.fromEntries(
    [...statuses].map((status) => [
      status,
      [...(common[status] ?? []), ...(additional[status] ?? [])],
    ]),
  );
}
