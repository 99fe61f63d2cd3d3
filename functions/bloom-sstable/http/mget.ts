import type { ReadValue } from "../../../durable-objects/bloom-sstable/stored-value.ts";
import { attemptRead } from "../../../shared/kernel/attempts.ts";
import { type ReadItem, withinReply } from "../../http/key-value/mget-and-list-schema.ts";
import { json } from "../../http/reply.ts";
import { type ReplySize, withReplyMemory } from "../../http/request/reply-memory.ts";
import { ask, type StoreCall } from "./call-store.ts";
import { inJson } from "./json-value.ts";

/** Returns the values of several keys. A key that is requested twice is read once. */
export async function readKeys(call: StoreCall, keys: readonly string[]) {
  const asked = [...new Set(keys)];
  const read = await withReplyMemory(call, READ_SIZE, () =>
    attemptRead(call.deps.attempts, (timeoutMs) =>
      ask(call, (stub) => stub.mget(asked), { timeoutMs }),
    ),
  );
  const items = new Map(asked.map((key, place) => [key, itemOf(key, read[place] ?? null)]));
  return json({ items: withinReply(keys.flatMap((key) => items.get(key) ?? [])) }, 200);
}

function itemOf(key: string, read: ReadValue | null): ReadItem {
  if (read === null) return { key, status: 404 };
  if (read.isCut) return { key, status: 413, version: read.version };
  return { key, status: 200, ...inJson(read) };
}

/** Memory for a response: the values, their base64, and the response as text and as bytes. */
const READ_SIZE: ReplySize<readonly (ReadValue | null)[]> = {
  copies: 5,
  sizeOf: (read) => read.reduce((sum, one) => sum + (one?.value.length ?? 0), 0),
};
