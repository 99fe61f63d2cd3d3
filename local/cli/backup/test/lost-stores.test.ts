/** A plain import restores what the target has lost, and never takes emptiness or equal values for a loss or a restore. */
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { createClient } from "../../../../shared/client/index.ts";
import { withCachedBody } from "../../../../shared/kernel/json/lossless-numbers.ts";
import { createTempDir } from "../../../testing/temp-dir.ts";
import type { BackupOptions } from "../backup-folder.ts";
import { exportAll } from "../export-all.ts";
import { importAll } from "../import-all.ts";
import { createTransfer } from "../patterns/patterns.ts";
import { replaceStores } from "../replace-stores.ts";
import { OPERATOR_KEY, startTarget } from "./start-target.ts";

/** The second target has never seen the first one's stores. */
const urls = { original: "", fresh: "" };

beforeAll(async () => {
  const start = () => startTarget("storesOnly", {});
  const [original, fresh] = [await start(), await start()];
  urls.original = `${(await original.ready).origin}/_kv`;
  urls.fresh = `${(await fresh.ready).origin}/_kv`;
  return () => Promise.all([original.dispose(), fresh.dispose()]);
});

/** Runs after the target has handled a request, and before the command learns the result. */
type AfterRequest = (request: string) => unknown;

/** Three batches of an import. */
const KEYS = Array.from({ length: 600 }, (_, at) => `${1_000 + at}`);
const path = { store: "bank" };

/** A store in a tenant of its own. */
function openBank(tenant = `t${crypto.randomUUID().slice(0, 8)}`, url = urls.original) {
  const connect = (after?: AfterRequest) =>
    createClient({
      url,
      key: OPERATOR_KEY,
      tenant,
      deadlineMs: 50_000,
      async fetch(address, init) {
        const response = await withCachedBody(await fetch(address, init));
        const other = await after?.(
          `${init.method} ${new URL(address).pathname.split("/").at(-1)}`,
        );
        return other instanceof Response ? other : response;
      },
    });
  const kv = connect();
  const db = kv.store<number>("bank");
  const log: string[] = [];
  const options = (file: string, after?: AfterRequest): BackupOptions => ({
    file,
    copy: url,
    clientOf: () => connect(after),
    tenants: [tenant],
    patterns: ["bloom-sstable"],
    signal: new AbortController().signal,
    log: (sentence) => void log.push(sentence),
    onProgress() {},
  });
  return {
    kv,
    db,
    log,
    options,
    pay: (idempotencyKey: string, key = "balance") =>
      db.increment(key, { by: 100, idempotencyKey }),
    fill: (value = 100) => db.batch(KEYS.map((key) => ({ put: { key, value } }))),
    lose: () => openBank(tenant, urls.fresh),
    async backUp() {
      const folder = join(createTempDir(), "backup");
      await exportAll(options(folder));
      return folder;
    },
    async isImporting() {
      const { data } = await kv.request("GET /bloom-sstable/stores/{store}/stats", { path });
      return data?.import !== null;
    },
  };
}

/** Ends a command after the target has applied a request, as `kill -9` would. */
function killAt(wanted: string | null, count: number): AfterRequest {
  let seen = 0;
  const problem = { code: "internal", status: 500, retryable: false, detail: "Killed." };
  return (request) =>
    (wanted === null || request === wanted) &&
    ++seen >= count &&
    Response.json(problem, { status: 500, headers: { "Kv-Request-Id": "1" } });
}

async function loseFilledBank() {
  const original = openBank();
  await original.fill();
  await original.pay("first");
  return { original, folder: await original.backUp(), bank: original.lose() };
}

