/**
 * @module
 * A write's first attempt times out without reaching a busy key. The key has evicted nothing since, so the retry succeeds.
 */
import { describe, expect, it } from "vitest";
import type { Dispatch } from "../../../../shared/client/methods/invoke.ts";
import type { Values } from "../../../../shared/client/patterns/key-value/methods.ts";
import type { Fetch } from "../../../../shared/client/platform/abortable.ts";
import { DEDUP_ENTRIES_MAX } from "../../../../shared/protocols/records/write-conditions.ts";
import { clientOf, intercepted, newName, TRANSPORTS } from "../transports.ts";
import { fillStore } from "./fill-store.ts";

const KEY_PATHS = {
  store: "/bloom-sstable/stores/{store}/keys/{key}",
  ring: "/coordinator-ring/keys/{key}",
  quorum: "/quorum-consistency/keys/{key}",
  shards: "/sharding-replica/keys/{key}",
  items: "/cache-aside/items/{id}",
} as const;

const kv = clientOf();

/** A client whose first write is lost on its way. `meanwhile` runs before the retry arrives. */
function losingFirstWrite(meanwhile = async (): Promise<unknown> => null) {
  let outage: Promise<unknown> | undefined;
  const link =
    (deliver: Fetch): Fetch =>
    async (url, init) => {
      if (init.method !== "GET" && !outage) {
        outage = meanwhile();
        await new Promise(() => {});
      }
      await outage;
      return await deliver(url, init);
    };
  return clientOf(undefined, link);
}

/** Returns a key that is busy, and remembers the last three seconds. It also names its store. */
async function busyKey(pattern: keyof typeof KEY_PATHS): Promise<string> {
  const key = newName();
  if (pattern === "store") await fillStore(key);
  else for (let value = 0; value < DEDUP_ENTRIES_MAX; value += 1) await kv[pattern].set(key, value);
  const input = { path: { store: key, key, id: key }, query: { lateRetry: "true" } };
  const probe = () => (kv.request as Dispatch)(`DELETE ${KEY_PATHS[pattern]}`, input);
  for (;;) {
    const { error } = await probe();
    expect(error?.code).toBe("retry_too_late");
    if ((error?.remembersMs ?? 0) > 3_000) return key;
    await scheduler.wait(500);
  }
}

describe.concurrent("after a short outage", { tags: ["exhaustive"], timeout: 120_000 }, () => {
  it.for(["ring", "quorum", "shards", "items"] as const)(
    "a busy key of kv.%s is written",
    async (pattern) => {
      const key = await busyKey(pattern);
      await losingFirstWrite()[pattern].set(key, "retried");
      expect(await kv[pattern].get(key)).toBe("retried");
      await losingFirstWrite()[pattern].delete(key);
      expect(await kv[pattern].get(key)).toBeNull();
    },
  );

  it.for(["ring", "quorum", "shards"] as const)(
    "an update of kv.%s that lost a race starts over",
    async (pattern) => {
      const key = await busyKey(pattern);
      const keys: Values<object> = losingFirstWrite(() => kv[pattern].set(key, 100))[pattern];
      expect(await keys.update<number>(key, (count) => (count ?? 0) + 1)).toBe(101);
    },
  );

  it("mset writes its busy and its quiet key", async () => {
    const keys = [newName(), await busyKey("shards")];
    const body = { items: keys.map((key) => ({ key, valueBase64: btoa("100") })) };
    const { data } = await losingFirstWrite().request("POST /sharding-replica/mset", { body });
    expect(data?.items.map(({ status }) => status)).toEqual([201, 200]);
    expect(await kv.shards.getMany(keys)).toEqual([100, 100]);
  });

  it("a busy store applies each write once, and knows that a rejected one had no effect", async () => {
    const name = await busyKey("store");
    const returnsAtMs = Date.now() + 2_400;
    const env = intercepted((method, send) =>
      Date.now() < returnsAtMs ? new Promise(() => {}) : send(method),
    );
    const store = () => losingFirstWrite().store(name);
    await Promise.all([
      TRANSPORTS["in a Worker"](env).store(name).increment("sold"),
      store().increment("sold"),
      store().batch([], { increments: [{ key: "sold" }] }),
      store().set("order", "paid"),
      expect(store().increment("stock", { by: -1, min: 0 })).rejects.toMatchObject({
        outcome: "not_applied",
      }),
    ]);
    expect(await kv.store(name).getMany(["sold", "order"])).toEqual([3, "paid"]);
  });
});
