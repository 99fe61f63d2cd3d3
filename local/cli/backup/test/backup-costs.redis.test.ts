/** What a backup costs as its tenants grow tenfold. Each tenant has one record in each pattern. */
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { type Client, createClient } from "../../../../shared/client/index.ts";
import { forEachConcurrently } from "../../../../shared/kernel/for-each-concurrently.ts";
import { countCommands } from "../../../testing/stores/store-costs.ts";
import { useTestStores } from "../../../testing/stores/use-test-stores.ts";
import { useTempDir } from "../../../testing/temp-dir.ts";
import { exportAll } from "../export-all.ts";
import { importAll } from "../import-all.ts";
import { EXPORTABLE_PATTERNS, type ExportablePattern } from "../patterns/patterns.ts";
import { backupOptions, countRecords } from "./backup-options.ts";
import { OPERATOR_KEY, startTarget } from "./start-target.ts";

const { redis, direct, postgres } = useTestStores("redis", "postgres");
const folder = useTempDir();
let url: string;

/** The pages of `GET /tenants` count only as commands, because their number depends on how Redis lays out its keys. */
type Cost = readonly [requests: number, commands: number];
type Costs = Readonly<Record<ExportablePattern, Readonly<Record<10 | 100, Cost>>>>;

const EXPORTS: Costs = {
  "coordinator-ring": { 10: [12, 1_091], 100: [102, 1_635] },
  "quorum-consistency": { 10: [10, 196], 100: [100, 740] },
  "sharding-replica": { 10: [12, 1_728], 100: [102, 2_002] },
  "bloom-sstable": { 10: [30, 0], 100: [300, 0] },
  "cache-aside": { 10: [10, 2], 100: [100, 4] },
  leaderboard: { 10: [20, 44], 100: [200, 408] },
  "line-streams": { 10: [30, 204], 100: [300, 2_008] },
  "rate-limiting": { 10: [11, 35], 100: [101, 307] },
};

const IMPORTS: Costs = {
  "coordinator-ring": { 10: [22, 314], 100: [202, 3_105] },
  "quorum-consistency": { 10: [20, 384], 100: [200, 3_807] },
  "sharding-replica": { 10: [22, 500], 100: [202, 1_404] },
  "bloom-sstable": { 10: [30, 0], 100: [300, 0] },
  "cache-aside": { 10: [20, 10], 100: [200, 100] },
  leaderboard: { 10: [60, 195], 100: [600, 1_909] },
  "line-streams": { 10: [40, 200], 100: [400, 2_000] },
  "rate-limiting": { 10: [40, 140], 100: [400, 1_400] },
};

const WRITES: Readonly<Record<ExportablePattern, (kv: Client) => Promise<unknown>>> = {
  "coordinator-ring": (kv) => kv.ring.set("a", 1),
  "quorum-consistency": (kv) => kv.quorum.set("a", 1),
  "sharding-replica": (kv) => kv.shards.set("a", 1),
  "bloom-sstable": (kv) => kv.store("notes").set("a", 1),
  "cache-aside": (kv) => kv.items.set("a", 1),
  leaderboard: (kv) => kv.leaderboard("sales", { mode: "best" }).submit("ann", 1),
  "line-streams": (kv) =>
    kv.request("PUT /line-streams/topics/{topic}", {
      path: { topic: "a" },
      body: { partitions: 1 },
    }),
  "rate-limiting": (kv) =>
    kv.request("PUT /rate-limiting/policies/{policy}", {
      path: { policy: "a" },
      body: { algorithm: "gcra", limit: 1, windowMs: 1_000, onError: "closed" },
    }),
};

beforeAll(async () => {
  const target = await startTarget("service", {
    UPSTASH_REDIS_REST_URL: redis.url,
    UPSTASH_REDIS_REST_TOKEN: redis.token,
    DATABASE_URL: postgres.databaseUrl,
  });
  url = (await target.ready).origin;
  return () => target.dispose();
});

