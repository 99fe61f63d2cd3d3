import type * as z from "zod";
import { assert } from "../../../shared/kernel/assert.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { type KeyRange, listKeys } from "../../../shared/protocols/coordinator-ring/list.ts";
import type {
  KeyLocation,
  RingRecord,
} from "../../../shared/protocols/coordinator-ring/node-interface.ts";
import { partitionOf } from "../../../shared/protocols/coordinator-ring/partition.ts";
import {
  type RecordsByLocation,
  readRecords,
} from "../../../shared/protocols/coordinator-ring/read-many.ts";
import { type Call, endpoint } from "../../http/endpoint.ts";
import { keyCursor, parsePageStart } from "../../http/key-value/key-cursor.ts";
import {
  describeKeyFailure,
  fitIntoResponse,
  type ListReply,
  type ReadItem,
} from "../../http/key-value/mget-and-list-schema.ts";
import { rejectKey } from "../../http/key-value/problems.ts";
import {
  listLiveKeys,
  type NamesQuery,
  type ScanResult,
} from "../../http/key-value/skip-empty-pages.ts";
import { json } from "../../http/reply.ts";
import { JSON_BODY_BYTES_MAX } from "../../http/request/body.ts";
import { type ReplySize, withReplyMemory } from "../../http/request/reply-memory.ts";
import { explainRingFault } from "./problems.ts";
import { createRingClient } from "./request-context.ts";
import { LIST, MGET } from "./schema.ts";

/** Maximum bytes of base64 values that one node returns. */
const REPLY_BYTES_MAX = JSON_BODY_BYTES_MAX;
/** A byte limit that omits all values, including the first. */
const NO_VALUES = -1;

export const manyKeyRoutes = [
  endpoint("POST /mget", MGET, async (call) => {
    const { keys } = call.body;
    const places = new Map(keys.map((key) => [key, locateKey(call, key)]));
    const readResults = await withReplyMemory(call, RECORDS_REPLY_SIZE, () =>
      readRecords(createRingClient(call, REPLY_BYTES_MAX), [...places.values()], REPLY_BYTES_MAX),
    );
    const items = keys.map((key) =>
      toReadItem(key, readResults.get(places.get(key) as KeyLocation)),
    );
    const error = [...readResults.values()].find((result) => result instanceof UpstreamError);
    const failedKey = describeKeyFailure(call, error, explainRingFault(error));
    return { ...json({ items: fitIntoResponse(items) }, 200), failedKey };
  }),
  endpoint("GET /keys", LIST, async (call) => {
    const { prefix, limit, values } = call.query;
    const { tenant } = call.principal;
    const list = `coordinator-ring/${tenant}`;
    const start = parsePageStart(list, call.query);
    if (start === null) return rejectKey("bad_cursor");
    const query = { ...start, limit, valueBytes: values === "true" ? REPLY_BYTES_MAX : 0 };
    const { items, next } = await listLiveKeys(call.deps.attempts.deadline, query, (names) =>
      scanKeys(call, { tenant, prefix, ...names }),
    );
    return json({ items, cursor: next === null ? null : keyCursor(list, next) }, 200);
  }),
];

type ListItem = z.output<typeof ListReply>["items"][number];

/** Lists the next key names, and reads those that exist. */
async function scanKeys(
  call: Call,
  { valueBytes, ...range }: KeyRange & NamesQuery,
): Promise<ScanResult<ListItem, string>> {
  const hasValues = valueBytes > 0;
  const bytesMax = hasValues ? valueBytes : NO_VALUES;
  const { places, isLast } = await listKeys(createRingClient(call), range);
  const readResults = await withReplyMemory(call, RECORDS_REPLY_SIZE, () =>
    readRecords(createRingClient(call, bytesMax), places, bytesMax),
  );
  const { items, looked: covered } = buildPage(places, readResults, hasValues);
  assert(covered > 0 || places.length === 0, "the first value of a page is never left out");
  const last = isLast && covered === places.length ? undefined : places[covered - 1];
  return { items, next: last?.key.key ?? null };
}

/**
 * Memory estimate with four copies of each value: the nodes' reply text, the parsed value, and the response as text and
 * as bytes.
 */
const RECORDS_REPLY_SIZE: ReplySize<RecordsByLocation> = {
  copies: 4,
  sizeOf: (readResults) => {
    const values = [...readResults.values()].map((result) =>
      "value" in result ? result.value : null,
    );
    return values.reduce((sum, value) => sum + (value?.valueBase64.length ?? 0), 0);
  },
};

export function locateKey(call: Call, key: string): KeyLocation {
  const ringKey = { tenant: call.principal.tenant, key };
  return { partition: partitionOf(ringKey), key: ringKey };
}

function toReadItem(key: string, readResults: RingRecord | UpstreamError | undefined): ReadItem {
  if (readResults === undefined || readResults instanceof UpstreamError)
    return { key, status: 503 };
  if (readResults.value === null) return { key, status: 404 };
  const { version } = readResults.value;
  return readResults.isLeftOut
    ? { key, status: 413, version }
    : { key, status: 200, ...readResults.value };
}

/**
 * Builds a page of the keys that exist, up to the first value that does not fit into the response. Also returns how
 * many of `places` the page covers.
 */
function buildPage(
  places: readonly KeyLocation[],
  readResults: RecordsByLocation,
  hasValues: boolean,
): { readonly items: readonly ListItem[]; readonly looked: number } {
  const records = places.map((at) => readResults.get(at));
  const failure = records.find((record) => record instanceof UpstreamError);
  if (failure !== undefined) throw failure;
  const read = fitIntoResponse(places.map(({ key }, at) => toReadItem(key.key, records[at])));
  const firstOmittedIndex = hasValues ? read.findIndex(({ status }) => status === 413) : -1;
  const covered = firstOmittedIndex === -1 ? places.length : firstOmittedIndex;
  const items = places.slice(0, covered).flatMap(({ key }, at): ListItem[] => {
    const record = records[at];
    if (record === undefined || !("value" in record) || record.value === null) return [];
    const { valueBase64, ...listed } = record.value;
    return [{ key: key.key, ...listed, ...(hasValues && { valueBase64 }) }];
  });
  return { items, looked: covered };
}