describe("an empty store", () => {
  it("is restored if the target has only read it, or rejected a write to it", async () => {
    const { folder, bank } = await loseFilledBank();
    await bank.db.get("balance");
    await expect(bank.db.increment("balance", { by: -1, min: 0 })).rejects.toThrow();
    await importAll(bank.options(folder));
    expect(await bank.db.get("balance")).toBe(100);
  });

  it("needs its name once its keys were deleted, even after they were compacted away", async () => {
    const bank = openBank();
    await bank.db.set("token", 1);
    const folder = await bank.backUp();
    await bank.db.delete("token");
    await bank.kv.request("POST /bloom-sstable/stores/{store}/compact", { path, body: {} });
    await expect(importAll(bank.options(folder))).rejects.toThrow(
      /store bank, .* deleted, perhaps on purpose\.\n.* --store bank\./,
    );
    expect(await bank.db.get("token")).toBeNull();
    await importAll({ ...bank.options(folder), store: "bank" });
    expect(await bank.db.get("token")).toBe(1);
  });

  it("is skipped if it was erased, but not for another tenant's store of that name", async () => {
    const [erased, other] = [await loseFilledBank(), await loseFilledBank()];
    await erased.bank.db.destroy();
    await expect(importAll(erased.bank.options(erased.folder))).rejects.toThrow("has been erased");
    await importAll(other.bank.options(other.folder));
    expect(await other.bank.db.get("balance")).toBe(100);
  });

  it("is no failure if it was just as empty in the backup", async () => {
    const bank = openBank();
    await bank.pay("first");
    await bank.db.clear();
    expect(await importAll(bank.options(await bank.backUp()))).toMatchObject({ isComplete: true });
  });
});

describe("a value that equals the backup's", () => {
  async function payAgainAfterLoss() {
    const original = openBank();
    await original.pay("first");
    const [folder, bank] = [await original.backUp(), original.lose()];
    await bank.pay("second");
    return { original, folder, bank };
  }

  it("is left alone if nothing has written it since", async () => {
    const { original, folder } = await payAgainAfterLoss();
    expect((await importAll(original.options(folder))).text).toContain("1 was left as it was");
    await importAll({ ...original.options(folder), isMerging: true });
    expect(original.log.join()).not.toContain("live value");
  });

  it("gets no idempotency records from a plain import", async () => {
    const { folder, bank } = await payAgainAfterLoss();
    await expect(importAll(bank.options(folder))).rejects.toThrow("Skipped bloom-sstable");
    for (const id of ["first", "second"]) await bank.pay(id);
    expect(await bank.db.get("balance")).toBe(200);
  });

  it("is named by each merge, unlike the values that a merge has restored", async () => {
    const { folder, bank } = await loseFilledBank();
    await bank.pay("second");
    for (const _ of ["first", "repeated"]) {
      await importAll({ ...bank.options(folder), isMerging: true });
      expect(bank.log.splice(0).at(-1)).toMatch(/1 record has .* since the backup.*: "balance"\.$/);
    }
  });

  it("is named if it arrives during an import, even one that is then killed", async () => {
    const { folder, bank } = await loseFilledBank();
    const kill = killAt("POST batch", 3);
    const pay: AfterRequest = async (request) => {
      if (request === "POST idempotency-records") await bank.pay("second", "1000");
      return kill(request);
    };
    await expect(importAll(bank.options(folder, pay))).rejects.toThrow("Killed");
    await expect(importAll(bank.options(folder))).rejects.toThrow(
      /1 record has .* during the restore: "1000"\./,
    );
    expect(await bank.isImporting()).toBe(false);
  });
});

