import { callKv } from "../database-changes.ts";
import { it, rehearse } from "../rehearse.ts";
import { KEYS, readKeys, writeKeys } from "../sample-keys.ts";

rehearse("databases.md", "Tables in R2", (page) => {
  it("moves the tables of an existing store to the bucket", async ({ app, expect }) => {
    const stats = () => callKv(app, page.command("stats", { STORE: "carts" }));
    const compact = page.command("compact", { STORE: "carts" });
    const limitBytes = Number(page.quote(/`limitBytes` of (\d+)/));
    const compactions = async () => (await stats()).compactions;
    await app.deploy();
    const store = app.client().store("carts");
    await writeKeys(store, "old");
    await callKv(app, compact);
    await expect.poll(compactions).toBe(1);
    expect((await stats()).limitBytes).toBeLessThan(limitBytes);

    expect(page.quote(/"r2_buckets": \[\{ "binding": "(\w+)"/)).toBe("SSTABLES");
    await app.deploy({}, { hasBucket: true });
    expect(await stats()).toMatchObject({ limitBytes });
    expect(await readKeys(store)).toEqual({ old: KEYS.length });
    await callKv(app, compact);
    await callKv(app, compact);
    await expect.poll(compactions).toBe(2);

    await app.deploy({}, { hasBucket: false });
    expect(await readKeys(store)).toEqual({ corrupt: KEYS.length });
    await app.deploy({}, { hasBucket: true });
    expect(await readKeys(store)).toEqual({ old: KEYS.length });
  });
});
