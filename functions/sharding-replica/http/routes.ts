import { tenantKey } from "../../../shared/redis/keys.ts";
import { type Call, endpoint, withErrorHandler } from "../../http/endpoint.ts";
import { describeKeyFailure, fitIntoResponse } from "../../http/key-value/mget-and-list-schema.ts";
import { msetRoute } from "../../http/key-value/mset.ts";
import { rejectKey } from "../../http/key-value/problems.ts";
import { type ScanResult, skipEmptyPages } from "../../http/key-value/skip-empty-pages.ts";
import { watchedKeyRoutes } from "../../http/key-value/watch.ts";
import type { ErrorReply } from "../../http/problems/problem.ts";
import { type JsonReply, json } from "../../http/reply.ts";
import { type ReplySize, withReplyMemory } from "../../http/request/reply-memory.ts";
import { parseSession, Session } from "../consistency-token.ts";
import { DataLost } from "../directory-calls.ts";
import { findPage, type ListPosition, type ShardPageRequest, START_POSITION } from "../list.ts";
import type { UnservedResult } from "../query-shards.ts";
import { type ReadResults, readAll, type ShardReadResult } from "../read.ts";
import { NO_VALUES, toMember } from "../redis/records.ts";
import { type KeyWriteResult, writeAll } from "../write.ts";
import {
  decodeCursor,
  encodeCursor,
  type ListItem,
  toKeyResult,
  toListItems,
  toReadItem,
} from "./batch-results.ts";
import { KEY_SPECS, LIST, MGET, MSET } from "./endpoints.ts";
import { explainDataLost, problem } from "./problems.ts";
import { createContext } from "./request-context.ts";
import { shardRoutes } from "./shard-routes.ts";

const keyRoutes = watchedKeyRoutes(
  KEY_SPECS,
  { read: "primary" },
  {
    async read(call, key, { read: from }) {
      const session = readSession(call);
      if (session === null) return problem("bad_session");
      const context = createContext(call);
      const member = toMember(context.tenant, key);
      const { reads, isReset } = await readAll(context, session, [member], from);
      const read = reads.get(member.member);
      setSessionHeaders(call, session, servedBy([read]));
      if (isReset) call.setHeader("Kv-Session-Reset", "true");
      if (read?.kind !== "read") return readFailure(read);
      if (read.found === null || read.found.valueBase64 === null) return null;
      return { ...read.found, valueBase64: read.found.valueBase64 };
    },
    async write(call, { key, content, ttlMs, op, condition }) {
      const session = readSession(call);
      if (session === null) return problem("bad_session");
      const context = createContext(call);
      const member = toMember(context.tenant, key);
      const writes = [{ ...member, content, ttlMs }];
      const written = (await writeAll(context, session, { writes, op, condition })).get(
        member.member,
      );
      setSessionHeaders(call, session, servedBy([written]));
      if (written === undefined || written.kind === "moving") {
        return problem("stale_epoch", { outcome: written?.outcome });
      }
      if (written.kind === "lost") throw new DataLost(written.outcome);
      if (written.kind === "failed") throw written.error;
      return written.written;
    },
  },
);

export const shardingReplicaRoutes = withErrorHandler(explainDataLost, [
  ...keyRoutes,
  endpoint("GET /keys", LIST, async (call) => {
    const session = readSession(call);
    if (session === null) return problem("bad_session");
    const context = createContext(call);
    const { cursor, limit, read: from, values, ...query } = call.query;
    const prefix = tenantKey(context.tenant, query.prefix);
    const startPosition = cursor === "" ? START_POSITION : decodeCursor(prefix, cursor);
    if (startPosition === null) return rejectKey("bad_cursor");
    const hasValues = values === "true";
    try {
      const { items, next } = await skipEmptyPages(
        context.attempts.deadline,
        (nextPosition: ListPosition | null) =>
          scanKeys(call, session, {
            prefix,
            from,
            limit,
            place: nextPosition ?? startPosition,
            hasValues,
          }),
      );
      return json({ items, cursor: next === null ? null : encodeCursor(prefix, next) }, 200);
    } catch (error) {
      if (error instanceof UnservedPageError) return readFailure(error.result);
      throw error;
    }
  }),
  endpoint("POST /mget", MGET, async (call) => {
    const session = readSession(call);
    if (session === null) return problem("bad_session");
    const context = createContext(call);
    const { keys } = call.body;
    const members = new Map(keys.map((key) => [key, toMember(context.tenant, key)]));
    const from = call.query.read;
    const { reads, isReset } = await withReplyMemory(call, MGET_REPLY_SIZE, () =>
      readAll(context, session, [...members.values()], from),
    );
    setSessionHeaders(call, session, servedBy([...reads.values()]));
    if (isReset) call.setHeader("Kv-Session-Reset", "true");
    const readFor = (key: string) => reads.get(members.get(key)?.member ?? "");
    const items = fitIntoResponse(keys.map((key) => toReadItem(key, readFor(key))));
    return { ...json({ items }, 200), failedKey: findFailedKey(call, [...reads.values()]) };
  }),
  msetRoute(MSET, (call) => {
    const session = readSession(call);
    if (session === null) return problem("bad_session");
    const context = createContext(call);
    const answered = new Map<string, KeyWriteResult>();
    return async ({ items, op, condition }) => {
      const writes = items.map(({ key, ttlMs, ...content }) => ({
        ...toMember(context.tenant, key),
        content,
        ttlMs,
      }));
      const written = await writeAll(context, session, { writes, op, condition });
      for (const [member, result] of written) answered.set(member, result);
      setSessionHeaders(call, session, servedBy([...answered.values()]));
      return writes.map(({ member }) => toKeyResult(written.get(member)));
    };
  }),
  ...shardRoutes,
]);

