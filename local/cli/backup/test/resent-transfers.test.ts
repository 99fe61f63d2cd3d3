/** Transfers with their own idempotency keys are resent after a restore. Each must count exactly once. */
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, it, vi } from "vitest";
import { createClient } from "../../../../shared/client/index.ts";
import { withCachedBody } from "../../../../shared/kernel/json/lossless-numbers.ts";
import { seededRandom } from "../../../../shared/kernel/seeded-random.ts";
import { createTempDir } from "../../../testing/temp-dir.ts";
import type { BackupOptions } from "../backup-folder.ts";
import { exportAll } from "../export-all.ts";
import { importAll } from "../import-all.ts";
import { replaceStores } from "../replace-stores.ts";
import { OPERATOR_KEY, startTarget } from "./start-target.ts";

const ACCOUNTS = ["ann", "bob", "cy", "di"];
const SEEDS = [1, 2];
/** The second target has never seen the first one's stores. */
const urls = { original: "", fresh: "" };

beforeAll(async () => {
  const [original, fresh] = [await startTarget("app", {}), await startTarget("app", {})];
  urls.original = `${(await original.ready).origin}/_kv`;
  urls.fresh = `${(await fresh.ready).origin}/_kv`;
  return () => Promise.all([original.dispose(), fresh.dispose()]);
});

interface Transfer {
  readonly id: string;
  /** Null for a deposit, which is a single increment. */
  readonly from: string | null;
  readonly to: string;
  readonly cents: number;
}

function createTransfers(seed: number, count: number): Transfer[] {
  const random = seededRandom(seed);
  const pick = (names: readonly string[]) => names[Math.floor(random() * names.length)] ?? "";
  return Array.from({ length: count }, (_, at) => {
    const to = pick(ACCOUNTS);
    const from = random() < 0.4 ? null : pick(ACCOUNTS.filter((name) => name !== to));
    return { id: `pay-${at}`, from, to, cents: 1 + Math.floor(random() * 10_000) };
  });
}

const balancesAfter = (transfers: readonly Transfer[]) =>
  ACCOUNTS.map((name) =>
    transfers.reduce(
      (sum, { from, to, cents }) => sum + (to === name ? cents : from === name ? -cents : 0),
      0,
    ),
  );

type BeforeRequest = (request: string) => unknown;

/** A store in a tenant of its own. */
function openBank(tenant = `t${crypto.randomUUID().slice(0, 8)}`, url = urls.original) {
  const connect = (before?: BeforeRequest) =>
    createClient({
      url,
      key: OPERATOR_KEY,
      tenant,
      deadlineMs: 50_000,
      async fetch(address, init) {
        await before?.(`${init.method} ${new URL(address).pathname.split("/").at(-1)}`);
        return await withCachedBody(await fetch(address, init));
      },
    });
  const db = connect().store<number>("bank");
  const sendOne = ({ id: idempotencyKey, from, to, cents }: Transfer) => {
    if (from === null) return db.increment(to, { by: cents, idempotencyKey });
    const increments = [
      { key: from, by: -cents },
      { key: to, by: cents },
    ];
    return db.batch([], { increments, idempotencyKey });
  };
  return {
    db,
    send: (transfers: readonly Transfer[]) => Promise.all(transfers.map(sendOne)),
    balances: async () => (await db.getMany(ACCOUNTS)).map((cents) => cents ?? 0),
    lose: () => openBank(tenant, urls.fresh),
    options: (file: string, before?: BeforeRequest): BackupOptions => ({
      file,
      copy: url,
      clientOf: () => connect(before),
      tenants: [tenant],
      patterns: ["bloom-sstable"],
      signal: new AbortController().signal,
      log() {},
      onProgress() {},
    }),
  };
}

type Bank = ReturnType<typeof openBank>;

const importByName = (options: BackupOptions) => importAll({ ...options, store: "bank" });
const replace = (options: BackupOptions) => replaceStores(options, async () => true);

async function backUp(bank: Bank, before?: BeforeRequest): Promise<string> {
  const folder = join(createTempDir(), "backup");
  await exportAll(bank.options(folder, before));
  return folder;
}

const DISASTERS = {
  lost: { strike: async (bank: Bank) => bank.lose(), restore: importAll },
  cleared: { strike: (bank: Bank) => bank.db.clear().then(() => bank), restore: importByName },
  "rolled back": { strike: async (bank: Bank) => bank, restore: replace },
};

describe.for(Object.entries(DISASTERS))("a store that is %s", ([, { strike, restore }]) => {
  it("returns the original counters of batches that fill several requests", async () => {
    const increments = Array.from({ length: 1_000 }, (_, at) => ({ key: `${at}`, by: at / 7e6 }));
    const sendAll = async ({ db }: Bank) => {
      const results = [];
      for (let at = 0; at < 30; at += 1)
        results.push(await db.batch([], { increments, idempotencyKey: `${at}` }));
      return results;
    };
    const original = openBank();
    const results = await sendAll(original);
    expect(results[1]?.counters).toEqual(increments.map(({ by }) => 2 * by));
    const folder = await backUp(original);
    const bank = await strike(original);
    await restore(bank.options(folder));
    expect(await sendAll(bank)).toEqual(results);
  });

  it.for(SEEDS)("counts each transfer once, with seed %i", async (seed) => {
    const transfers = createTransfers(seed, 36);
    const unsent = [...transfers];
    const original = openBank();
    await original.send(unsent.splice(0, 12));
    // Some transfers fall between the export of the keys and that of the records.
    const folder = await backUp(original, () => original.send(unsent.splice(0, 3)));
    await original.send(unsent);
    const bank = await strike(original);

    // Each run is interrupted one write later, until one gets through.
    let [runs, isComplete] = [0, false];
    while (!isComplete) {
      runs += 1;
      const interruption = new AbortController();
      let writes = 0;
      const options = bank.options(folder, (request) => {
        if (request.startsWith("POST") && ++writes === runs) interruption.abort();
      });
      ({ isComplete } = await restore({ ...options, signal: interruption.signal }));
    }
    expect(runs).toBeGreaterThan(1);
    expect(await bank.balances()).not.toEqual(balancesAfter(transfers));

    await bank.send([...transfers, ...transfers]);
    expect(await bank.balances()).toEqual(balancesAfter(transfers));
  });
});

