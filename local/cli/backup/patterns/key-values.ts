/**
 * @module
 * Exports and imports the records of all four key-value patterns.
 */

import { hash } from "node:crypto";
import { LIMITS } from "../../../../shared/limits.ts";
import { restoreVersion } from "../../../../shared/protocols/records/restore-version.ts";
import {
  type AdapterOptions,
  getRejectionUnlessPresent,
  type Line,
  type PatternAdapter,
  ServiceFailed,
  type ServiceResult,
  writeEach,
} from "../pattern-adapter.ts";
import type { TargetClient } from "../target-client.ts";
import { type KeyRecord, parseRecord, serializeRecord } from "./key-record.ts";

/** Each page is one call, which must finish within the deadline. */
export const PAGE_SIZE = 500;

/** The API calls of each key-value pattern. */
const KEY_VALUE_PATTERNS = {
  "coordinator-ring": (client) => ({
    list: (query) => client.request("GET /coordinator-ring/keys", { query }),
    put: (key, write) =>
      client.request("PUT /coordinator-ring/keys/{key}", { path: { key }, ...write }),
  }),
  "quorum-consistency": (client) => ({
    list: (query) => client.request("GET /quorum-consistency/keys", { query }),
    put: (key, write) =>
      client.request("PUT /quorum-consistency/keys/{key}", { path: { key }, ...write }),
  }),
  "sharding-replica": (client) => ({
    list: (query) => client.request("GET /sharding-replica/keys", { query }),
    put: (key, write) =>
      client.request("PUT /sharding-replica/keys/{key}", { path: { key }, ...write }),
  }),
  "bloom-sstable": (client, store) => ({
    list: (query) =>
      client.request("GET /bloom-sstable/stores/{store}/keys", { path: { store }, query }),
    put: (key, write) =>
      client.request("PUT /bloom-sstable/stores/{store}/keys/{key}", {
        path: { store, key },
        ...write,
      }),
  }),
} as const satisfies Readonly<Record<string, (client: TargetClient, store: string) => KeyValueApi>>;

export type KeyValuePattern = keyof typeof KEY_VALUE_PATTERNS;

export const KEY_VALUE_NAMES = Object.keys(KEY_VALUE_PATTERNS) as readonly KeyValuePattern[];

interface ListQuery {
  readonly prefix: string;
  readonly cursor: string;
  readonly limit: number;
}

interface Put {
  readonly query: { readonly ttlMs?: number };
  readonly headers: {
    readonly "Content-Type": string;
    readonly "Kv-Content-Type"?: string;
    readonly "If-Match"?: string;
    readonly "If-None-Match"?: "*";
  };
  readonly body: Uint8Array<ArrayBuffer>;
}

interface ListedItem {
  readonly key: string;
  readonly contentType: string;
  readonly valueBase64?: string;
  readonly expiresInMs?: number;
}

interface ListResult extends ServiceResult {
  readonly data?:
    | { readonly items: readonly ListedItem[]; readonly cursor: string | null }
    | undefined;
}

interface PutResult extends ServiceResult {
  readonly response?: Pick<Response, "headers"> | undefined;
}

interface KeyValueApi {
  list(query: ListQuery): Promise<ListResult>;
  put(key: string, write: Put): Promise<PutResult>;
}

/** Writes lines with distinct keys, and returns those that must be written individually. */
export type BatchWriter = (
  lines: readonly Line<KeyRecord>[],
) => Promise<readonly Line<KeyRecord>[]>;

export interface KeyValueTarget extends AdapterOptions {
  readonly pattern: KeyValuePattern;
  /** The store name for bloom-sstable, and empty for other patterns. */
  readonly store: string;
}

export function createKeyValueAdapter(
  client: TargetClient,
  target: KeyValueTarget,
  writeBatches: BatchWriter = async (lines) => lines,
): PatternAdapter<KeyRecord> {
  const { pattern, store, prefix, isBackup, backupAtMs = Date.now() } = target;
  const calls: KeyValueApi = KEY_VALUE_PATTERNS[pattern](client, store);
  /** Writes a key unless it exists. In a store, it also replaces a damaged one. */
  const restore = async (key: string, put: Put) => {
    const putIf = (condition: Partial<Put["headers"]>) =>
      calls.put(key, { ...put, headers: { ...put.headers, ...condition } });
    if (pattern === "bloom-sstable") {
      const result = await putIf({ "If-Match": `"${restoreVersion(backupAtMs)}"` });
      // An older store also rejects this write if the key does not exist.
      const isAbsent =
        result.error?.code === "precondition_failed" && !result.response?.headers.has("ETag");
      if (!isAbsent) return result;
    }
    return await putIf({ "If-None-Match": "*" });
  };
  return {
    async read(cursor) {
      const { data, error } = await calls.list({ prefix, cursor, limit: PAGE_SIZE });
      if (data === undefined) throw new ServiceFailed(error);
      return { lines: data.items.map(serializeItem), next: data.cursor };
    },
    parse: parseRecord,
    identify: ({ key, contentType, value, expiresAtMs }) =>
      (expiresAtMs ?? Infinity) > Date.now()
        ? [key, `${contentType} ${expiresAtMs === null} ${hash("sha256", value)}`]
        : null,
    async write(lines) {
      const nowMs = Date.now();
      const unexpiredLines = lines.filter(({ entry }) => (entry.expiresAtMs ?? Infinity) > nowMs);
      const byKey = new Map(unexpiredLines.map((line) => [line.entry.key, line]));
      // If a batch is rejected, individual writes identify the bad record.
      await writeEach(
        await writeBatches([...byKey.values()]),
        ({ key }) => key,
        async ({ key, contentType, value, expiresAtMs }) => {
          const put = { query: toTtl(expiresAtMs), headers: typeHeaders(contentType), body: value };
          const { error } = await (isBackup ? restore(key, put) : calls.put(key, put));
          return getRejectionUnlessPresent(error, `keys of ${pattern}`, target);
        },
      );
      return lines.length - unexpiredLines.length;
    },
  };
}

/** An older service ignores `Kv-Content-Type`, and stores the closest type that `fetch` can send. */
function typeHeaders(type: string): Put["headers"] {
  if (/^[ -~]+$/.test(type) && type === type.trim()) return { "Content-Type": type };
  return {
    // `fetch` sends each character as one byte, and the service reads UTF-8.
    "Content-Type": Buffer.from(type.replace(/\p{Cc}/gu, " ")).toString("latin1"),
    "Kv-Content-Type": encodeURIComponent(type),
  };
}

export function serializeItem({
  key,
  contentType,
  valueBase64 = "",
  expiresInMs,
}: ListedItem): string {
  return serializeRecord({
    key,
    contentType,
    value: new Uint8Array(Buffer.from(valueBase64, "base64")),
    expiresAtMs: expiresInMs === undefined ? null : Date.now() + expiresInMs,
  });
}

export const toTtl = (expiresAtMs: number | null): { readonly ttlMs?: number } =>
  expiresAtMs === null
    ? {}
    : { ttlMs: Math.min(LIMITS.ttlMs, Math.max(1, expiresAtMs - Date.now())) };
