import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { createClient } from "../../../../shared/client/index.ts";
import { useTestStores } from "../../../testing/stores/use-test-stores.ts";
import { createTempDir } from "../../../testing/temp-dir.ts";
import { createFileTransfer } from "../backup-folder.ts";
import { exportAll } from "../export-all.ts";
import { backupOptions } from "./backup-options.ts";
import { OPERATOR_KEY, startTarget } from "./start-target.ts";

const { redis } = useTestStores("redis");

it("finds definitions unchanged although a backup of 0.17.0 lacks their declarations", async () => {
  const target = await startTarget("service", {
    UPSTASH_REDIS_REST_URL: redis.url,
    UPSTASH_REDIS_REST_TOKEN: redis.token,
  });
  onTestFinished(() => target.dispose());
  const { origin } = await target.ready;
  const kv = createClient({ url: origin, key: OPERATOR_KEY, tenant: "acme", deadlineMs: 50_000 });
  await kv.topic("orders", { maxLength: 10 }).group("mails", { from: "earliest" }).deadLetters();
  await kv.rateLimit("plan", { algorithm: "gcra", limit: 1, windowMs: 1_000 }).check("ann");
  const patterns = ["line-streams", "rate-limiting"] as const;
  const backup = { ...backupOptions(origin, join(createTempDir(), "backup")), patterns };
  await exportAll(backup);

  for (const pattern of patterns) {
    const file = join(backup.file, "acme", `${pattern}.jsonl`);
    const lines = readFileSync(file, "utf8")
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line));
    expect(lines.some(({ declared }) => declared)).toBe(true);
    writeFileSync(file, lines.map(({ declared: _, ...line }) => JSON.stringify(line)).join("\n"));
    const transfer = createFileTransfer(backup, { tenant: "acme", pattern, store: "" });
    expect(await transfer.compareWith({ ...backup, file })).toEqual({
      firstMissingLine: Infinity,
      different: [],
    });
  }
});
