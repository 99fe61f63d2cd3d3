/** `export --all` on an app with more tenants than it exports at a time. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { createClient } from "../../../../shared/client/index.ts";
import { withCachedBody } from "../../../../shared/kernel/json/lossless-numbers.ts";
import { useTestStores } from "../../../testing/stores/use-test-stores.ts";
import { createTempDir } from "../../../testing/temp-dir.ts";
import { BackupIndex, type BackupOptions } from "../backup-folder.ts";
import { exportAll } from "../export-all.ts";
import { OPERATOR_KEY, startTarget } from "./start-target.ts";

const { redis } = useTestStores("redis");
const TENANTS = Array.from({ length: 10 }, (_, n) => `t${n}`);
const boardCount = (tenant: string) => (tenant === "t0" ? 20 : 4);
let url: string;

type Intercept = (
  request: { tenant: string; address: string },
  send: (address?: string) => Promise<Response>,
) => Promise<Response>;

const clientOf = (tenant = "main", intercept: Intercept = (_, send) => send()) =>
  createClient({
    url,
    key: OPERATOR_KEY,
    deadlineMs: 30_000,
    fetch: (address, init) =>
      intercept({ tenant, address }, async (to = address) =>
        withCachedBody(
          await fetch(to, { ...init, headers: { ...init.headers, "Kv-Tenant": tenant } }),
        ),
      ),
  });

const backupOf = (options: Partial<BackupOptions>, intercept?: Intercept): BackupOptions => ({
  file: join(createTempDir(), "backup"),
  copy: "",
  clientOf: (tenant) => clientOf(tenant, intercept),
  tenants: TENANTS,
  patterns: ["leaderboard"],
  log() {},
  onProgress() {},
  signal: new AbortController().signal,
  ...options,
});

async function exportedFiles(backup: BackupOptions) {
  await expect(exportAll(backup)).resolves.toMatchObject({ isComplete: true });
  return BackupIndex.parse(JSON.parse(readFileSync(join(backup.file, "backup.json"), "utf8")))
    .files;
}

beforeAll(async () => {
  const target = await startTarget("app", {
    UPSTASH_REDIS_REST_URL: redis.url,
    UPSTASH_REDIS_REST_TOKEN: redis.token,
  });
  url = `${(await target.ready).origin}/_kv`;
  const definition = { order: "desc", mode: "best", tie: "earliest" } as const;
  for (const tenant of TENANTS) {
    for (let n = 0; n < boardCount(tenant); n += 1)
      await clientOf(tenant).leaderboard(`b${n}`, definition).submit(tenant, n);
  }
  for (const tenant of ["t1", "t2"]) await clientOf(tenant).store("notes").set("a", 1);
  return () => target.dispose();
});

describe("the boards of many tenants", () => {
  it("are exported by eight tenants at a time, which share 16 requests", async () => {
    const open = new Set<{ tenant: string }>();
    const peak = { tenants: 0, requests: 0 };
    const backup = backupOf({}, (request, send) => {
      open.add(request);
      peak.requests = Math.max(peak.requests, open.size);
      peak.tenants = Math.max(peak.tenants, new Set([...open].map(({ tenant }) => tenant)).size);
      return send().finally(() => open.delete(request));
    });
    const files = await exportedFiles(backup);
    expect(files).toMatchObject(
      TENANTS.map((tenant) => ({ tenant, records: 2 * boardCount(tenant) })),
    );
    expect(peak.tenants).toBeGreaterThan(1);
    expect(peak.tenants).toBeLessThanOrEqual(8);
    expect(peak.requests).toBe(16);
  });

  it.for([1, 12, 70])(
    "start no further board after a stop at request %i, and resume",
    async (stopAt) => {
      const stop = new AbortController();
      let requests = 0;
      const stopped = backupOf({ signal: stop.signal }, (_, send) => {
        requests += 1;
        if (requests === stopAt) stop.abort();
        return send();
      });
      expect(await exportAll(stopped)).toMatchObject({ isComplete: false });
      // Each board that has a slot needs at most two requests.
      expect(requests).toBeLessThanOrEqual(stopAt + 2 * 16);
      expect(existsSync(stopped.file)).toBe(false);
      const resumed = await exportedFiles(backupOf({ file: stopped.file, repeat: "unchecked" }));
      expect(resumed).toEqual(await exportedFiles(backupOf({})));
    },
  );

  it("name the tenant that failed, and leave no request running", async () => {
    let open = 0;
    const backup = backupOf({}, ({ tenant, address }, send) => {
      open += 1;
      return send(tenant === "t3" ? address.replace("/top?", "/top?typo=1&") : address).finally(
        () => {
          open -= 1;
        },
      );
    });
    await expect(exportAll(backup)).rejects.toThrow(/^leaderboard of tenant t3: .*No backup/);
    expect({ open, exists: existsSync(backup.file) }).toEqual({ open: 0, exists: false });
  });
});

// Last, because the Worker remembers the outage.
describe("a backup of stores alone", () => {
  const STORES = { patterns: ["bloom-sstable"], tenants: null } as const;
  const owners = async (backup: BackupOptions) =>
    (await exportedFiles(backup)).map(({ tenant }) => tenant);

  it("rejects a misspelled tenant", async () => {
    const backup = backupOf({ ...STORES, tenants: ["t1", "t3", "typo"] });
    await expect(exportAll(backup)).rejects.toThrow("No data was found for the tenant typo");
  });

  it.for([
    { tenants: null, saved: ["t1", "t2"], warnings: [] },
    { tenants: ["t1", "main"], saved: ["t1"], warnings: [] },
    { tenants: ["t1", "t3"], saved: ["t1"], warnings: ["no stores were found for t3."] },
  ])(
    "works while Redis is down, with the tenants $tenants",
    async ({ tenants, saved, warnings }) => {
      redis.faults.add({ target: "main", kind: "refuse" });
      const lines: string[] = [];
      expect(
        await owners(backupOf({ ...STORES, tenants, log: (line) => lines.push(line) })),
      ).toEqual(saved);
      expect(lines).toEqual(warnings.map((text) => expect.stringContaining(text)));
    },
  );
});
