/** @module The smoke checks for cache-aside. */
import { type Check, expectEqual, TRICKY_JSON, TTL_MS, unwrap } from "./check.ts";

const LOADED_PATH = "/cache-aside/loaded/{id}";

export const CACHE_CHECKS: readonly Check[] = [
  {
    name: "loading and invalidation",
    needs: ["Redis"],
    // Uses raw requests, because `kv.cached` would hide a failing cache.
    async run({ kv, key, defer }) {
      const path = { id: `${key}-loaded` };
      defer(() => kv.forget(path.id));
      const read = () => unwrap(kv.request(`GET ${LOADED_PATH}`, { path }));
      const miss = async () => (await read()).grant ?? "no grant";
      const fill = async (grant: string, ttlMs: number) => {
        const input = { path, query: { grant, ttlMs }, body: { value: TRICKY_JSON } };
        return (await unwrap(kv.request(`PUT ${LOADED_PATH}`, input))).stored;
      };
      // A failed load releases its grant, so the next miss gets a new one.
      await fill(await miss(), 0);
      const outdatedGrant = await miss();
      const renew = async () => {
        const query = { grant: outdatedGrant, leaseMs: 30_000 };
        return (await unwrap(kv.request(`POST ${LOADED_PATH}/heartbeat`, { path, query }))).renewed;
      };
      expectEqual("result of a heartbeat", await renew(), true);
      const poll = kv.request(`GET ${LOADED_PATH}`, { path, query: { token: "waiter" } });
      expectEqual("result of a poll during a load", await unwrap(poll), { cursor: 0 });
      // Only several ids need a script.
      await kv.forget([path.id, `${path.id}-missing`]);
      expectEqual("result of a heartbeat after an invalidation", await renew(), false);
      expectEqual(
        "result of a fill after an invalidation",
        await fill(outdatedGrant, TTL_MS),
        false,
      );
      expectEqual("result of a fill", await fill(await miss(), TTL_MS), true);
      expectEqual("cached value", await read(), { value: TRICKY_JSON });
    },
  },
  {
    name: "several items",
    async run({ kv, key, defer }) {
      const id = `${key}-item`;
      defer(() => kv.items.delete(id));
      await kv.items.set(id, TRICKY_JSON);
      const body = { ids: [id, `${id}-missing`] };
      for (const what of ["loaded items", "cached items"]) {
        const { items } = await unwrap(kv.request("POST /cache-aside/mget", { body }));
        const found = items.map(({ status, value }) => value ?? status);
        expectEqual(what, found, [TRICKY_JSON, 404]);
      }
    },
  },
];
