/** What `export` and `import --replace` do to a store that has unsent messages. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { inject, it } from "vitest";
import { exportAll } from "../../../../local/cli/backup/export-all.ts";
import { replaceStores } from "../../../../local/cli/backup/replace-stores.ts";
import { useStarted } from "../../../../local/testing/stores/use-test-stores.ts";
import { createTempDir } from "../../../../local/testing/temp-dir.ts";
import { messagesTo, startApp, uniqueName } from "./fixture.ts";

const app = useStarted(
  () => startApp({ redis: inject("redis") }),
  (started) => started.stop(),
);

const backupIn = (folder: string) => ({
  file: join(folder, "backup"),
  copy: "test",
  clientOf: (tenant = "main") => app.client({ tenant }),
  tenants: ["main"],
  patterns: ["bloom-sstable"] as const,
  signal: new AbortController().signal,
  log() {},
  onProgress() {},
});

it("a backup omits unsent messages, and restoring it neither drops nor repeats any", async ({
  expect,
}) => {
  const [store, topic, folder] = [app.openStore(), uniqueName(), createTempDir()];
  const backup = backupIn(folder);
  const order = (key: string) =>
    store.db.batch([{ put: { key, value: 1 } }], { send: messagesTo(topic, [`mail-${key}`]) });
  const restore = async () => {
    expect(await replaceStores(backup, async () => true)).toMatchObject({ isComplete: true });
    expect((await store.db.list()).items).toMatchObject([{ key: "before" }]);
  };
  // The topic has the first message, but the store never learns that.
  await app.control("failSends", topic, "lost");
  await order("before");
  expect(await exportAll(backup)).toMatchObject({ isComplete: true });
  await order("after");

  await restore();
  expect(await store.outbox()).toMatchObject([{ topic, messages: 2 }]);
  await app.settle();
  await app.control("failSends", topic, null);
  await store.ringAll();
  expect(await store.payloads(topic)).toEqual(["mail-before", "mail-after"]);

  await store.db.delete("before");
  await restore();
  await store.ringAll();
  expect(await store.payloads(topic)).toEqual(["mail-before", "mail-after"]);
  const saved = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter(({ name }) => name.endsWith(".jsonl"))
    .map(({ parentPath, name }) => readFileSync(join(parentPath, name), "utf8"))
    .join("");
  expect(saved).toMatch(/"before".*"after"|"after".*"before"/s);
  expect(saved).not.toContain(topic);
  expect(saved).not.toContain("mail-");
});

it("an export resumes the stores of all tenants whose alarms Cloudflare has given up on", async ({
  expect,
}) => {
  const [topic, stores] = [uniqueName(), [app.openStore(), app.openStore("store", "acme")]];
  await app.control("failRedis", { rejects: 1_000 });
  for (const store of stores) await store.send(messagesTo(topic, ["mail"]));
  for (const store of stores) await store.crash().then(store.loseAlarm);
  await app.control("failRedis", {});
  for (const store of stores) await store.kv.topic(topic).send("before", { key: "k" });

  await exportAll({ ...backupIn(createTempDir()), tenants: null });
  await app.settle();
  for (const store of stores) expect(await store.payloads(topic)).toEqual(["before", "mail"]);
});
