/** Restores stores whose data is damaged, in SQLite and in R2. */
import { hash } from "node:crypto";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { createClient } from "../../../../shared/client/index.ts";
import { ROOT } from "../../../command-support/install-location.ts";
import { bundleSource } from "../../../testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../../testing/processes/miniflare.ts";
import { createTempDir } from "../../../testing/temp-dir.ts";
import { getFilePath } from "../backup-folder.ts";
import { exportAll } from "../export-all.ts";
import { importAll } from "../import-all.ts";
import { createTransfer } from "../patterns/patterns.ts";
import { replaceStores } from "../replace-stores.ts";
import { OPERATOR_KEY } from "./start-target.ts";

const SOURCE = `
  import { Hono } from "hono";
  import { SstableStore as Base } from "./durable-objects/index.ts";
  import { bloomSstable } from "./functions/bloom-sstable/index.ts";
  import { tooling } from "./functions/tooling/index.ts";

  let wrongPart = null;
  const flip = (bytes, at) => bytes.with(at, ~bytes.at(at));

  export class SstableStore extends Base {
    constructor(ctx, env) {
      super(ctx, wrongPart ? { ...env, SSTABLES: wrongPart === "bucket" ? env.OTHER : undefined } : env);
    }

    /** Damages the log or the newest table, or changes the deployment, and restarts. */
    async damage(part) {
      const { sql } = this.ctx.storage;
      const bucket = this.env.SSTABLES;
      const { table_id } = sql.exec("SELECT table_id FROM manifest ORDER BY rowid DESC").toArray()[0] ?? {};
      const at = part === "index" ? -10 : 30;
      if (part === "binding" || part === "bucket") wrongPart = wrongPart ? null : part;
      else if (bucket) {
        const name = "app/" + this.ctx.id + "/" + table_id;
        const bytes = new Uint8Array(await (await bucket.get(name)).arrayBuffer());
        await (part === "table" ? bucket.delete(name) : bucket.put(name, flip(bytes, at)));
      } else {
        const [table, where] = part === "log" ? ["wal", "1"] : ["table_chunks", "table_id = '" + table_id + "'"];
        const { id, bytes } = sql.exec("SELECT rowid AS id, bytes FROM " + table + " WHERE " + where).one();
        sql.exec("UPDATE " + table + " SET bytes = ? WHERE rowid = ?", flip(new Uint8Array(bytes), at), id);
      }
      await this.ctx.storage.sync();
      this.ctx.abort("restarted");
    }
  }

  export default new Hono()
    .route("/_kv", tooling({ patterns: [bloomSstable] }))
    .post("/damage/:part", (c) =>
      c.env.SSTABLE_STORE.getByName("app/acme/carts").damage(c.req.param("part")).catch((error) => c.text(error.message)),
    );`;

/** More than one batch of an import. */
const KEYS = Array.from({ length: 300 }, (_, at) => `key-${String(at).padStart(3, "0")}`);
const NEWER = "key-001";
const CURRENT = KEYS.map((key) => (key === NEWER ? "newer" : "saved"));

let bundle: Promise<string> | undefined;

/** The store belongs to another tenant than the API key. */
async function startStore(storage: "SQLite" | "R2") {
  bundle ??= bundleSource(SOURCE, { dir: ROOT });
  const scopes = ["read", "write", "admin", "operator"];
  const apiKey = { id: "ops", sha256: hash("sha256", OPERATOR_KEY), tenant: "main", scopes };
  const app = {
    ...moduleWorker(await bundle),
    bindings: { API_KEYS: JSON.stringify([apiKey]), INSTANCE: "app" },
    durableObjects: { SSTABLE_STORE: { className: "SstableStore", useSQLite: true } },
    r2Buckets: storage === "R2" ? ["SSTABLES", "OTHER"] : [],
  };
  const worker = startMiniflare([app], QUIET);
  onTestFinished(() => worker.dispose());
  const { origin } = await worker.ready;
  const clientOf = (tenant = "main") =>
    createClient({ url: `${origin}/_kv`, key: OPERATOR_KEY, deadlineMs: 50_000, tenant });
  const kv = clientOf("acme");
  const [db, path] = [kv.store<string>("carts"), { store: "carts" }];
  const write = (keys: readonly string[], value: string) =>
    db.batch(keys.map((key) => ({ put: { key, value } })));
  const flush = () => kv.request("POST /bloom-sstable/stores/{store}/flush", { path });
  const damage = async (part: string) => {
    const response = await fetch(`${origin}/damage/${part}`, { method: "POST" });
    expect(await response.text()).toBe("restarted");
  };
  const log: string[] = [];
  const backup = {
    file: join(createTempDir(), "backup"),
    copy: "test",
    isMerging: true,
    clientOf,
    tenants: null,
    patterns: ["bloom-sstable"] as const,
    signal: new AbortController().signal,
    log: (sentence: string) => void log.push(sentence),
    onProgress() {},
  };

  return {
    db,
    backup,
    log,
    write,
    flush,
    damage,
    read: () => Promise.all(KEYS.map((key) => db.get(key).catch(({ code }) => code))),
    async dropDamage() {
      const body = { dropDamage: true };
      await kv.request("POST /bloom-sstable/stores/{store}/compact", { path, body });
      const verify = () => kv.request("POST /bloom-sstable/stores/{store}/verify", { path });
      await expect.poll(async () => (await verify()).data?.corrupt).toEqual([]);
    },
  };
}