describe("a killed import", () => {
  it.for([1, 2, 3, 4, 5, 6])("continues on another machine after request %i", async (count) => {
    const { folder, bank } = await loseFilledBank();
    await expect(importAll(bank.options(folder, killAt(null, count)))).rejects.toThrow("Killed");
    expect(await bank.isImporting()).toBe(count < 6);
    const copy = join(createTempDir(), "copy");
    cpSync(folder, copy, { recursive: true });
    expect(await importAll(bank.options(copy))).toMatchObject({ isComplete: true });
    await bank.pay("first");
    expect(await bank.db.getMany([...KEYS, "balance"])).toEqual(Array(601).fill(100));
    expect(await bank.isImporting()).toBe(false);
  });

  async function killHalfway() {
    const lost = await loseFilledBank();
    const options = lost.bank.options(lost.folder, killAt("POST batch", 1));
    await expect(importAll(options)).rejects.toThrow("Killed");
    return lost;
  }

  it("is not continued with another backup, or after the store was cleared", async () => {
    const { original, folder, bank } = await killHalfway();
    await original.fill(7);
    await expect(importAll(bank.options(await original.backUp()))).rejects.toThrow(
      "another import into it is unfinished",
    );
    await bank.db.clear();
    await expect(importAll(bank.options(folder))).rejects.toThrow("perhaps on purpose");
    expect((await bank.db.list()).items).toEqual([]);
  });

  it("makes an export of the store incomplete", async () => {
    const { bank } = await killHalfway();
    await expect(bank.backUp()).rejects.toThrow("Its import was unfinished");
  });

  it("makes an export incomplete that has read the keys before it was continued", async () => {
    const { folder, bank } = await killHalfway();
    let continued: Promise<unknown> | undefined;
    const options = bank.options(join(createTempDir(), "backup"), (request) => {
      if (request === "GET keys") continued ??= importAll(bank.options(folder));
      return continued;
    });
    await expect(exportAll(options)).rejects.toThrow("Its import was unfinished");
    await bank.backUp();
  });

  it("is not ended by the import of a single file", async () => {
    const { folder, bank } = await killHalfway();
    const file = join(createTempDir(), "one.jsonl");
    writeFileSync(file, '{"key":"one","value":"1"}');
    const target = { pattern: "bloom-sstable", store: "bank", prefix: "" } as const;
    await createTransfer(bank.kv, target).importFrom(bank.options(file));
    expect([await bank.db.get("one"), await bank.isImporting()]).toEqual([1, true]);
    await importAll(bank.options(folder));
    expect(await bank.isImporting()).toBe(false);
  });

  it("is ended by --replace, even if that finds nothing to replace", async () => {
    const { folder, bank } = await loseFilledBank();
    await expect(importAll(bank.options(folder, killAt("POST batch", 3)))).rejects.toThrow(
      "Killed",
    );
    await replaceStores(bank.options(folder), async () => true);
    expect(bank.log.join()).toContain("unchanged since the backup: 1 of 1");
    expect(await bank.isImporting()).toBe(false);
  });
});

it("stops an import that wakes up after another has taken over", async () => {
  const { folder, bank } = await loseFilledBank();
  let hasPaused = false;
  const pause: AfterRequest = async (request) => {
    if (request !== "POST batch" || hasPaused) return;
    hasPaused = true;
    await importAll(bank.options(folder));
    await bank.db.delete("1599");
  };
  await expect(importAll(bank.options(folder, pause))).rejects.toThrow("has taken over");
  expect(await bank.db.getMany(["1598", "1599"])).toEqual([100, null]);
});

it("tells a repeated command from a later one, for a store that has changed since its restore", async () => {
  const original = openBank();
  await original.pay("first");
  await original.kv.store("other").set("a", 1);
  const [folder, bank] = [await original.backUp(), original.lose()];
  await bank.kv.store("other").set("b", 1);
  await expect(importAll(bank.options(folder, killAt("GET keys", 1)))).rejects.toThrow("Killed");
  await bank.db.set("balance", 5);
  const failure = () => importAll(bank.options(folder)).catch(String);
  expect(await failure()).not.toContain("store bank");
  expect(await failure()).toMatch(/store bank, .* restored from this backup before/);
  expect(await bank.db.get("balance")).toBe(5);
});

it("reports only what has happened when a store fails", async () => {
  const { folder, bank } = await loseFilledBank();
  const problem = { code: "missing_scope", status: 403, retryable: false, detail: "No scope." };
  const fetch = async () => Response.json(problem, { status: 403 });
  const clientOf = () => createClient({ url: urls.fresh, key: "reader", fetch });
  await expect(importAll({ ...bank.options(folder), clientOf })).rejects.toThrow(
    /No scope\.\nFix the cause/,
  );
  expect(bank.log.join()).not.toContain("sends no timers");
  await expect(importAll(bank.options(folder, killAt("POST batch", 1)))).rejects.toThrow("Killed");
  expect(bank.log.join()).toContain("sends no timers");
});
