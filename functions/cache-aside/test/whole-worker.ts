/** @module Runs the whole Worker in this process, over the stores of a test. */
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { inOtherIsolate } from "../../../shared/testing/other-isolate.ts";
import { createApp } from "../../app.ts";
import { withLongDeadline } from "../../http/test/long-deadline.ts";
import { createDepsFor } from "../../runtime/deps.ts";

export const KEY = "key-of-this-test";
export const READING_KEY = "key-that-may-only-read";
/** Headers of a caller who may only read. */
export const READER = { Authorization: `Bearer ${READING_KEY}` };

interface StoreAddresses {
  readonly redis: { readonly url: string; readonly token: string };
  readonly postgres?: { readonly databaseUrl: string };
}

/**
 * Starts a separate isolate. A call resolves only when its background work has finished too, so that this work cannot
 * overlap the next step of a test.
 *
 * @param onAfter called whenever a request passes work to `waitUntil`
 */
export function createWholeWorker(stores: StoreAddresses, onAfter: () => void = () => {}) {
  const app = createApp(createDepsFor());
  const env = envOf(stores);
  const call = async (method: string, path: string, body?: string, headers = {}) => {
    const after: Promise<unknown>[] = [];
    const waitUntil = (work: Promise<unknown>) => {
      onAfter();
      after.push(work);
    };
    const json = body === undefined ? {} : { "Content-Type": "application/json" };
    const init = {
      method,
      headers: withLongDeadline({ Authorization: `Bearer ${KEY}`, ...json, ...headers }),
      ...(body === undefined ? {} : { body }),
    };
    const reply = await app.request(`/cache-aside/${path}`, init, env, { waitUntil } as never);
    const text = await reply.text();
    // The loop also picks up work that is added while it waits.
    for (const work of after) await work;
    return { status: reply.status, text, headers: reply.headers };
  };
  return {
    call,
    put: (id: string, body: string, headers = {}) => call("PUT", `items/${id}`, body, headers),
    get: (id: string, headers = {}) => call("GET", `items/${id}`, undefined, headers),
  };
}

export function envOf({ redis, postgres }: StoreAddresses) {
  const keyOf = (key: string, scopes: readonly string[]) => {
    const sha256Hex = bytesToHex(sha256(utf8ToBytes(key)));
    return { id: key, sha256: sha256Hex, tenant: "test", scopes };
  };
  return inOtherIsolate({
    INSTANCE: "routes",
    UPSTASH_REDIS_REST_URL: redis.url,
    UPSTASH_REDIS_REST_TOKEN: redis.token,
    ...(postgres === undefined ? {} : { DATABASE_URL: postgres.databaseUrl }),
    API_KEYS: JSON.stringify([
      keyOf(KEY, ["read", "write", "admin", "operator"]),
      keyOf(READING_KEY, ["read"]),
    ]),
  });
}
