import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { storedName } from "../../../shared/client/methods/stored-name.ts";
import { all, newName, TRANSPORTS } from "../../library/test/transports.ts";

describe.for(Object.entries(TRANSPORTS))("one store per customer, %s", ([, connect]) => {
  it("lists each store under the name that opens it, until it is destroyed", async ({ expect }) => {
    const [kv, prefix] = [connect(), `${newName()}|`];
    const long = prefix + "ü".repeat(40);
    const names = [...["a|b", "a=7Cb", "Müller GmbH"].map((name) => prefix + name), long];
    for (const name of names) await kv.store(name).set("owner", name);
    const found: Record<string, string | null> = {};
    for await (const { name, store } of kv.stores({ prefix, limit: 3 })) {
      found[`${await store.get("owner")}`] = name;
      await store.destroy();
    }
    expect(found).toEqual(
      Object.fromEntries(names.map((name) => [name, name === long ? null : name])),
    );
    expect(await all(kv.stores({ prefix }))).toEqual([]);
  });

  it("keeps a hashed name apart from a name that looks like it", async ({ expect }) => {
    const [kv, prefix] = [connect(), newName()];
    const long = prefix + "ü".repeat(40);
    await kv.store(long).set("count", 10);
    const listed = (await kv.stores({ prefix })).stores.map(({ store }) => store);
    const both = [...listed, kv.store(await storedName(long))];
    const counts = [...both, ...both].map((store) =>
      store.update("count", (count) => Number(count) + 1),
    );
    expect(await Promise.all(counts)).toEqual([11, 1, 12, 2]);
  });

  it("rejects a prefix that would list too much or too little", async ({ expect }) => {
    for (const [options, code] of [
      ["trial:", "usage_error"],
      [{ prefix: null }, "bad_query"],
      [{ prefx: "a" }, "usage_error"],
      [{ prefix: "ü".repeat(11) }, "bad_query"],
    ]) {
      await expect(connect().stores(options as never)).rejects.toMatchObject({ code });
    }
  });

  it("does not list a store that has only rejected writes", async ({ expect }) => {
    const [kv, prefix] = [connect(), newName()];
    const store = kv.store(prefix);
    const put = { key: "log", value: 1 };
    const writes = await Promise.allSettled([
      store.set("a", 1, { ifVersion: "*" }),
      store.delete("a", { ifVersion: "7" }),
      store.increment("a", { by: -1, min: 0 }),
      store.batch([{ put }], { checks: [{ key: "customer", ifVersion: "*" }] }),
      store.batch([{ put }], { increments: [{ key: "seats", max: 0 }] }),
    ]);
    expect(writes).toMatchObject(Array(5).fill({ reason: { outcome: "not_applied" } }));
    await store.get("a");
    expect(await all(kv.stores({ prefix }))).toEqual([]);
    await store.set("a", 1, { ifAbsent: true });
    expect(await all(kv.stores({ prefix }))).toHaveLength(1);
  });

  it("rejects every kind of write after destroy, including a replay", async ({ expect }) => {
    const store = connect().store(newName());
    const signUp = () =>
      store.batch([{ put: { key: "a", value: 1 } }], { idempotencyKey: "sign-up" });
    await signUp();
    await store.destroy({ deadlineMs: 30_000, signal: new AbortController().signal });
    const writes = await Promise.allSettled([
      signUp(),
      store.set("a", 1),
      store.set("b", 1, { ttlMs: 1_000 }),
      store.delete("c"),
      store.increment("d"),
      store.batch([{ delete: { key: "a" } }], { checks: [{ key: "b", ifAbsent: true }] }),
      store.update("e", () => 1),
    ]);
    const reason = { code: "store_destroyed", outcome: "not_applied", retryable: false };
    expect(writes).toMatchObject(writes.map(() => ({ reason })));
    expect(await Promise.all([store.get("a"), store.get("b"), all(store.list())])).toEqual([
      null,
      null,
      [],
    ]);
  });

  it("destroys nothing if the call looks like it was meant for some keys", async ({ expect }) => {
    const name = newName();
    const store = connect().store(name);
    await store.set("a", 1);
    const mistakes = [
      "a",
      "",
      0,
      null,
      undefined,
      [],
      new Set(),
      () => {},
      { prefix: "a" },
      { id: undefined },
    ];
    for (const args of [...mistakes.map((mistake) => [mistake]), [{}, "a"]]) {
      await expect(store.destroy(...(args as []))).rejects.toMatchObject({ code: "usage_error" });
    }
    for (const rest of ["?prefix=a", "/keys/..", "/keys/"]) {
      const init = { method: "DELETE", headers: { Authorization: `Bearer ${inject("apiKey")}` } };
      const { status } = await exports.default.fetch(
        `http://kv/bloom-sstable/stores/${name}${rest}`,
        init,
      );
      expect([400, 404]).toContain(status);
    }
    expect(await store.get("a")).toBe(1);
  });
});
