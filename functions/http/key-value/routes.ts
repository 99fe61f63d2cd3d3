/**
 * @module
 * The HTTP routes that all key-value patterns share. A route parses the request, makes one call into the pattern, and
 * chooses a status.
 *
 * A pattern sets its own response headers with `call.setHeader`. For a pattern-specific problem, it returns an
 * `ErrorReply`.
 */
import type { ZodRawShape, ZodType } from "zod";
import { fromBase64, toBase64 } from "../../../shared/kernel/encoding/base64.ts";
import type {
  RecordWrite,
  RecordWritten,
  StoredRecord,
} from "../../../shared/protocols/records/write-types.ts";
import { type Call, endpoint } from "../endpoint.ts";
import {
  badHeader,
  idempotencyMismatch,
  preconditionFailed,
  staleFence,
} from "../problems/common-problems.ts";
import { ErrorReply } from "../problems/problem.ts";
import { contentReply, empty, json } from "../reply.ts";
import { buildOpAsync } from "../request/idempotency-key.ts";
import { isUnchanged, parseFence, parsePrecondition } from "../request/precondition.ts";
import { withReplyMemory } from "../request/reply-memory.ts";
import { inertHeaders } from "./content-security.ts";
import { parseContentType } from "./content-type.ts";
import { EXPIRES_IN_HEADER } from "./expiry.ts";
import { type RetriedCall, writeUnlessForgotten } from "./late-retry.ts";
import { proofOfNoWrite, rejectKey } from "./problems.ts";
import type { keyValueSpecs, NoFields, OwnQuery } from "./schema.ts";

/**
 * The result of a write. `ambiguous` means that the write was rejected, but perhaps only because an earlier attempt of
 * the same write succeeded.
 */
export type WriteOutcome =
  RecordWritten | { readonly kind: "ambiguous"; readonly rejection?: RecordWritten };

/** A record of a pattern that stores values as bytes, not as base64. */
export interface StoredBytes {
  readonly version: string;
  readonly contentType: string;
  readonly value: Uint8Array<ArrayBuffer>;
  readonly expiresInMs?: number;
}

/** Null when the key does not exist. */
export type ReadResult = StoredRecord | StoredBytes | null | ErrorReply;

export interface KeyValuePattern<ReadQuery, Params, PutQuery = NoFields> {
  /** How many copies of a value are in memory during a read. Default: 4, for a base64 value from one node. */
  readonly readCopies?: number;
  /** Whether `read` honors `bytesMax` (see `ReplySize.canLimit`). */
  readonly canLimitRead?: boolean;
  readonly read: (
    call: Call<Params>,
    key: string,
    query: ReadQuery,
    bytesMax?: number,
  ) => Promise<ReadResult>;
  /** Whether `write` takes the value from `call.bodyBytes`. Its `valueBase64` is then empty. */
  readonly writesBytes?: boolean;
  /** Serializes the pattern's own query parameters of a PUT, which a retry must match. Empty if there are none. */
  readonly describePut?: (query: OwnQuery<PutQuery>) => string;
  readonly write: (
    call: Call<Params, OwnQuery<PutQuery>>,
    write: RecordWrite,
  ) => Promise<WriteOutcome | ErrorReply>;
}

/** `GET`, `HEAD`, `PUT` and `DELETE /keys/{key}`, to be mounted under the path of the pattern. */
export function keyValueRoutes<ReadQuery, Param extends string, PutQuery extends ZodRawShape>(
  specs: ReturnType<typeof keyValueSpecs<ZodType<ReadQuery>, Param, PutQuery>>,
  pattern: KeyValuePattern<ReadQuery, Record<Param | "key", string>, PutQuery>,
) {
  return [
    endpoint("PUT /keys/{key}", specs.put, (call) => {
      const contentType = parseContentType(call);
      if (contentType instanceof ErrorReply) return contentType;
      const valueBase64 = toBase64(call.bodyBytes);
      const { ttlMs } = call.query;
      const own = pattern.describePut?.(call.query);
      const op = operationOf(call, "PUT", serializeValue({ contentType, valueBase64 }, ttlMs, own));
      // Only one form of the value stays in memory while the store is called.
      if (!pattern.writesBytes) call.dropBodyBytes();
      const content = { valueBase64: pattern.writesBytes ? "" : valueBase64, contentType };
      const expiry = ttlMs === undefined ? {} : { ttlMs };
      return write(call, pattern.write, { key: call.params.key, content, ...expiry }, op);
    }),
    endpoint("GET /keys/{key}", specs.get, async (call) =>
      readReply(call, await readKey(call, pattern, call.query)),
    ),
    endpoint("DELETE /keys/{key}", specs.delete, (call) =>
      write(
        call,
        pattern.write,
        { key: call.params.key, content: null },
        operationOf(call, "DELETE", ""),
      ),
    ),
  ];
}

