/** @module Declares the endpoints that only `export` and `import` need. */

import * as z from "zod";
import {
  RECORD_HASH,
  RECORDS_PER_PAGE,
} from "../../../durable-objects/bloom-sstable/rows/idempotency-rows.ts";
import { LIMITS } from "../../../shared/limits.ts";
import type { EndpointSpec } from "../../http/endpoint.ts";
import { TtlMs } from "../../http/key-value/expiry.ts";
import { Key, REPLAY_HEADERS, ValueBase64, Version } from "../../http/key-value/schema.ts";
import { IDEMPOTENCY_KEY } from "../../http/request/headers.ts";
import { Name } from "../../http/request/names.ts";
import { ImportId, ImportRun, ImportTimes } from "./import-schema.ts";
import { OBJECT_PROBLEMS, StoreParams } from "./schema.ts";
import { Timer } from "./timer-schema.ts";

/** Holds the largest value in base64, or a page of records. */
const BODY_BYTES_MAX = 512 * 1_024;

const SnapshotName = z.string().regex(/^\d{1,20}$/, "must be the `snapshot` of a listing");

const WRITE_PROBLEMS = {
  409: ["store_full", "store_destroyed"],
  ...OBJECT_PROBLEMS,
  503: ["durable_object_unavailable", "stalled", "too_many_ops"],
} as const;

export const RESTORE = {
  operation: "bloom-sstable.restore",
  summary: "Write a key from a backup, if it is missing or damaged",
  scope: "write",
  mutates: true,
  params: StoreParams,
  headers: [IDEMPOTENCY_KEY],
  body: z.strictObject({
    key: Key,
    valueBase64: ValueBase64,
    contentType: z
      .string()
      .max(LIMITS.contentTypeCharacters)
      .refine((type) => /^[^\0\r\n\p{Cs}]+$/u.test(type), "must be one line of text"),
    ttlMs: TtlMs,
    timer: Timer.optional(),
    snapshot: SnapshotName.meta({
      description:
        "The snapshot from which the backup was exported. A damaged key gets a later value instead, if the store can still read one",
    }),
  }),
  bodyBytesMax: BODY_BYTES_MAX,
  example: {
    key: "docs-example-restored",
    valueBase64: "cmVk",
    contentType: "text/plain",
    snapshot: "0",
  },
  replies: {
    200: {
      description: "The key's new version",
      schema: z.object({ version: Version }),
      headers: REPLAY_HEADERS,
    },
  },
  problems: { ...WRITE_PROBLEMS, 412: ["precondition_failed"], 422: ["idempotency_mismatch"] },
} as const satisfies EndpointSpec;

const Hash = z.string().regex(RECORD_HASH, "must be a hash from a listed record");
const RecordId = z.strictObject({
  id: Hash.meta({ description: "A hash of the Idempotency-Key" }),
  untilMs: z.int().min(1).meta({ description: "When the record expires, in Unix milliseconds" }),
});
const IdempotencyRecord = RecordId.extend({
  fingerprint: Hash.meta({ description: "A hash of the request" }),
  result: z
    .string()
    .regex(/^[\w.+-]{1,32}$/, "must be the result of a listed record")
    .meta({ description: "The batch's version, or the counter's value" }),
  counters: z
    .string()
    .regex(/^[\de.+ -]{1,26000}$/, "must be the counters of a listed record")
    .optional()
    .meta({ description: "The values of the batch's counters, separated by spaces" }),
});

export const LIST_RECORDS = {
  operation: "bloom-sstable.list-idempotency-records",
  summary: "List the records by which a store recognizes resent batches and increments",
  scope: "read",
  mutates: false,
  params: StoreParams,
  query: z.strictObject({
    snapshot: SnapshotName.optional().meta({
      description:
        "Lists only the records of the writes in this snapshot, which may have ended. Default: the current state",
    }),
    cursor: z
      .string()
      .regex(/^\d{0,19}$/, "must be the `cursor` of the previous page")
      .default(""),
  }),
  replies: {
    200: {
      description: "One page, which may be empty. `cursor` is null on the last one",
      schema: z.object({
        records: z.array(z.object(IdempotencyRecord.shape)).readonly(),
        snapshot: z.string(),
        cursor: z.string().nullable(),
        isImporting: z
          .boolean()
          .optional()
          .meta({ description: "Whether the store has an unfinished import" }),
      }),
    },
  },
  problems: { 400: ["bad_cursor"], ...OBJECT_PROBLEMS },
} as const satisfies EndpointSpec;

export const CHANGE_RECORDS = {
  operation: "bloom-sstable.change-idempotency-records",
  summary: "Remove idempotency records, and add those of a backup",
  scope: "write",
  mutates: true,
  params: StoreParams,
  body: z.strictObject({
    remove: z.array(RecordId).max(RECORDS_PER_PAGE).default([]).meta({
      description: "The writes of these records are applied again if they are resent",
    }),
    add: z.array(IdempotencyRecord).max(RECORDS_PER_PAGE).default([]).meta({
      description: "A record is skipped if it has expired, or the store has one with its `id`",
    }),
  }),
  bodyBytesMax: BODY_BYTES_MAX,
  example: { remove: [], add: [] },
  replies: { 204: { description: "Done" } },
  problems: WRITE_PROBLEMS,
} as const satisfies EndpointSpec;

const IMPORT_PROBLEMS = { 503: ["durable_object_unavailable"], 504: ["deadline"] } as const;
/** A store of its own, so that trying the examples pauses no other store's timers. */
const ImportParams = z.strictObject({ store: Name.meta({ examples: ["docs-example-imported"] }) });

export const BEGIN_IMPORT = {
  operation: "bloom-sstable.begin-import",
  summary: "Mark the start of an import, which pauses the store's timers",
  scope: "write",
  mutates: true,
  params: ImportParams,
  body: ImportRun.extend({
    startedAtMs: z.int().min(0).optional().meta({
      description: "When the earlier run began that this one continues",
    }),
    ifNew: z.boolean().default(false).meta({
      description: "Begin only if the store has never been written to, imported into or erased",
    }),
  }),
  example: { run: "1", source: "example", mode: "file", lines: 0, keptKeys: [] },
  replies: {
    200: {
      description:
        "Nothing has changed unless `kind` is `begun`. Without `ifNew`, a store counts as `erased` only while it rejects writes",
      schema: z.object({
        kind: z.enum(["begun", "used", "erased"]),
        startedAtMs: z.int().optional().meta({ description: "When the import has `begun`" }),
        earlier: z
          .object({ ...ImportRun.shape, ...ImportTimes.shape, isComplete: z.boolean() })
          .nullable()
          .optional()
          .meta({ description: "The latest import into a store that is `used`" }),
      }),
    },
  },
  problems: IMPORT_PROBLEMS,
} as const satisfies EndpointSpec;

export const END_IMPORT = {
  operation: "bloom-sstable.end-import",
  summary: "Complete or abandon an import, which resumes the store's timers",
  scope: "write",
  mutates: true,
  params: ImportParams,
  query: z.strictObject({
    run: ImportId.optional().meta({
      description:
        "The run that has imported everything. Without it, an unfinished import is abandoned, and the store stays as it is",
    }),
  }),
  replies: { 204: { description: "The store has no unfinished import" } },
  problems: { ...IMPORT_PROBLEMS, 412: ["precondition_failed"] },
} as const satisfies EndpointSpec;
