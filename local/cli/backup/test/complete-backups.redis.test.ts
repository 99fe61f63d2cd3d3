/** `export --all` and `import --all` either have a complete result, or fail. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { type Client, createClient } from "../../../../shared/client/index.ts";
import { withCachedBody } from "../../../../shared/kernel/json/lossless-numbers.ts";
import { useTestNodes, useTestStores } from "../../../testing/stores/use-test-stores.ts";
import { createTempDir } from "../../../testing/temp-dir.ts";
import { BackupIndex, type BackupOptions } from "../backup-folder.ts";
import { exportAll } from "../export-all.ts";
import { importAll } from "../import-all.ts";
import { EXPORTABLE_PATTERNS } from "../patterns/patterns.ts";
import { restoreMarker } from "../restore-marker.ts";
import { OPERATOR_KEY, startTarget } from "./start-target.ts";

const NODES = ["node-1", "node-2", "node-3"];
const { redis, postgres } = useTestStores("redis", "postgres");
const nodes = useTestNodes(NODES);
let url: string;

beforeAll(async () => {
  const target = await startTarget("service", {
    UPSTASH_REDIS_REST_URL: redis.url,
    UPSTASH_REDIS_REST_TOKEN: redis.token,
    DATABASE_URL: postgres.databaseUrl,
    REDIS_NODES: JSON.stringify(
      NODES.map((id) => ({ id, role: "voter", ...nodes.databases.get(id) })),
    ),
  });
  url = (await target.ready).origin;
  return () => target.dispose();
});

type BeforeRequest = (address: URL, method?: string) => unknown;

const clientOf = (tenant = "main", before?: BeforeRequest) =>
  createClient({
    url,
    key: OPERATOR_KEY,
    tenant,
    deadlineMs: 50_000,
    async fetch(address, init) {
      await before?.(new URL(address), init.method);
      return await withCachedBody(await fetch(address, init));
    },
  });

const backupOf = (options: Partial<BackupOptions>): BackupOptions => ({
  file: join(createTempDir(), "backup"),
  copy: "",
  clientOf,
  tenants: null,
  patterns: null,
  log() {},
  onProgress() {},
  signal: new AbortController().signal,
  ...options,
});

const readIndex = ({ file }: BackupOptions) =>
  BackupIndex.parse(JSON.parse(readFileSync(join(file, "backup.json"), "utf8")));

async function exported(options: Partial<BackupOptions>): Promise<BackupOptions> {
  const backup = backupOf(options);
  expect(await exportAll(backup)).toMatchObject({ isComplete: true });
  return backup;
}

interface Records {
  set(name: string, value: number): Promise<unknown>;
  delete(name: string): Promise<unknown>;
}

const BOARD = { order: "desc", mode: "set", tie: "earliest" } as const;

const RECORDS = {
  "coordinator-ring": (kv) => kv.ring,
  "quorum-consistency": (kv) => kv.quorum,
  "sharding-replica": (kv) => kv.shards,
  "bloom-sstable": (kv) => kv.store("notes"),
  "cache-aside": (kv) => kv.items,
  leaderboard: (kv) => ({
    set: (board, score) => kv.leaderboard(board, BOARD).submit("ann", score),
    delete: (board) => kv.request("DELETE /leaderboard/boards/{board}", { path: { board } }),
  }),
  "line-streams": (kv) => ({
    set: (topic, value) =>
      kv.request("PUT /line-streams/topics/{topic}", {
        path: { topic },
        body: { partitions: 1, maxLength: value * 1_000 },
      }),
    delete: (topic) => kv.request("DELETE /line-streams/topics/{topic}", { path: { topic } }),
  }),
  "rate-limiting": (kv) => ({
    set: (policy, limit) =>
      kv.request("PUT /rate-limiting/policies/{policy}", {
        path: { policy },
        body: { algorithm: "gcra", limit, windowMs: 1_000, onError: "closed" },
      }),
    delete: (policy) => kv.request("DELETE /rate-limiting/policies/{policy}", { path: { policy } }),
  }),
} satisfies Record<string, (kv: Client) => Records>;

describe("a restore", () => {
  it.for(EXPORTABLE_PATTERNS)("of %s needs --merge only for data in use", async (pattern) => {
    const records: Records = RECORDS[pattern](clientOf(pattern));
    const selection = { tenants: [pattern], patterns: [pattern] };
    const checksum = async () => readIndex(await exported(selection)).files[0]?.sha256;
    const count = async () => readIndex(await exported(selection)).files[0]?.records;
    const expectSkipped = async () => {
      const before = await checksum();
      await expect(importAll(backup)).rejects.toThrow(
        new RegExp(`^Skipped ${pattern}.*--merge`, "s"),
      );
      expect(await checksum()).toBe(before);
    };
    for (const name of ["a", "b"]) await records.set(name, 1);
    const store = pattern === "bloom-sstable" ? "notes" : undefined;
    const backup = { ...(await exported(selection)), store };
    const total = readIndex(backup).files[0]?.records;

    for (const name of ["a", "b"]) await records.delete(name);
    expect(await importAll(backup)).toMatchObject({ isComplete: true });
    expect(await count()).toBe(total);
    expect((await importAll(backup)).text).toContain(`0 records were written, and ${total} were`);

    await records.set("a", 2);
    await expectSkipped();
    await records.set("a", 1);
    await records.delete("b");
    await expectSkipped();
    expect(await importAll({ ...backup, isMerging: true })).toMatchObject({ isComplete: true });
    expect(await count()).toBe(total);
  });

  /** A store of 600 balances, which has been backed up and then cleared, so that the import must name it. */
  async function loseBank(tenant: string) {
    const bank = clientOf(tenant).store("bank");
    const keys = Array.from({ length: 600 }, (_, at) => `${1_000 + at}`);
    await bank.batch(keys.map((key) => ({ put: { key, value: 50 } })));
    const saved = await exported({ tenants: [tenant], patterns: ["bloom-sstable"] });
    const backup = { ...saved, store: "bank" };
    await bank.clear();
    const interrupt = async () => {
      const stop = new AbortController();
      const stopped = { ...backup, signal: stop.signal, onProgress: () => stop.abort() };
      expect(await importAll(stopped)).toMatchObject({ isComplete: false });
      expect(await bank.getMany(["1000", "1599"])).toEqual([50, null]);
    };
    return { bank, backup, keys, interrupt };
  }

  it("continues after an interruption, even if restored keys have changed", async () => {
    const { bank, backup, interrupt } = await loseBank("interrupted");
    await interrupt();
    await bank.set("1000", 51);
    expect(await importAll(backup)).toMatchObject({ isComplete: true });
    expect(await bank.getMany(["1000", "1599"])).toEqual([51, 50]);
    expect(existsSync(`${backup.file}.restoring`)).toBe(false);
  });

  it("continues without reviving a key that was deleted meanwhile", async () => {
    const { bank, backup, interrupt } = await loseBank("revoked");
    await interrupt();
    await bank.delete("1000");
    await importAll(backup);
    expect(await bank.getMany(["1000", "1599"])).toEqual([null, 50]);
  });

  it("neither revives nor names the keys that change while it continues", async () => {
    const { bank, backup, interrupt } = await loseBank("continued");
    await interrupt();
    let writes = 0;
    const change: BeforeRequest = async (_, method) => {
      if (method !== "POST") return;
      await bank.delete("1000");
      if (++writes > 1 && (await bank.get("1300")) !== null) await bank.set("1300", 51);
    };
    await importAll({ ...backup, clientOf: (tenant) => clientOf(tenant, change) });
    expect(await bank.getMany(["1000", "1300", "1599"])).toEqual([null, 51, 50]);
  });

  it("does not continue after a merge has taken over", async () => {
    const { bank, backup, interrupt } = await loseBank("overtaken");
    await interrupt();
    const stop = new AbortController();
    const onProgress = (records: number) => {
      if (records > 300) stop.abort();
    };
    await importAll({ ...backup, isMerging: true, signal: stop.signal, onProgress });
    expect(await bank.get("1300")).toBe(50);
    await bank.delete("1300");
    await expect(importAll(backup)).rejects.toThrow("Skipped bloom-sstable, store bank");
    expect(await bank.get("1300")).toBeNull();
  });

  it.for(["rate-limiting", "line-streams"] as const)(
    "of %s does not continue over a live definition",
    async (pattern) => {
      const tenant = `redefined-${pattern}`;
      const records: Records = RECORDS[pattern](clientOf(tenant));
      await records.set("a", 1);
      const backup = await exported({ tenants: [tenant], patterns: [pattern] });
      await records.delete("a");
      const [file] = readIndex(backup).files;
      if (file !== undefined) restoreMarker(backup, file).write({ lines: 0, cleanLines: 0 });
      await records.set("a", 2);
      await expect(importAll(backup)).rejects.toThrow(`Skipped ${pattern}`);
    },
  );

  it.for(["during", "between"])("fails if a write %s its runs keeps a key out", async (when) => {
    const { bank, backup, interrupt } = await loseBank(when);
    if (when === "between") await interrupt();
    const pay: BeforeRequest = ({ pathname }) => pathname.endsWith("/batch") && bank.set("1599", 1);
    const paying = { ...backup, clientOf: (tenant?: string) => clientOf(tenant, pay) };
    await expect(importAll(paying)).rejects.toThrow(/1 record has a live value .*: "1599"\./);
    expect(await bank.getMany(["1598", "1599"])).toEqual([50, 1]);
  });

  it("names the keys whose newer value a merge has kept", async () => {
    const { bank, backup, keys } = await loseBank("merged");
    const lines: string[] = [];
    const merge = () => importAll({ ...backup, isMerging: true, log: (line) => lines.push(line) });
    await bank.set("1000", 50);
    await bank.set("1001", 1);
    await merge();
    expect(lines.at(-1)).toMatch(/store bank.*differs from it: "1000", "1001"\.$/);
    await bank.batch(keys.slice(0, 30).map((key) => ({ put: { key, value: 1 } })));
    await merge();
    const file = /30 records .* are in (.*)\.$/.exec(`${lines.at(-1)}`)?.[1] ?? "";
    expect(JSON.parse(`[${readFileSync(file, "utf8").trim().split("\n")}]`)).toEqual(
      keys.slice(0, 30),
    );
  });

  it.for([
    ["torn", { snapshot: false }, "without a snapshot"],
    ["gaps", { gaps: ["Something is missing."] }, "Something is missing."],
  ] as const)("of a %s file is carried out, and fails", async ([tenant, fields, text]) => {
    const { bank, backup } = await loseBank(tenant);
    const index = readIndex(backup);
    const files = index.files.map((file) => ({ ...file, ...fields }));
    writeFileSync(join(backup.file, "backup.json"), JSON.stringify({ ...index, files }));
    await expect(importAll(backup)).rejects.toThrow(text);
    expect(await bank.get("1599")).toBe(50);
  });
});