const deposit = (id: string, cents: number, to = "ann"): Transfer => ({
  id,
  from: null,
  to,
  cents,
});

it("ignores a resend that arrives before the keys are restored", async () => {
  const [original, transfers] = [openBank(), createTransfers(3, 6)];
  await original.send(transfers);
  const [folder, bank] = [await backUp(original), original.lose()];
  await importAll(
    // Only some, because all of them would rebuild the same balances without any record.
    bank.options(folder, (request) => request === "POST batch" && bank.send(transfers.slice(0, 2))),
  );
  expect(await bank.balances()).toEqual(balancesAfter(transfers));
});

it("skips a cleared store that gets a write before its undone transfers are forgotten", async () => {
  const bank = openBank();
  await bank.send([deposit("saved", 500)]);
  const folder = await backUp(bank);
  await bank.send([deposit("undone", 70)]);
  await bank.db.clear();
  const write: BeforeRequest = (request) =>
    request === "GET idempotency-records" && bank.db.set("bob", 1);
  await expect(importByName(bank.options(folder, write))).rejects.toThrow("Skipped bloom-sstable");
  expect(await bank.balances()).toEqual([0, 1, 0, 0]);
});

it("exports a store again if it is destroyed between its keys and their records", async () => {
  const bank = openBank();
  await bank.send([deposit("erased", 500)]);
  let destroyed: Promise<unknown> | undefined;
  const folder = await backUp(bank, (request) => {
    if (request === "GET idempotency-records") destroyed ??= bank.db.destroy();
    return destroyed;
  });
  const { files } = JSON.parse(readFileSync(join(folder, "backup.json"), "utf8"));
  expect(files).toMatchObject([{ records: 0, idempotency: { records: 0 } }]);
});

it("forgets no transfer of a store whose keys have merely expired", async () => {
  const bank = openBank("expired");
  await bank.db.set("ann", 1, { ttlMs: 600_000 });
  const folder = await backUp(bank);
  await bank.send([deposit("spent", 500, "bob")]);
  await bank.db.clear();
  vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + 700_000, shouldAdvanceTime: true });
  await importByName(bank.options(folder)).finally(() => vi.useRealTimers());
  await bank.send([deposit("spent", 500, "bob")]);
  expect(await bank.balances()).toEqual([0, 0, 0, 0]);
});

it("remembers the transfers of both sides after a merge", async () => {
  const [saved, live] = [deposit("saved", 500), deposit("live", 70, "bob")];
  const original = openBank();
  await original.send([saved]);
  const [folder, bank] = [await backUp(original), original.lose()];
  await bank.send([live]);
  await importAll({ ...bank.options(folder), isMerging: true });
  await bank.send([saved, live]);
  expect(await bank.balances()).toEqual([500, 70, 0, 0]);
});

it("rolls back transfers that have left the keys unchanged, and can undo that", async () => {
  const [bank, payment, refund] = [openBank(), deposit("pay", 50), deposit("refund", -50)];
  await bank.db.set("ann", 100);
  const folder = await backUp(bank);
  await bank.send([payment, refund]);
  await replace(bank.options(folder));
  await bank.send([payment]);
  expect(await bank.db.get("ann")).toBe(150);

  await replace(bank.options(`${folder}.replaced-1`));
  await bank.send([refund]);
  expect(await bank.db.get("ann")).toBe(100);
});

it("restores the records of a store without keys", async () => {
  const original = openBank();
  await original.send([deposit("spent", 500)]);
  await original.db.delete("ann");
  const [folder, bank] = [await backUp(original), original.lose()];
  await importAll(bank.options(folder));
  await bank.send([deposit("spent", 500)]);
  expect(await bank.db.get("ann")).toBeNull();
});

it("rejects a backup whose records have changed", async () => {
  const bank = openBank("edited");
  await bank.send([deposit("pay", 500)]);
  const folder = await backUp(bank);
  appendFileSync(join(folder, "edited/bloom-sstable/bank.idempotency.jsonl"), "{}\n");
  await expect(importAll(bank.lose().options(folder))).rejects.toThrow("has changed");
});

it("says that an older backup has no records, and then removes none", async () => {
  const bank = openBank();
  await bank.send([deposit("pay", 500)]);
  const folder = await backUp(bank);
  const notice = "lacks the idempotency keys";
  expect((await replace(bank.options(folder))).text).not.toContain(notice);

  const index = join(folder, "backup.json");
  const withoutRecords = (field: string, value: unknown) =>
    ["idempotency", "snapshotName"].includes(field) ? undefined : value;
  writeFileSync(index, JSON.stringify(JSON.parse(readFileSync(index, "utf8"), withoutRecords)));
  await bank.db.set("ann", 0);
  expect((await replace(bank.options(folder))).text).toContain(notice);
  await bank.send([deposit("pay", 500)]);
  expect(await bank.db.get("ann")).toBe(500);
});
