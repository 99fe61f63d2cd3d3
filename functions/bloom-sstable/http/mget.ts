import type { ReadValue } from "../../../durable-objects/bloom-sstable/stored-value.ts";
import { attemptRead } from "../../../shared/kernel/attempts.ts";
import { fitIntoResponse, type ReadItem } from "../../http/key-value/mget-and-list-schema.ts";
import { json } from "../../http/reply.ts";
import { type ReplySize, withReplyMemory } from "../../http/request/reply-memory.ts";
import { callRequestStore, type StoreCall } from "./call-store.ts";
import { toJsonValue } from "./json-value.ts";

/** Returns the values of several keys. A key that is requested twice is read once. */
export async function readKeys(call: StoreCall, keys: readonly string[]) {
  const uniqueKeys = [...new Set(keys)];
  const read = await withReplyMemory(call, READ_SIZE, () =>
    attemptRead(call.deps.attempts, (timeoutMs) =>
      callRequestStore(call, (stub) => stub.mget(uniqueKeys), { timeoutMs }),
    ),
  );
  const items = new Map(uniqueKeys.map((key, index) => [key, toItem(key, read[index] ?? null)]));
  return json({ items: fitIntoResponse(keys.flatMap((key) => items.get(key) ?? [])) }, 200);
}

function toItem(key: string, read: ReadValue | null): ReadItem {
  if (read === null) return { key, status: 404 };
  if (read.isCut) return { key, status: 413, version: read.version };
  return { key, status: 200, ...toJsonValue(read) };
}

/** Memory for a response: the values, their base64, and the response as text and as bytes. */
const READ_SIZE: ReplySize<readonly (ReadValue | null)[]> = {
  copies: 5,
  sizeOf: (read) => read.reduce((sum, item) => sum + (item?.value.length ?? 0), 0),
};
