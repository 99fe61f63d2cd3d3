/**
 * @module
 * The requests and responses that all key-value patterns share for multi-key reads and listings.
 */
import * as z from "zod";
import type { Call, EndpointSpec } from "../endpoint.ts";
import { toProblem } from "../problems/common-problems.ts";
import type { ErrorReply } from "../problems/problem.ts";
import type { JsonReply } from "../reply.ts";
import { JSON_BODY_BYTES_MAX } from "../request/body.ts";
import { EXPIRES_IN_DESCRIPTION } from "./expiry.ts";
import { Key, type KeyValueSpecs, mergeProblems, Version } from "./schema.ts";
import { PAGE_END_DESCRIPTION } from "./skip-empty-pages.ts";

const KEYS_MAX = 100;
const PAGE_MAX = 1_000;
const PAGE_DEFAULT = 100;

export const MgetBody = z.strictObject({ keys: z.array(Key).min(1).max(KEYS_MAX) });

const expiresInMs = z.int().optional().meta({ description: EXPIRES_IN_DESCRIPTION });

export const MgetReply = z.object({
  items: z.array(
    z.object({
      key: z.string(),
      status: z.union([z.literal(200), z.literal(404), z.literal(413), z.literal(503)]).meta({
        description: "413: the value did not fit into this response (4 MiB); read it separately",
      }),
      version: Version.optional(),
      contentType: z.string().optional(),
      valueBase64: z.string().optional(),
      expiresInMs,
    }),
  ),
});

export type ReadItem = z.output<typeof MgetReply>["items"][number];

/** The query for one page of keys. A pattern that stores its keys in order adds parameters of its own. */
export const ListQuery = z.strictObject({
  prefix: z.string().default("").meta({ description: "List only keys that begin with this" }),
  limit: z.coerce.number().int().min(1).max(PAGE_MAX).default(PAGE_DEFAULT),
  cursor: z.string().default("").meta({ description: "The `cursor` of the previous page" }),
  values: z
    .enum(["true", "false"])
    .default("true")
    .meta({ description: "`false` lists the keys without their values" }),
});

export const ListReply = z.object({
  items: z.array(
    z.object({
      key: z.string(),
      version: Version,
      contentType: z.string(),
      valueBase64: z.string().optional().meta({ description: "Omitted with `values=false`" }),
      expiresInMs,
    }),
  ),
  cursor: z.string().nullable(),
});

/**
 * Declares `POST /mget` and `GET /keys` for patterns that store each key on several nodes. `replyHeaders` applies only
 * to `mget`.
 */
export function manyKeysSpecs<ReadQuery extends z.ZodType>({
  pattern,
  readQuery,
  replyHeaders,
  readProblems,
}: Pick<KeyValueSpecs<ReadQuery>, "pattern" | "readQuery" | "replyHeaders" | "readProblems">) {
  const common = { 503: ["redis_unavailable", "overloaded"], 504: ["deadline"] };
  const problems = mergeProblems(common, readProblems);
  return {
    mget: {
      operation: `${pattern}.mget`,
      summary: "Read up to 100 keys with one call to each node",
      scope: "read",
      mutates: false,
      query: readQuery,
      body: MgetBody,
      example: { keys: ["docs-example"] },
      replies: {
        200: {
          description:
            "One item for each key, in the order of the request. Each has the consistency of a single read, but together they are not a snapshot",
          schema: MgetReply,
          headers: replyHeaders,
        },
      },
      problems,
    },
    list: {
      operation: `${pattern}.list`,
      isMain: true,
      summary: "List keys with their values, in no particular order",
      scope: "read",
      mutates: false,
      query: ListQuery,
      replies: {
        200: {
          description: `One page. ${PAGE_END_DESCRIPTION}. Not a snapshot: a key that exists throughout is listed once, and one that is written or deleted during the listing may or may not appear`,
          schema: ListReply,
        },
      },
      problems: { 400: ["bad_cursor"], ...problems },
    },
  } as const satisfies Record<string, EndpointSpec>;
}

/**
 * Builds the `failedKey` of a multi-key response. The response has status 200 even if a key failed, so monitoring needs
 * this field to raise an alert for the failure. Returns undefined if there was no error.
 */
export function describeKeyFailure(
  { deps }: Call,
  error: unknown,
  knownProblem: ErrorReply | null = null,
): JsonReply["failedKey"] {
  if (error === undefined) return undefined;
  const { status, code } = knownProblem ?? toProblem(error, deps);
  return { status, code, error: knownProblem?.cause ?? error };
}

/** The size of an item without its key and value. JSON may write one character of a key as six (`\u0000`). */
const ITEM_OVERHEAD_BYTES = 512;
const CHARACTER_BYTES_MAX = 6;

/** Replaces each value that would push the response over `JSON_BODY_BYTES_MAX` with status 413. */
export function fitIntoResponse(items: readonly ReadItem[]): readonly ReadItem[] {
  let bytes = items.reduce(
    (sum, { key }) => sum + ITEM_OVERHEAD_BYTES + key.length * CHARACTER_BYTES_MAX,
    0,
  );
  return items.map((item) => {
    const valueBytes = item.valueBase64?.length ?? 0;
    if (valueBytes === 0 || bytes + valueBytes <= JSON_BODY_BYTES_MAX) {
      bytes += valueBytes;
      return item;
    }
    const { key, version } = item;
    return { key, status: 413, ...(version === undefined ? {} : { version }) };
  });
}