/** Copies of a value during a read: the store's raw reply, the parsed value, and the bytes of the response. */
const READ_COPIES = 4;

/** Reads the key named in the path, once there is enough memory for its value. */
export function readKey<ReadQuery, Params extends { readonly key: string }>(
  call: Call<Params>,
  pattern: Omit<KeyValuePattern<ReadQuery, Params>, "write" | "describePut">,
  query: ReadQuery,
): Promise<ReadResult> {
  const { readCopies: copies = READ_COPIES, canLimitRead: canLimit = false } = pattern;
  return withReplyMemory(call, { copies, canLimit, sizeOf: valueSize }, (bytesMax) =>
    pattern.read(call, call.params.key, query, bytesMax),
  );
}

function valueSize(result: ReadResult): number {
  if (result === null || result instanceof ErrorReply) return 0;
  return "value" in result ? result.value.length : result.valueBase64.length;
}

/** Builds the response to a read: the value, 404, or 304 if the caller already has this version. */
export function readReply(call: Call, result: ReadResult) {
  if (result instanceof ErrorReply) return result;
  if (result === null) return rejectKey("not_found");
  // A 304 needs these headers too, because it updates the headers of the browser's cached copy.
  const headers = { ETag: `"${result.version}"`, ...inertHeaders(result.contentType) };
  if (result.expiresInMs !== undefined)
    call.setHeader(EXPIRES_IN_HEADER, String(result.expiresInMs));
  if (isUnchanged(call, result.version)) return empty(304, headers);
  const bytes = "value" in result ? result.value : fromBase64(result.valueBase64);
  return contentReply(bytes, result.contentType, headers);
}

interface Operation extends Pick<RecordWrite, "condition"> {
  /** Awaited only once, because another `await` would let a later increment of the key overtake this write. */
  readonly op: Promise<RecordWrite["op"]>;
}

/** Returns a write's identity and condition. This is not part of `write`, which would retain `body` until it ends. */
function operationOf(call: Call, method: "PUT" | "DELETE", body: string): Operation | ErrorReply {
  const condition = parsePrecondition(call);
  if (condition === null) {
    const message = "must be * on a write, and cannot be combined with If-Match";
    return badHeader({ at: "header.If-None-Match", message });
  }
  const idempotencyKey = call.header("Idempotency-Key");
  const conditionText = condition.kind === "none" ? "" : Object.values(condition).join(" ");
  const op = buildOpAsync(
    { method, idempotencyKey, body, condition: conditionText },
    call.deps.newId,
  );
  const fence = parseFence(call);
  return { op, condition: fence === null ? condition : { ...condition, fence } };
}

async function write<WriteCall extends RetriedCall>(
  call: WriteCall,
  send: (call: WriteCall, write: RecordWrite) => Promise<WriteOutcome | ErrorReply>,
  record: Pick<RecordWrite, "key" | "content" | "ttlMs">,
  operation: Operation | ErrorReply,
) {
  if (operation instanceof ErrorReply) return operation;
  const op = await operation.op;
  const outcome = await writeUnlessForgotten(call, { ...operation, op }, (sent) =>
    send(call, { ...record, ...sent }),
  );
  return outcome instanceof ErrorReply ? outcome : writeReply(call, record.key, outcome);
}

/**
 * Serializes the parts of a write that a retry with the same Idempotency-Key must match. Spaces are safe separators,
 * because base64 contains none.
 */
function serializeValue(
  content: NonNullable<RecordWrite["content"]>,
  ttlMs: number | undefined,
  own: string | undefined,
): string {
  const text = `${content.contentType} ${content.valueBase64}`;
  const withTtl = ttlMs === undefined ? text : `${text} ${ttlMs}`;
  return own ? `${withTtl}\n${own}` : withTtl;
}

function writeReply(call: Call, key: string, outcome: WriteOutcome) {
  if ("isReplayed" in outcome && outcome.isReplayed) call.setHeader("Idempotency-Replayed", "true");
  switch (outcome.kind) {
    case "written":
      call.setHeader("ETag", `"${outcome.version}"`);
      return json({ version: outcome.version }, outcome.isCreated ? 201 : 200);
    case "deleted":
      return empty(204);
    case "refused":
      return preconditionFailed(call, "key", outcome.version, {
        key,
        ...proofOfNoWrite(call, outcome),
      });
    case "mismatch":
      return idempotencyMismatch();
    case "stale_fence":
      return staleFence(outcome.highest);
    case "too_many_ops":
    case "too_many_fences":
    case "ambiguous":
      return rejectKey(outcome.kind);
  }
}
