/** @module Starts `app.ts` in its own workerd, and drives it. */

import { keyHash } from "../../../../local/stack/supervisor/secrets.ts";
import {
  bundleSource,
  withLongFirstAttempt,
} from "../../../../local/testing/processes/bundle-source.ts";
import {
  moduleWorker,
  QUIET,
  startMiniflare,
} from "../../../../local/testing/processes/miniflare.ts";
import {
  type BatchMessage,
  type BatchOperation,
  type ClientOptions,
  createClient,
} from "../../../../shared/client/index.ts";

export interface Batch {
  readonly operations: readonly BatchOperation[];
  readonly send: readonly BatchMessage[];
  readonly idempotencyKey?: string;
}

/** A batch's version, or the code of its error. */
export type BatchOutcome = { readonly version: string } | { readonly code: string };

const KEYS = {
  operator: ["read", "write", "admin", "operator"],
  "store-only": ["bloom-sstable:read", "bloom-sstable:write"],
  "store-and-topics": ["bloom-sstable:write", "line-streams:write"],
};

let bundle: Promise<string> | undefined;

interface AppOptions {
  readonly redis: { readonly url: string; readonly token: string } | null;
  readonly hasMonitor?: boolean;
  readonly hasBucket?: boolean;
  /** Another Worker that owns the stores: this app with another `INSTANCE`, or other code. */
  readonly owner?: { readonly instance?: string };
  /** Keeps the data here for the next app. The handlers then run in another isolate, so their requests are not counted. */
  readonly folder?: string;
}

/** What one call or alarm of a store has used. */
export interface StoreEvent {
  readonly method: string;
  readonly sends: number;
  readonly redis: number;
  readonly r2: number;
  readonly rowsWritten: number;
  readonly alarms: number;
}

export type App = Awaited<ReturnType<typeof startApp>>;

export async function startApp({ redis, hasMonitor = true, hasBucket, owner, folder }: AppOptions) {
  bundle ??= bundleSource(
    'export { app as default, SstableStore, StreamMonitor } from "./app.ts";',
    {
      dir: import.meta.dirname,
    },
  );
  const code = withLongFirstAttempt(await bundle);
  const instance = `i${(folder ?? crypto.randomUUID()).slice(-8)}`;
  const keys = Object.entries(KEYS).map(([id, scopes]) => {
    return { id, sha256: keyHash(id), tenant: "main", scopes };
  });
  const settings = { INSTANCE: instance, API_KEYS: JSON.stringify(keys) };
  const stores = { className: "SstableStore", useSQLite: true };
  const whole = {
    ...moduleWorker(code),
    compatibilityFlags: ["experimental"],
    bindings: {
      ...settings,
      ...(redis && { UPSTASH_REDIS_REST_URL: redis.url, UPSTASH_REDIS_REST_TOKEN: redis.token }),
    },
    r2Buckets: hasBucket ? ["SSTABLES"] : [],
    durableObjects: {
      SSTABLE_STORE: stores,
      ...(hasMonitor && { STREAM_MONITOR: { className: "StreamMonitor", useSQLite: true } }),
    },
  };
  const split = () => [
    {
      ...moduleWorker(code),
      bindings: settings,
      durableObjects: { SSTABLE_STORE: { ...stores, scriptName: "owner" } },
    },
    {
      ...whole,
      ...moduleWorker(code),
      name: "owner",
      bindings: { ...whole.bindings, INSTANCE: owner?.instance ?? instance },
    },
  ];
  const monitor = { className: "StreamMonitor", useSQLite: true, scriptName: "handlers" };
  const handlersApart = [
    { ...whole, durableObjects: { SSTABLE_STORE: stores, STREAM_MONITOR: monitor } },
    { ...whole, name: "handlers" },
  ];
  const worker = folder
    ? startMiniflare(handlersApart, { ...QUIET, resourcePersistencePath: folder })
    : startMiniflare(owner ? split() : [whole], QUIET);
  const { origin } = await worker.ready;

  const control = async <Result = unknown>(name: string, ...args: unknown[]) => {
    const init = { method: "POST", body: JSON.stringify(args) };
    return (await (await fetch(`${origin}/control/${name}`, init)).json()) as Result;
  };
  const client = (options: Partial<ClientOptions> = {}) =>
    createClient({ url: `${origin}/_kv`, key: "operator", deadlineMs: 60_000, ...options });
  /** Resolves when no send is running, except those that a fault holds. */
  const settle = () => control("settle");

  function openStore(prefix = "store", tenant = "main", store = uniqueName(prefix)) {
    const name = `${instance}/${tenant}/${store}`;
    const kv = client({ tenant });
    const db = kv.store(store);
    const path = { store };
    const ring = async () => {
      const hasRung = await control<boolean>("ring", name);
      await settle();
      return hasRung;
    };
    return {
      kv,
      db,
      path,
      instance,
      ring,
      /** Writes the key `row` and sends the messages. */
      async send(send: readonly BatchMessage[]) {
        await db.batch([{ put: { key: "row", value: 1 } }], { send });
        await settle();
      },
      /** Runs alarms until none is set, and returns how many there were. */
      async ringAll(countMax = 200) {
        for (let count = 0; count <= countMax; count += 1) if (!(await ring())) return count;
        throw new Error("The alarm keeps recurring.");
      },
      alarmInMs: async () =>
        ((await control<number | null>("alarm", name)) ?? Infinity) -
        (await control<number>("now")),
      failsToRing: () => control<boolean>("failsToRing", name),
      loseAlarm: () => control("loseAlarm", name),
      crash: () => control("crash", name),
      crashInBatch: (point: "before-commit" | "after-commit" | "on-disk") =>
        control("crashInBatch", name, point),
      wake: () => control("wake", name),
      /** Runs the batches in one shared request. */
      batchTogether: (batches: readonly Batch[]) =>
        control<BatchOutcome[]>("batchTogether", tenant, store, batches),
      sql: (query: string) => control("sql", name, query),
      async outbox() {
        const { data } = await kv.request("GET /bloom-sstable/stores/{store}/stats", { path });
        return data?.outbox;
      },
      async timers() {
        const { data } = await kv.request("GET /bloom-sstable/stores/{store}/stats", { path });
        return data?.timers;
      },
      /** The payloads in a topic, by partition and in order. */
      async payloads(topic: string) {
        const payloads: unknown[] = [];
        for await (const { payload } of kv.topic(topic).retained({ limit: 100 }))
          payloads.push(payload);
        return payloads;
      },
    };
  }

  return {
    origin,
    control,
    client,
    target: { url: `${origin}/_kv`, key: "operator" },
    settle,
    openStore,
    takeEvents: () => control<StoreEvent[]>("takeEvents"),
    takeLog: async () => (await control<string[]>("takeLog")).join("\n"),
    stop: () => worker.dispose(),
  };
}

export const uniqueName = (prefix = "topic") => `${prefix}-${crypto.randomUUID().slice(0, 8)}`;

export const numbers = (count: number, from = 0) =>
  Array.from({ length: count }, (_, at) => from + at);

/** One message for each payload, all with the same key. */
export const messagesTo = (topic: string, payloads: readonly unknown[]): BatchMessage[] =>
  payloads.map((payload) => ({ topic, payload, key: "k" }));
