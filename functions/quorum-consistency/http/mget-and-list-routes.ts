import {
  type FoundValue,
  type ReadManyOutcome,
  type ReadManyQuery,
  readMany,
  readManyAny,
} from "../../../shared/protocols/quorum-consistency/read-many.ts";
import { tenantKey } from "../../../shared/redis/keys.ts";
import { type Call, endpoint } from "../../http/endpoint.ts";
import { keyCursor, parsePageStart } from "../../http/key-value/key-cursor.ts";
import {
  describeKeyFailure,
  fitIntoResponse,
  type ReadItem,
} from "../../http/key-value/mget-and-list-schema.ts";
import { rejectKey } from "../../http/key-value/problems.ts";
import { listLiveKeys } from "../../http/key-value/skip-empty-pages.ts";
import { json } from "../../http/reply.ts";
import { JSON_BODY_BYTES_MAX } from "../../http/request/body.ts";
import { type ReplySize, withReplyMemory } from "../../http/request/reply-memory.ts";
import { type KeysPage, listKeys } from "../list.ts";
import { explainNoAgreement } from "./problems.ts";
import { createQuorum, reportStaleVoters } from "./request-context.ts";
import { LIST, MGET } from "./schema.ts";

/** Number of copies of a value that are in memory during a read, because every node sends it. */
export const READ_COPIES = 12;

const totalValueBytes = (values: readonly (FoundValue | null)[]) =>
  values.reduce((sum, value) => sum + (value?.valueBase64?.length ?? 0), 0);

const MGET_REPLY_SIZE: ReplySize<Pick<ReadManyOutcome, "values" | "failure">> = {
  copies: READ_COPIES,
  sizeOf: ({ values }) => totalValueBytes([...values.values()]),
};

const PAGE_REPLY_SIZE: ReplySize<KeysPage> = {
  copies: READ_COPIES,
  sizeOf: ({ items }) => totalValueBytes(items),
};

export const manyKeysRoutes = [
  endpoint("POST /mget", MGET, async (call) => {
    const { keys } = call.body;
    const { level } = call.query;
    const { tenant } = call.principal;
    call.setHeader("Kv-Consistency", level === "one" ? "eventual" : "linearizable");
    const names = [...new Set(keys.map((key) => tenantKey(tenant, key)))];
    const query = { names, valueBytes: JSON_BODY_BYTES_MAX };
    const { values, failure } = await withReplyMemory(call, MGET_REPLY_SIZE, async () =>
      level === "one"
        ? { values: await readManyAny(createQuorum(call), query), failure: null }
        : await readNewest(call, query),
    );
    const items = keys.map((key) => toReadItem(key, values.get(tenantKey(tenant, key))));
    const failedKey = describeKeyFailure(
      call,
      failure ?? undefined,
      explainNoAgreement(failure, MGET),
    );
    return { ...json({ items: fitIntoResponse(items) }, 200), failedKey };
  }),
  endpoint("GET /keys", LIST, async (call) => {
    const { prefix, limit, values } = call.query;
    const { tenant } = call.principal;
    const list = `quorum-consistency/${tenant}`;
    const start = parsePageStart(list, call.query);
    if (start === null) return rejectKey("bad_cursor");
    const query = { ...start, limit, valueBytes: values === "true" ? JSON_BODY_BYTES_MAX : 0 };
    const page = await listLiveKeys(call.deps.attempts.deadline, query, (names) =>
      withReplyMemory(call, PAGE_REPLY_SIZE, () =>
        listKeys(createQuorum(call), { tenant, prefix, ...names }),
      ),
    );
    const items = page.items.map(({ key, ...value }) => ({ key, ...toJson(value) }));
    return json({ items, cursor: page.next === null ? null : keyCursor(list, page.next) }, 200);
  }),
];

async function readNewest(call: Call, query: ReadManyQuery): Promise<ReadManyOutcome> {
  const outcome = await readMany(createQuorum(call), query);
  reportStaleVoters(call.deps, outcome.differing);
  return outcome;
}

/** @param value undefined if the nodes did not agree on the key in time */
function toReadItem(key: string, value: FoundValue | null | undefined): ReadItem {
  if (value === undefined) return { key, status: 503 };
  if (value === null) return { key, status: 404 };
  if (value.valueBase64 === null) return { key, status: 413, version: value.version };
  return { key, status: 200, ...toJson(value) };
}

function toJson({ version, contentType, valueBase64, expiresInMs }: FoundValue) {
  return {
    version,
    contentType,
    ...(valueBase64 === null ? {} : { valueBase64 }),
    ...(expiresInMs === null ? {} : { expiresInMs }),
  };
}