const tenantsFrom = (start: number, end: number) =>
  Array.from({ length: end - start }, (_, at) => `t${start + at}`);

const write = (tenants: readonly string[], patterns: readonly ExportablePattern[]) =>
  forEachConcurrently(tenants, 8, async (tenant) => {
    const kv = createClient({ url, key: OPERATOR_KEY, tenant, deadlineMs: 50_000 });
    for (const pattern of patterns) await WRITES[pattern](kv);
  });

async function measure(
  file: string,
  work: (backup: ReturnType<typeof backupOptions>) => Promise<unknown>,
): Promise<Cost> {
  let requests = 0;
  const backup = backupOptions(url, join(folder, file), (address, init) => {
    if (new URL(address).pathname !== "/tenants") requests += 1;
    return fetch(address, init);
  });
  const commands = await countCommands(direct, () => work(backup));
  return [requests, commands];
}

/**
 * Scripts that Redis has yet to cache, retries and maintenance only add to a cost, so it is measured up to four times. The
 * commands may be slightly off, as a scan may take a page more or less.
 */
async function expectCost([requests, commands]: Cost, run: (attempt: number) => Promise<Cost>) {
  const isPinned = (cost: Cost) =>
    cost[0] === requests && Math.abs(cost[1] - commands) <= Math.max(3, 0.02 * commands);
  const costs = [await run(0)];
  while (costs.length < 4 && !costs.some(isPinned)) costs.push(await run(costs.length));
  expect(costs.some(isPinned), JSON.stringify(costs)).toBe(true);
}

const exportCost = (pattern: ExportablePattern, file: string, tenants: number) =>
  measure(file, async (backup) => {
    await exportAll({ ...backup, patterns: [pattern] });
    expect(Object.keys(countRecords(backup))).toHaveLength(tenants);
  });

describe.for([10, 100] as const)("the export of %i tenants", { timeout: 180_000 }, (count) => {
  beforeAll(() => write(tenantsFrom(count === 10 ? 0 : 10, count), EXPORTABLE_PATTERNS), 180_000);

  it.for(EXPORTABLE_PATTERNS)("has a pinned cost in %s", (pattern) =>
    expectCost(EXPORTS[pattern][count], (attempt) =>
      exportCost(pattern, `${pattern}-${count}-${attempt}`, count),
    ),
  );
});

describe("tenants that have only a store", { timeout: 180_000 }, () => {
  beforeAll(() => write(tenantsFrom(100, 110), ["bloom-sstable"]));
  const others = EXPORTABLE_PATTERNS.filter((name) => !/sstable|limiting/.test(name));

  it.for(others)("add nothing to the export of %s", (pattern) =>
    expectCost(EXPORTS[pattern][100], (attempt) =>
      exportCost(pattern, `${pattern}-idle-${attempt}`, 100),
    ),
  );
});

describe.for([10, 100] as const)("the import of %i tenants", { timeout: 180_000 }, (count) => {
  it.for(EXPORTABLE_PATTERNS)("has a pinned cost in %s", (pattern) =>
    expectCost(IMPORTS[pattern][count], (attempt) =>
      measure(`${pattern}-${count}-0`, async (backup) => {
        // Each run restores into new tenants, because deleting the data would start background work.
        const clientOf = (tenant?: string) =>
          backup.clientOf(tenant && `${tenant}-${count}-${attempt}`);
        expect(await importAll({ ...backup, clientOf })).toMatchObject({ isComplete: true });
      }),
    ),
  );
});

it("pins at most eleven times the cost for ten times the tenants", () => {
  for (const { 10: few, 100: many } of [EXPORTS, IMPORTS].flatMap((one) => Object.values(one))) {
    expect(many[0]).toBeLessThanOrEqual(11 * few[0]);
    expect(many[1]).toBeLessThanOrEqual(11 * few[1]);
  }
});
