import { env } from "cloudflare:workers";
import { describe, it } from "vitest";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import type { Store } from "../index.ts";
import { all, newName, TRANSPORTS } from "./transports.ts";

async function fill(store: Store, prefix: string, count: number): Promise<void> {
  const puts = Array.from({ length: count }, (_, n) => ({ put: { key: prefix + n, value: n } }));
  const size = prefix.length > 100 ? 250 : 1_000;
  while (puts.length > 0) await store.batch(puts.splice(0, size));
}

const keysIn = async (store: Store) =>
  (await all(store.list({ limit: 1_000 }))).map(({ key }) => key);

/** An `env` for one invocation, whose store calls fail as on Cloudflare once the subrequest limit is reached. */
function withSubrequests(limit: number): object {
  const namespace: DurableObjectNamespace = Object(env).SSTABLE_STORE;
  let left = limit;
  const getByName = (name: string) =>
    new Proxy(namespace.getByName(name), {
      get:
        (stub, method) =>
        async (...args: unknown[]) => {
          left -= 1;
          if (left < 0) throw new Error("Too many subrequests by single Worker invocation.");
          return await Object(stub)[method](...args);
        },
    });
  return { ...env, SSTABLE_STORE: { getByName } };
}

describe.for(Object.entries(TRANSPORTS))("clear %s", ([, transport]) => {
  it("deletes the keys with a prefix over several pages, or all keys", async ({ expect }) => {
    const store = transport().store(newName());
    await fill(store, "ann:", 1_200);
    for (const key of ["ann", "anna:1"]) await store.set(key, 1);
    expect(await store.clear({ prefix: "ann:" })).toEqual({ deleted: 1_200, cursor: null });
    expect(await keysIn(store)).toEqual(["ann", "anna:1"]);
    expect([await store.clear(), await store.clear()]).toMatchObject([
      { deleted: 2 },
      { deleted: 0 },
    ]);
  });

  it("deletes nothing if its options may be a mistake", async ({ expect }) => {
    const store = transport().store(newName());
    await store.set("a", 1);
    const mistakes = ["a", [], null, { prefix: undefined }, { prefx: "b" }, { limit: 1 }];
    for (const options of mistakes) {
      await expect(store.clear(options as never)).rejects.toMatchObject({ code: "usage_error" });
    }
    await expect(store.clear({ prefix: "", maxPages: 0 })).rejects.toMatchObject({
      code: "bad_query",
    });
    expect(await keysIn(store)).toEqual(["a"]);
  });
});

describe("clear in a Worker", () => {
  const storeIn = (name: string, own?: object) => TRANSPORTS["in a Worker"](own).store(name);

  it("deletes keys whose JSON is too long for one batch", async ({ expect }) => {
    const store = storeIn(newName());
    await fill(store, "\u0001".repeat(500), 500);
    expect(await store.clear()).toEqual({ deleted: 500, cursor: null });
    expect(await keysIn(store)).toEqual([]);
  });

  it("takes two subrequests per page, and says how to continue", async ({ expect }) => {
    const name = newName();
    await fill(storeIn(name), "k", 3_001);
    ignoreStalls();
    const first = await storeIn(name, withSubrequests(2)).clear({ prefix: "k", maxPages: 1 });
    expect(first).toEqual({ deleted: 1_000, cursor: expect.any(String) });

    await expect(storeIn(name).clear({ cursor: first.cursor } as never)).rejects.toThrow(
      "original prefix",
    );

    const rest = { prefix: "k", cursor: `${first.cursor}` };
    await expect(storeIn(name, withSubrequests(3)).clear(rest)).rejects.toThrow(
      /subrequest limit.* stopped after 1000 keys\. Call it again/,
    );
    const last = await storeIn(name, withSubrequests(4)).clear({ prefix: "k" });
    expect(last).toEqual({ deleted: 1_001, cursor: null });
  });
});
