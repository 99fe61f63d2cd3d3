/** A key's timer travels with it through every kind of import, and is held until that import is complete. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, it } from "vitest";
import { createClient } from "../../../../shared/client/index.ts";
import { useTestStores } from "../../../testing/stores/use-test-stores.ts";
import { createTempDir } from "../../../testing/temp-dir.ts";
import { type BackupOptions, getFilePath } from "../backup-folder.ts";
import { exportAll } from "../export-all.ts";
import { importAll } from "../import-all.ts";
import { createTransfer } from "../patterns/patterns.ts";
import { replaceStores } from "../replace-stores.ts";
import { backupOptions } from "./backup-options.ts";
import { OPERATOR_KEY, startTarget } from "./start-target.ts";

const { redis } = useTestStores("redis");
let url: string;

beforeAll(async () => {
  const secrets = { UPSTASH_REDIS_REST_URL: redis.url, UPSTASH_REDIS_REST_TOKEN: redis.token };
  const target = await startTarget("service", secrets);
  url = (await target.ready).origin;
  return () => target.dispose();
});

const TIMER = { topic: "due|holds", at: Date.now() + 86_400_000 };
const path = { store: "shop" };
const STORE = { pattern: "bloom-sstable", store: "shop", prefix: "" } as const;

async function exportShop() {
  const tenant = `t${crypto.randomUUID().slice(0, 8)}`;
  const kv = createClient({ url, key: OPERATOR_KEY, tenant, deadlineMs: 50_000 });
  const db = kv.store("shop");
  await db.batch([
    { put: { key: "hold", value: 1, timer: TIMER } },
    { put: { key: "odd", value: 1, timer: TIMER } },
    ...Array.from({ length: 300 }, (_, at) => ({ put: { key: `order-${at}`, value: 1 } })),
  ]);
  // A batch cannot write this content type.
  await kv.request("PUT /bloom-sstable/stores/{store}/keys/{key}", {
    path: { ...path, key: "odd" },
    headers: { "Content-Type": "text/plain", "Kv-Content-Type": "text%2F%C3%BC" },
    body: "1",
  });
  const backup: BackupOptions = {
    file: join(createTempDir(), "backup"),
    copy: url,
    clientOf: backupOptions(url, "").clientOf,
    tenants: [tenant],
    patterns: ["bloom-sstable"],
    signal: new AbortController().signal,
    log() {},
    onProgress() {},
  };
  await exportAll(backup);
  return { kv, db, backup, file: join(backup.file, getFilePath({ ...STORE, tenant })) };
}

type Shop = Awaited<ReturnType<typeof exportShop>>;

const IMPORTS = {
  plain: ({ backup }) => importAll({ ...backup, store: "shop" }),
  merge: ({ backup }) => importAll({ ...backup, isMerging: true }),
  replace: ({ backup }) => replaceStores(backup, async () => true),
  file: ({ kv, backup, file }) => createTransfer(kv, STORE).importFrom({ ...backup, file }),
} satisfies Record<string, (shop: Shop) => Promise<unknown>>;

const timersOf = async ({ db }: Shop) =>
  (await db.list({ limit: 3 })).items.map(({ timer }) => timer);

it.for(Object.entries(IMPORTS))(
  "holds the timers until a %s import is complete",
  async ([, run]) => {
    const shop = await exportShop();
    const send = async () =>
      (await shop.kv.request("POST /bloom-sstable/stores/{store}/timers/send", { path, body: {} }))
        .data;
    await shop.db.clear();
    const stop = new AbortController();
    const onProgress = (records: number) => void (records > 0 && stop.abort());
    await run({ ...shop, backup: { ...shop.backup, signal: stop.signal, onProgress } });
    expect(await timersOf(shop)).toEqual([TIMER, TIMER, undefined]);
    expect(await send()).toMatchObject({ sent: 0, isHeld: true });
    expect(await run(shop)).toMatchObject({ isComplete: true });
    expect(await timersOf(shop)).toEqual([TIMER, TIMER, undefined]);
    expect(await send()).toMatchObject({ sent: 2, isHeld: false });
  },
);

it.for(["replace", "file"] as const)("undoes changes of timers with a %s import", async (kind) => {
  const shop = await exportShop();
  await shop.db.set("hold", 1, { timer: null });
  await shop.db.set("order-0", 1, { timer: TIMER });
  await IMPORTS[kind](shop);
  expect(await timersOf(shop)).toEqual([TIMER, TIMER, undefined]);
});

it.for([
  [{ topic: "holds", at: 1_800_000_000 }, "timer.at must be a time such as"],
  [{ topic: "holds", at: "2999-01-01T00:00:00Z" }, "timer.at must be within 366 days"],
  [{ topic: "a b", at: "2020-01-01T00:00:00Z" }, "timer.topic must be the stored name"],
  [null, "timer must be an object"],
] as const)("rejects a file with the timer %j before it writes", async ([timer, why]) => {
  const { kv, backup } = await exportShop();
  const file = join(createTempDir(), "edited.jsonl");
  const lines = [
    { key: "new", value: "1" },
    { key: "hold", value: "1", timer },
  ];
  writeFileSync(file, lines.map((line) => JSON.stringify(line)).join("\n"));
  await expect(createTransfer(kv, STORE).importFrom({ ...backup, file })).rejects.toThrow(
    `line 2: ${why}`,
  );
  expect(await kv.store("shop").get("new")).toBeNull();
});

it("rejects a file with timers for another pattern, which would drop them", async () => {
  const { kv, backup, file } = await exportShop();
  const shards = createTransfer(kv, { ...STORE, pattern: "sharding-replica", store: "" });
  await expect(shards.importFrom({ ...backup, file })).rejects.toThrow("only a store's keys");
});