describe("an export", () => {
  const REPLICATED = ["coordinator-ring", "quorum-consistency", "sharding-replica"] as const;

  it("reads the shards from their primaries", async () => {
    const reads: (string | null)[] = [];
    const record: BeforeRequest = ({ pathname, searchParams }) =>
      pathname.endsWith("/keys") && reads.push(searchParams.get("read"));
    await exported({
      tenants: ["main"],
      patterns: ["sharding-replica"],
      clientOf: (tenant) => clientOf(tenant, record),
    });
    expect(new Set(reads)).toEqual(new Set(["primary"]));
  });

  it("fails, and records why, if a board keeps hiding a member", async () => {
    const board = clientOf("climber").leaderboard("arena", BOARD);
    for (let from = 0; from < 1_100; from += 100) {
      const scores = Array.from({ length: 100 }, (_, at) => from + at + 10);
      await board.submitAll(scores.map((score) => ({ member: `m${score}`, score })));
    }
    const dodge: BeforeRequest = ({ pathname, searchParams }) =>
      pathname.endsWith("/top") && board.submit("m10", searchParams.has("cursor") ? 9_000 : 1);
    const backup = backupOf({
      tenants: ["climber"],
      patterns: ["leaderboard"],
      clientOf: (tenant) => clientOf(tenant, dodge),
    });
    await expect(exportAll(backup)).rejects.toThrow("arena may be missing members");
    expect(readIndex(backup).files[0]?.gaps).toHaveLength(1);
  });

  it.for(EXPORTABLE_PATTERNS)("fails if the mount leaves out data of %s", async (pattern) => {
    const tenant = `unlisted-${pattern}`;
    await RECORDS[pattern](clientOf(tenant)).set("a", 1);
    const mount = {
      patterns: EXPORTABLE_PATTERNS.filter((other) => other !== pattern),
      ...{ instance: "", version: "", tenant: "", scopes: [] },
      databases: { redis: true, postgres: true },
    };
    await expect(exportAll(backupOf({ mount, tenants: [tenant] }))).rejects.toThrow(
      `from "edge-kv-patterns/${pattern}", add it`,
    );
    await exported({ mount, tenants: ["main"] });
  });

  // Last, because the Worker remembers the outages.
  it("finds tenants that have only replicated keys while one node is down, but not two", async () => {
    for (const pattern of REPLICATED)
      await RECORDS[pattern](clientOf(`only:${pattern}`)).set("a", 1);
    nodes.faults.add({ target: "node-1", kind: "refuse" });
    const { files } = readIndex(await exported({ patterns: REPLICATED }));
    expect(
      files.filter(({ tenant, records }) => /^only|^-$/.test(tenant) && records > 0),
    ).toMatchObject(REPLICATED.map((pattern) => ({ tenant: `only:${pattern}`, pattern })));
    expect(files.map(({ tenant }) => tenant)).not.toContain("-");

    nodes.faults.add({ target: "node-2", kind: "refuse" });
    const list = (cursor: string) =>
      clientOf().request("GET /tenants", { query: { with: "ring", cursor } });
    const { data } = await list("0");
    expect((await list(`${data?.cursor}`)).error?.code).toBe("redis_unavailable");
  });
});