function findFailedKey(call: Call, results: readonly ShardReadResult[]): JsonReply["failedKey"] {
  if (results.some(({ kind }) => kind === "lost")) {
    return { status: 503, code: "data_lost", error: undefined };
  }
  return describeKeyFailure(call, results.find((result) => result.kind === "failed")?.error);
}

/** Thrown when the shards could not serve all keys of a page. */
class UnservedPageError extends Error {
  override readonly name = "Unserved";
  readonly result: UnservedResult;

  constructor(result: UnservedResult) {
    super();
    this.result = result;
  }
}

/** Lists the next keys, and reads them. */
async function scanKeys(
  call: Call,
  session: Session,
  { hasValues, ...request }: ShardPageRequest & { readonly hasValues: boolean },
): Promise<ScanResult<ListItem, ListPosition>> {
  const context = createContext(call);
  const page = await findPage(context, session, request);
  if (page.kind !== "page") throw new UnservedPageError(page);
  const { reads, isReset } = await withReplyMemory(call, MGET_REPLY_SIZE, () =>
    readAll(context, session, page.members, request.from, hasValues ? PAGE_BYTES : NO_VALUES),
  );
  setSessionHeaders(call, session, servedBy([...reads.values()]));
  if (isReset || page.isReset) call.setHeader("Kv-Session-Reset", "true");
  for (const read of reads.values()) if (read.kind !== "read") throw new UnservedPageError(read);
  return toListItems(page, reads, hasValues);
}

/** Maximum bytes of base64 values that each shard returns for a page. The page ends at the first omitted value. */
const PAGE_BYTES = 512 * 1024;

/** Returns or throws the error for a key or slot that no shard has served. */
function readFailure(read: UnservedResult | undefined): ErrorReply {
  if (read === undefined || read.kind === "moving") return problem("stale_epoch");
  if (read.kind === "lost") throw new DataLost();
  throw read.error;
}

/**
 * Memory estimate with four copies of each value: the shards' reply text, the parsed value, and the response as text
 * and as bytes.
 */
const MGET_REPLY_SIZE: ReplySize<ReadResults> = {
  copies: 4,
  sizeOf: ({ reads }) =>
    [...reads.values()].reduce((sum, read) => {
      const value = read.kind === "read" ? read.found?.valueBase64 : null;
      return sum + (value?.length ?? 0);
    }, 0),
};

/** Returns the request's session, or null if its `Kv-Session` header is invalid. */
function readSession(call: Call): Session | null {
  const text = call.header("Kv-Session");
  return text === undefined ? new Session() : parseSession(text);
}

function setSessionHeaders(call: Call, session: Session, servedBy: string): void {
  call.setHeader("Kv-Session", session.toString());
  if (servedBy !== "") call.setHeader("Kv-Served-By", servedBy);
}

function servedBy(results: readonly (ShardReadResult | KeyWriteResult | undefined)[]): string {
  const stores = results.flatMap((result) => {
    if (result?.kind === "read") return [`${result.servedBy.shard}/${result.servedBy.role}`];
    return result?.kind === "decided" ? [`${result.shard}/primary`] : [];
  });
  return [...new Set(stores)].join(", ");
}
