/**
 * @module
 * The request and response of `POST /mset`, which the shards, the ring, the quorum and the items share.
 */
import * as z from "zod";
import { LIMITS } from "../../../shared/limits.ts";
import type { EndpointSpec } from "../endpoint.ts";
import { implicitConstraint } from "../openapi/implicit-constraint.ts";
import { IDEMPOTENCY_KEY } from "../request/headers.ts";
import { TtlMs } from "./expiry.ts";
import { LateRetryQuery } from "./late-retry.ts";
import { ContentType, Key, type KeyValueSpecs, ValueBase64, Version } from "./schema.ts";

export function msetBody<Item extends z.ZodType>(
  item: Item,
  keyOf: (item: z.output<Item>) => string,
) {
  return z.strictObject({
    items: z
      .array(item)
      .min(1)
      .max(LIMITS.msetKeys)
      .refine(
        (items) => new Set(items.map(keyOf)).size === items.length,
        "must not contain a key twice",
      )
      .meta(implicitConstraint({ uniqueItems: true })),
    ifAbsent: z.boolean().optional().meta({
      description: "Write only the keys that do not exist. The others get the status 412",
    }),
  });
}

export const KeyStatus = z.object({
  status: z
    .union([
      z.literal(200),
      z.literal(201),
      z.literal(412),
      z.literal(413),
      z.literal(422),
      z.literal(503),
    ])
    .meta({
      description:
        "200: replaced. 201: created. 412: the key exists. 413: with `ifAbsent` or `lateRetry`, the ring and the quorum must load the current values, and this one did not fit; write it separately. 422: the Idempotency-Key was used with another body. 503: see `outcome`",
    }),
  version: Version.optional(),
  outcome: z.enum(["not_applied", "unknown", "applied"]).optional().meta({
    description:
      "For a status above 400. `applied`: an item is stored, but its old value may still be cached",
  }),
  code: z.string().optional().meta({
    description: "With 503, if a store has failed: the error code of a single write",
  }),
  detail: z.string().optional().meta({ description: "Explains `code`" }),
  remembersMs: z.int().optional().meta({
    description:
      "For a busy key with `lateRetry`: no request with this Idempotency-Key was applied in this many milliseconds. If you sent your first attempt more recently than that, counted up to the arrival of this response, it was not applied",
  }),
});

/** @param name the field that identifies an item */
export function msetReply<Name extends z.ZodRawShape>(name: Name) {
  return z.object({
    checkedAt: z.int().optional().meta({
      description:
        "With `lateRetry`, if an outcome is unknown: the service's time, for `firstSentAt`",
    }),
    items: z.array(z.object({ ...name, ...KeyStatus.shape })),
  });
}

const MsetBody = msetBody(
  z.strictObject({ key: Key, valueBase64: ValueBase64, contentType: ContentType, ttlMs: TtlMs }),
  ({ key }) => key,
);

/** Declares `POST /mset` for a pattern that stores bytes. */
export function msetSpec({
  pattern,
  headers = [],
  replyHeaders,
  writeProblems = {},
  writeCopies,
}: Omit<KeyValueSpecs<never>, "readQuery">) {
  return {
    operation: `${pattern}.mset`,
    summary: "Write up to 100 keys; each write succeeds or fails independently",
    scope: "write",
    mutates: true,
    headers: [...headers, IDEMPOTENCY_KEY],
    query: LateRetryQuery,
    body: MsetBody,
    bodyCopies: writeCopies,
    example: {
      items: [{ key: "docs-example", valueBase64: "SGVsbG8=", contentType: "text/plain" }],
    },
    replies: {
      200: {
        description: "One item for each key, in the order of the request",
        schema: msetReply({ key: z.string() }),
        headers: replyHeaders,
      },
    },
    problems: writeProblems,
  } as const satisfies EndpointSpec;
}