/** The damage hides outdated values, and one key has been written since. */
async function startDamagedStore(storage: "SQLite" | "R2", part: string) {
  const store = await startStore(storage);
  await store.write(KEYS, "outdated");
  await store.flush();
  await store.write(KEYS, "saved");
  if (part !== "log") await store.flush();
  await exportAll(store.backup);
  await store.damage(part);
  await store.write([NEWER], "newer");
  expect(await store.read()).toContain("corrupt");
  return store;
}

it.for([
  ["SQLite", "block"],
  ["SQLite", "index"],
  ["SQLite", "log"],
  ["R2", "block"],
] as const)(
  "in %s, restores the keys of a damaged %s, and keeps a newer write",
  async ([storage, part]) => {
    const store = await startDamagedStore(storage, part);
    await importAll(store.backup);
    expect(await store.read()).toEqual(CURRENT);
    const repeated = await importAll({ ...store.backup, store: "carts" });
    expect(repeated.text).toContain("0 records were written, and 300 were left as they were.");
    await store.dropDamage();
    expect(await store.read()).toEqual(CURRENT);
  },
);

it("keeps a newer write that is only hidden by a damaged table", async () => {
  const store = await startStore("SQLite");
  await store.write(KEYS, "saved");
  await exportAll(store.backup);
  await store.read();
  await store.write([NEWER], "newer");
  await store.flush();
  await store.write(["a", "z"], "lost");
  await store.flush();
  await store.damage("index");
  expect(new Set(await store.read())).toEqual(new Set(["corrupt"]));
  await importAll(store.backup);
  expect(await store.read()).toEqual(CURRENT);
});

it("keeps a hidden write that was made before the export ended", async () => {
  const store = await startStore("SQLite");
  await store.write(KEYS, "saved");
  const clientOf = (tenant?: string) => {
    const { request } = store.backup.clientOf(tenant);
    const writeFirst = async (...[route, input]: Parameters<typeof request>) => {
      if (route.endsWith("idempotency-records")) await store.write([NEWER], "newer");
      return await request(route, input);
    };
    return { request: writeFirst as typeof request };
  };
  await exportAll({ ...store.backup, clientOf });
  await store.flush();
  await store.write(["a", "z"], "lost");
  await store.flush();
  await store.damage("index");
  await importAll(store.backup);
  expect(await store.read()).toEqual(CURRENT);
});

it("restores a table that is gone from the bucket only once it is dropped", async () => {
  const store = await startStore("R2");
  await store.write(KEYS, "saved");
  await store.flush();
  await exportAll(store.backup);
  await store.damage("table");
  await store.write([NEWER], "newer");
  await expect(importAll(store.backup)).rejects.toThrow("the table is missing");
  await store.dropDamage();
  await importAll(store.backup);
  expect(await store.read()).toEqual(CURRENT);
});

it("restores a store whose writes the damage has stalled, even after a deleted key", async () => {
  const store = await startDamagedStore("SQLite", "block");
  await store.db.delete("key-000");
  await expect(async () => {
    for (let tables = 0; tables < 30; tables += 1) {
      await store.write([NEWER], "newer");
      await store.flush();
    }
  }).rejects.toMatchObject({ code: "stalled" });
  await importAll(store.backup);
  await store.dropDamage();
  expect(await store.read()).toEqual(CURRENT);
});

it("restores an absent key with a single write", async () => {
  const store = await startStore("SQLite");
  const path = { store: "carts", key: "note" };
  const kv = store.backup.clientOf("acme");
  // A batch does not take this type.
  const headers = { "Kv-Content-Type": encodeURIComponent("text/grün") };
  await kv.request("PUT /bloom-sstable/stores/{store}/keys/{key}", { path, headers, body: "1" });
  await exportAll(store.backup);
  await store.db.delete("note");
  await importAll(store.backup);
  expect(await store.db.list()).toMatchObject({ items: [{ key: "note" }] });
});

it.for(["binding", "bucket"])("does not hide intact tables behind the wrong %s", async (part) => {
  const store = await startStore("R2");
  await store.write(KEYS, "saved");
  await exportAll(store.backup);
  await store.write([NEWER], "newer");
  await store.flush();
  await store.damage(part);
  await expect(importAll(store.backup)).rejects.toThrow("restore the SSTABLES binding");
  await store.damage(part);
  expect(await store.read()).toEqual(CURRENT);
});

it("replaces a store only once it is repaired, and warns that a single file overwrites", async () => {
  const store = await startDamagedStore("SQLite", "index");
  const { backup, log } = store;
  const replace = () => replaceStores(backup, async () => true);
  await expect(replace()).rejects.toThrow("Nothing was replaced.");

  const source = { tenant: "acme", pattern: "bloom-sstable", store: "carts" } as const;
  const transfer = createTransfer(backup.clientOf("acme"), {
    ...source,
    prefix: "",
    log: backup.log,
  });
  await transfer.importFrom({ ...backup, file: join(backup.file, getFilePath(source)) });
  expect(log.at(-1)).toContain("Keys that are in the file are overwritten.");
  expect(new Set(await store.read())).toEqual(new Set(["saved"]));

  await store.dropDamage();
  expect(await replace()).toMatchObject({ isComplete: true });
});
