/** `export --all` looks for data that the Worker's mount does not list, and fails only if there is some. */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, type TestContext } from "vitest";
import { createClient } from "../../../../shared/client/index.ts";
import { deadlineAfter } from "../../../../shared/kernel/deadline.ts";
import { storeTraffic } from "../../../../shared/kernel/store-calls/store-traffic.ts";
import { neonDatabase } from "../../../../shared/postgres/neon.ts";
import { useTestStores } from "../../../testing/stores/use-test-stores.ts";
import { createTempDir } from "../../../testing/temp-dir.ts";
import { OPERATOR_KEY, startTarget } from "./start-target.ts";

const { redis, postgres } = useTestStores("redis", "postgres");

async function start(
  { onTestFinished }: TestContext,
  kind: Parameters<typeof startTarget>[0],
  secrets: Record<string, string>,
) {
  const target = await startTarget(kind, secrets);
  onTestFinished(() => target.dispose());
  const { origin } = await target.ready;
  const exportAll = (folder = join(createTempDir(), "backup")) => {
    const command = join(import.meta.dirname, "../export.ts");
    const argv = [command, "--all", folder, "--target", origin, "--key", OPERATOR_KEY];
    return new Promise((resolve) => {
      execFile(process.execPath, argv, (error, stdout, stderr) =>
        resolve({ code: error?.code ?? 0, output: stdout + stderr }),
      );
    });
  };
  const kv = createClient({ url: origin, key: OPERATOR_KEY, tenant: "acme", deadlineMs: 50_000 });
  return { exportAll, kv };
}

const lacking = (pattern: string) => ({
  code: 1,
  output: expect.stringContaining(`lacks the ${pattern} data of the tenant acme`),
});

describe("an export", { timeout: 180_000, concurrent: false }, () => {
  it("finds a tenant whose only data is a policy in Durable Objects", async (context) => {
    const { kv, exportAll } = await start(context, "service", {});
    await kv.request("PUT /rate-limiting/policies/{policy}", {
      path: { policy: "plan" },
      body: { algorithm: "gcra", limit: 1, windowMs: 1_000, onError: "closed" },
    });
    const folder = join(createTempDir(), "backup");
    expect(await exportAll(folder)).toMatchObject({ code: 0 });
    expect(existsSync(join(folder, "acme/rate-limiting.jsonl"))).toBe(true);
    const { data } = await kv.request("GET /tenants", { query: { with: "policies" } });
    expect(data?.tenants).toEqual(["acme"]);
  });

  it("needs no cacheAside in the mount until there are items", async (context) => {
    const secrets = {
      INSTANCE: crypto.randomUUID(),
      UPSTASH_REDIS_REST_URL: redis.url,
      UPSTASH_REDIS_REST_TOKEN: redis.token,
      DATABASE_URL: postgres.databaseUrl,
    };
    const withDriver = await start(context, "storesAndLibrary", secrets);
    const withoutDriver = await start(context, "storesOnly", secrets);
    for (const app of [withDriver, withoutDriver])
      expect(await app.exportAll()).toMatchObject({ code: 0 });
    const tables = await neonDatabase(postgres.databaseUrl, Date.now)
      .port({ traffic: storeTraffic(Date.now), deadline: deadlineAfter(Date.now, 50_000) })
      .query("SELECT to_regclass('edge_kv_items') AS items", []);
    expect(tables).toEqual([{ items: null }]);

    const { kv } = await start(context, "service", secrets);
    await kv.items.set("mug", 1);
    expect(await withDriver.exportAll()).toEqual(lacking("cache-aside"));
    await kv.items.get("mug");
    expect(await withoutDriver.exportAll()).toEqual(lacking("cache-aside"));
  });
});
