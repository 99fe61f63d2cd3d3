/** `export --all` finds every tenant and key, although they move from the databases that it has yet to scan into those that it has scanned. */
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { createClient } from "../../../../shared/client/index.ts";
import { forEachConcurrently } from "../../../../shared/kernel/for-each-concurrently.ts";
import { useTestNodes, useTestStores } from "../../../testing/stores/use-test-stores.ts";
import { createTempDir } from "../../../testing/temp-dir.ts";
import { exportAll } from "../export-all.ts";
import { importAll } from "../import-all.ts";
import type { ExportablePattern } from "../patterns/patterns.ts";
import { backupOptions, countRecords } from "./backup-options.ts";
import { OPERATOR_KEY, startTarget } from "./start-target.ts";

const SPARES = ["n1", "n2", "n3"];
const VOTERS = ["n4", "n5", "n6"];
const TENANTS = Array.from({ length: 60 }, (_, at) => `t${at}`);
const ONE_KEY_EACH = Object.fromEntries(TENANTS.map((tenant) => [tenant, 1]));
const SLOWLY = { timeout: 120_000, interval: 200 };

const { redis } = useTestStores("redis");
const nodes = useTestNodes([...SPARES, ...VOTERS]);
let url: string;

beforeAll(async () => {
  const roleOf = (id: string) => (SPARES.includes(id) ? "spare" : "voter");
  const target = await startTarget("service", {
    UPSTASH_REDIS_REST_URL: redis.url,
    UPSTASH_REDIS_REST_TOKEN: redis.token,
    REDIS_NODES: JSON.stringify(
      [...nodes.databases].map(([id, database]) => ({ id, role: roleOf(id), ...database })),
    ),
    REDIS_SHARDS: JSON.stringify(
      ["n1", "n2"].map((id) => ({ id, primary: nodes.databases.get(id), replicas: [] })),
    ),
  });
  url = (await target.ready).origin;
  return () => target.dispose();
});

const kv = (tenant = "main") =>
  createClient({ url, key: OPERATOR_KEY, tenant, deadlineMs: 50_000 });

/** Exports a pattern, and runs `move` just before the scan first reaches the database with this index. */
async function exportDuring(pattern: ExportablePattern, index: number, move: () => Promise<void>) {
  let hasMoved = false;
  const backup = backupOptions(url, join(createTempDir(), "backup"));
  const clientOf = (tenant?: string) => {
    const client = backup.clientOf(tenant);
    const request = async (route: string, input?: { query?: { cursor?: string } }) => {
      if (!hasMoved && input?.query?.cursor?.startsWith(`2${index}.`)) {
        hasMoved = true;
        await move();
      }
      return await Reflect.apply(client.request, client, [route, input]);
    };
    return { request } as typeof client;
  };
  expect(await exportAll({ ...backup, clientOf, patterns: [pattern] })).toMatchObject({
    isComplete: true,
  });
  expect(hasMoved).toBe(true);
  return countRecords(backup);
}

describe("an export", { timeout: 300_000 }, () => {
  it("finds every tenant while slots move", async () => {
    await forEachConcurrently(TENANTS, 8, async (one) => void (await kv(one).shards.set("a", 1)));
    const counts = await exportDuring("sharding-replica", 1, async () => {
      const { data } = await kv().request("DELETE /sharding-replica/shards/{id}", {
        path: { id: "n2" },
      });
      const path = { migration: `${data?.migration}` };
      const status = () => kv().request("GET /sharding-replica/migrations/{migration}", { path });
      await expect.poll(async () => (await status()).data?.phase, SLOWLY).toBe("done");
    });
    expect(counts).toEqual(ONE_KEY_EACH);
  });

  it("finds every tenant while partitions move", async () => {
    await forEachConcurrently(TENANTS, 8, async (one) => void (await kv(one).ring.set("a", 1)));
    const counts = await exportDuring("coordinator-ring", SPARES.length, async () => {
      for (const id of SPARES) {
        const { data } = await kv().request("POST /coordinator-ring/nodes", { body: { id } });
        const path = { operation: `${data?.operation}` };
        const status = () => kv().request("GET /coordinator-ring/operations/{operation}", { path });
        await expect.poll(async () => (await status()).data?.state, SLOWLY).toBe("done");
      }
      // The first tenant whose key has left all the voters shows that the old copies are being deleted.
      const left = async () => {
        const query = { with: "ring", cursor: "" } as const;
        const pages = VOTERS.map((_, at) =>
          kv().request("GET /tenants", {
            query: { ...query, cursor: `2${SPARES.length + at}.0.0` },
          }),
        );
        return new Set((await Promise.all(pages)).flatMap(({ data }) => data?.tenants ?? TENANTS));
      };
      await expect.poll(async () => (await left()).size, SLOWLY).toBeLessThan(TENANTS.length);
    });
    expect(counts).toEqual(ONE_KEY_EACH);
  });

  it("has the keys that fill several responses, and those of a tenant with too many to name", async () => {
    const keys = (count: number) => Array.from({ length: count }, (_, at) => `ü/${at}:`);
    for (const key of keys(16)) await kv("heavy").shards.set(key, "x".repeat(250_000));
    await forEachConcurrently(
      keys(120),
      8,
      async (key) => void (await kv("wide").shards.set(key, 1)),
    );
    await kv("first").shards.set("a", 1);
    await kv("gone").shards.set("a", 1);
    await kv("gone").shards.delete("a");
    const backup = backupOptions(url, join(createTempDir(), "backup"));
    await exportAll({ ...backup, patterns: ["sharding-replica"] });
    expect(countRecords(backup)).toEqual({ ...ONE_KEY_EACH, first: 1, heavy: 16, wide: 120 });

    // A restore sees a live key that the backup lacks.
    await kv("t1").shards.delete("a");
    await kv("t2").shards.delete("a");
    await kv("t2").shards.set("other", 1);
    await expect(importAll(backup)).rejects.toThrow(/^Skipped sharding-replica of tenant t2:/);
    expect([await kv("t1").shards.get("a"), await kv("t2").shards.get("a")]).toEqual([1, null]);
  });

  // Last, because it destroys the shards.
  it("fails if a shard has lost its data, although no key is left to read", async () => {
    const { url: address, token } = nodes.databases.get("n1") ?? { url: "", token: "" };
    const headers = { Authorization: `Bearer ${token}` };
    expect((await fetch(address, { method: "POST", headers, body: '["FLUSHALL"]' })).ok).toBe(true);
    const backup = backupOptions(url, join(createTempDir(), "backup"));
    await expect(exportAll({ ...backup, patterns: ["sharding-replica"] })).rejects.toThrow(
      /lost.*No backup was written/s,
    );
  });
});
