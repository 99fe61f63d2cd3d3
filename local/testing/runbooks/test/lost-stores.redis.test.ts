import { join } from "node:path";
import { importAll } from "../../../cli/backup/import-all.ts";
import { type Deployment, mainRedis } from "../deployment.ts";
import { it, rehearse } from "../rehearse.ts";

const EXPORT =
  "npx edge-kv-patterns export --all backup --pattern bloom-sstable --target https://app.example.com";

/** Reports how many of the store's keys its handler finds. */
const RELEASER = `export const StreamMonitor = consumers({ holds: { releaser: async ({ payload }, env) => {
  const store = patterns(env).store(payload.store);
  const { items } = await store.list({ limit: 1000 });
  console.log("released " + payload.key + " among " + items.length);
  await store.delete(payload.key);
} } });`;

const released = ({ log }: Deployment) =>
  log.flatMap((line) => /released (.* among \d+)/.exec(line)?.[1] ?? []);

rehearse("recovery.md", "Lost stores", (page) => {
  it("restores lost stores, and an erased one only by name", async ({ app, expect }) => {
    await app.deploy({});
    const plans = () =>
      Promise.all(["ann", "bob"].map((name) => app.client().store(name).get("plan")));
    for (const name of ["ann", "bob"]) await app.client().store(name).set("plan", "pro");
    await app.run(EXPORT);
    await app.deploy({ INSTANCE: "fresh" });
    await app.client().store("bob").delete("plan");

    expect(await app.attempt(page.command("--pattern"))).toMatchObject({
      exitCode: 1,
      text: expect.stringContaining("store bob, of tenant main: its keys have been deleted"),
    });
    expect(await plans()).toEqual(["pro", null]);
    await app.run(page.command("--store", { STORE: "bob" }));
    expect(await plans()).toEqual(["pro", "pro"]);
  });
});

rehearse("recovery.md", "An import was abandoned", (page) => {
  it.for([
    { way: "import --all", keys: 301 },
    { way: "DELETE", keys: 256 },
  ])("sends the timers only after $way", async ({ way, keys }, { app, expect }) => {
    const settings = mainRedis(await app.startRedis());
    await app.deploy(settings, { code: "export const StreamMonitor = consumers({});" });
    const orders = Array.from({ length: 300 }, (_, at) => ({ put: { key: `o${at}`, value: 1 } }));
    const timer = { topic: "holds", at: Date.now() - 60_000 };
    const hold = { put: { key: "hold", value: 1, timer } };
    await app
      .client()
      .store("shop")
      .batch([hold, ...orders]);
    await app.run(EXPORT);
    await app.deploy({ INSTANCE: "fresh" }, { code: RELEASER });
    const stop = new AbortController();
    await importAll({
      file: join(app.dir, "backup"),
      copy: "another machine",
      clientOf: () => app.client(),
      tenants: null,
      patterns: null,
      signal: stop.signal,
      onProgress: () => stop.abort(),
      log() {},
    });

    await app.deploy({}, { code: RELEASER });
    const stats = () => app.json(page.command("stats", { STORE: "shop" }));
    expect(await stats()).toMatchObject({
      import: { updatedAtMs: expect.any(Number) },
      timers: { overdue: 1, sent: 0, isHeld: true },
    });
    await app.run(page.command(way, way === "DELETE" ? { STORE: "shop" } : {}));
    await expect.poll(() => released(app)).toEqual([`hold among ${keys}`]);
    expect((await stats()).import).toBeNull();
  });
});
