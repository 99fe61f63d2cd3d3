/**
 * @module
 * Runs the commands of docs/backups.md on a local stack, and the drill of docs/recovery.md, in which the main Redis is
 * emptied under traffic.
 */

import { execFile } from "node:child_process";
import { hash } from "node:crypto";
import { once } from "node:events";
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { parseEnv, promisify } from "node:util";
import { afterAll, beforeAll, describe, it, onTestFinished, vi } from "vitest";
import { type Client, createClient } from "../../../shared/client/index.ts";
import { withCachedBody } from "../../../shared/kernel/json/lossless-numbers.ts";
import { devVarsFile } from "../../stack/supervisor/worker/worker-bindings.ts";
import { addressOf } from "../../testing/address-of.ts";
import { freeBases, type StartedStack, startStack } from "../../testing/processes/started-stack.ts";
import { startWorkerProcesses } from "../../testing/processes/worker-processes.ts";
import { useTempDir } from "../../testing/temp-dir.ts";
import { clearApp } from "../dev/app-file.ts";
import { findService } from "../target/find-service.ts";
import type { BackupOptions } from "./backup-folder.ts";
import { exportAll } from "./export-all.ts";
import { importAll } from "./import-all.ts";

const folder = useTempDir();
const PAGES = ["backups.md", "recovery.md"]
  .map((page) => readFileSync(join(import.meta.dirname, "../../../docs", page), "utf8"))
  .join("\n");
let running: StartedStack;

beforeAll(async () => {
  running = await startStack({ bases: await freeBases(), dataDir: join(folder, "data") });
});

afterAll(async () => {
  running.process.kill("SIGINT");
  if (running.process.exitCode === null) await once(running.process, "exit");
});

/** These are the only responses whose body an export reads twice. */
const isList = (url: string) => /\/(items|top)\?/.test(url);

/** Paths that respond with the given problem instead. */
interface Refused {
  readonly path: string;
  readonly detail: string;
  readonly code?: string;
  readonly missingSetting?: string;
}

const clientOf = (tenant = "main", refused?: Refused): Client =>
  createClient({
    ...addressOf(running.stack),
    async fetch(url, init) {
      if (refused && url.includes(refused.path)) {
        const problem = { code: "not_configured", status: 503, retryable: false, ...refused };
        return Response.json(problem, {
          status: 503,
          headers: { "Content-Type": "application/problem+json" },
        });
      }
      const headers = { ...init.headers, "Kv-Tenant": tenant };
      return await fetch(url, { ...init, headers }).then((reply) =>
        isList(url) ? withCachedBody(reply) : reply,
      );
    },
  });

/** Runs the first command below a heading of the pages, and returns its output. */
async function follow(heading: string): Promise<string> {
  const section = PAGES.slice(PAGES.indexOf(`## ${heading}`));
  const [, name, line = ""] = /npx edge-kv-patterns (\w+) (.*)/.exec(section) ?? [];
  const { url, key } = running.stack;
  const args = line.replace("https://app.example.com", url).split(" ");
  const options = { cwd: folder, env: { ...process.env, KV_KEY: key } };
  const script = join(import.meta.dirname, `${name}.ts`);
  return (await promisify(execFile)(process.execPath, [script, ...args], options)).stderr;
}

const backupIn = (name: string, more: Partial<BackupOptions> = {}): BackupOptions => ({
  file: join(folder, name),
  copy: name,
  clientOf,
  tenants: null,
  patterns: null,
  log() {},
  onProgress() {},
  signal: new AbortController().signal,
  ...more,
});

function editIndex(name: string, fields: object): void {
  const file = join(folder, name, "backup.json");
  writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, "utf8")), ...fields }));
}

/** Copies one tenant's boards from a backup, in the format of a version that did not record resets. */
function copyAsLegacy(from: string, to: string): void {
  cpSync(join(folder, from), join(folder, to), { recursive: true });
  const [listed] = JSON.parse(readFileSync(join(folder, to, "backup.json"), "utf8")).files;
  const file = join(folder, to, listed.tenant, "leaderboard.jsonl");
  const text = readFileSync(file, "utf8").replace(/,"resetAt":\d+/, "");
  writeFileSync(file, text);
  editIndex(to, { recordsResets: undefined, files: [{ ...listed, sha256: hash("sha256", text) }] });
}

const SUMS = { order: "desc", mode: "increment", tie: "earliest" } as const;
const LATEST = { from: "latest", visibilityMs: 60_000, maxDeliveries: 5 } as const;
const POLICY = { algorithm: "gcra", limit: 5, windowMs: 1_000, onError: "closed" } as const;
const keysOf = (kv: Client) => [
  kv.ring,
  kv.quorum,
  kv.shards,
  kv.store("Notes"),
  kv.store("notes"),
  kv.items,
];
const scoresOf = async (kv: Client, board: string) =>
  (await kv.leaderboard(board).top()).entries.map(({ member, score }) => `${member} ${score}`);

describe("a backup", () => {
  let exportSaid: string;

  beforeAll(async () => {
    const kv = clientOf();
    for (const [at, keys] of keysOf(kv).entries()) {
      await Promise.all(["lost", "newer"].map((key) => keys.set(key, at)));
    }
    for (const mode of ["increment", "best", "set"] as const) {
      await kv.leaderboard(mode, { ...SUMS, mode }).submitAll([
        { member: "ann", score: 100 },
        { member: "ben", score: 50 },
      ]);
    }
    await kv.rateLimit("api", POLICY).check("ann");
    const topic = "orders";
    await kv.request("PUT /line-streams/topics/{topic}", {
      path: { topic },
      body: { partitions: 2, maxLength: 9_000 },
    });
    for (const group of ["mails", "bills", "audit"])
      await kv.topic(topic).group(group, LATEST).deadLetters();
    // None of these has an API key.
    await clientOf("of-board").leaderboard("arena", SUMS).submit("cid", 7);
    await clientOf("of-policy").rateLimit("api", POLICY).check("cid");
    await clientOf("of-store").store("notes").set("a", 1);
    await clientOf("Of:item").items.set("a", 1);
    await kv.topic("unread").send(1);
    await kv.topic("unread").send(2, { delayMs: 3_600_000 });
    exportSaid = await follow("Make a backup");
  });

  it("lists what it excludes", ({ expect }) => {
    expect(exportSaid).toContain("topic unread are not exported: 1 waiting, 1 delayed.");
    expect(exportSaid).not.toContain("topic orders");
    expect(exportSaid).toMatch(/Not included in a backup:.*messages.*sessions/s);
    expect(exportSaid).not.toMatch(/old version|used since/);
  });

  it("includes every tenant, and restores missing data without replacing newer data", async ({
    expect,
  }) => {
    const kv = clientOf();
    const others = [clientOf("of-store").store("notes"), clientOf("Of:item").items];
    await Promise.all(
      keysOf(kv).flatMap((keys) => [keys.delete("lost"), keys.set("newer", "since")]),
    );
    await Promise.all(others.map((keys) => keys.delete("a")));
    const output: string[] = [];
    const { text } = await importAll(
      backupIn("backup", { isMerging: true, log: (line) => output.push(line) }),
    );
    expect(output.join("\n")).toMatch(/cache-aside of tenant main: 1 record .*: "newer"/);
    expect(text).toMatch(/were written, and 6 were left as they were\. 11 were merged/);
    expect(text.match(/(?<=^ {2})\S+(?=: )/gm)).toEqual([
      "Of:item",
      "main",
      "of-board",
      "of-policy",
      "of-store",
    ]);
    for (const [at, keys] of keysOf(kv).entries()) {
      expect([await keys.get("lost"), await keys.get("newer")]).toEqual([at, "since"]);
    }
    expect(await Promise.all(others.map((keys) => keys.get("a")))).toEqual([1, 1]);
    expect(await scoresOf(kv, "increment")).toEqual(["ann 100", "ben 50"]);
  });

  it("adds its scores to a board that was reset later, even if an earlier version made the backup", async ({
    expect,
  }) => {
    const kv = clientOf("resets");
    const board = kv.leaderboard("season", SUMS);
    const path = { board: "season" };
    const resetAndScore = async (score: number) => {
      await kv.request("POST /leaderboard/boards/{board}/reset", { path });
      await board.submit("ada", score);
    };
    const adapterOptions = { tenants: ["resets"], patterns: ["leaderboard"] } as const;
    const restored = async (name: string) => {
      await importAll(backupIn(name, { ...adapterOptions, isMerging: true }));
      return await scoresOf(kv, "season");
    };
    await board.submit("ada", 70);
    await exportAll(backupIn("never-reset", adapterOptions));
    await resetAndScore(4_200);
    await exportAll(backupIn("reset", adapterOptions));
    copyAsLegacy("reset", "legacy");
    // The clock of the machine that made a backup must not matter.
    editIndex("never-reset", { createdAt: "2999-01-01T00:00:00Z" });
    for (const name of ["reset", "legacy"]) expect(await restored(name)).toEqual(["ada 4200"]);
    for (const [name, score] of Object.entries({
      reset: 4_205,
      legacy: 4_205,
      "never-reset": 75,
    })) {
      await resetAndScore(5);
      expect([await restored(name), await restored(name)].flat()).toEqual([
        `ada ${score}`,
        `ada ${score}`,
      ]);
    }
    // The service still remembers that this backup was added.
    await kv.request("DELETE /leaderboard/boards/{board}/members/{member}", {
      path: { ...path, member: "ada" },
    });
    expect(await restored("never-reset")).toEqual(["ada 70"]);
  });

  it("fails on an unreadable pattern, unless that pattern has no database", async ({ expect }) => {
    const without = (detail: string, fields = {}) =>
      backupIn("part", {
        tenants: ["main"],
        patterns: ["rate-limiting", "cache-aside"],
        clientOf: (tenant) => clientOf(tenant, { path: "/cache-aside", detail, ...fields }),
      });
    await expect(exportAll(without("DATABASE_URL is malformed."))).rejects.toThrow(
      /^cache-aside of tenant main: .* No backup was written/,
    );
    expect(existsSync(join(folder, "part"))).toBe(false);
    await expect(importAll(backupIn("part.partial"))).rejects.toThrow("is not a complete backup");
    expect(
      await exportAll(without("DATABASE_URL is not set.", { missingSetting: "DATABASE_URL" })),
    ).toMatchObject({
      isComplete: true,
    });
    expect(readdirSync(join(folder, "part", "main"))).toEqual(["rate-limiting.jsonl"]);
  });

  it("recognizes a missing database by missingSetting, whatever the text", async ({ expect }) => {
    const without = (missingSetting: string) =>
      backupIn(missingSetting, {
        tenants: ["main"],
        patterns: ["rate-limiting", "cache-aside"],
        clientOf: (tenant) =>
          clientOf(tenant, { path: "/cache-aside", detail: "No.", missingSetting }),
      });
    expect(await exportAll(without("DATABASE_URL"))).toMatchObject({ isComplete: true });
    await expect(exportAll(without("UPSTASH_REDIS_REST_TOKEN"))).rejects.toThrow("No backup");
  });

  it("fails if Redis has a token but no URL", async ({ expect }) => {
    const bindings = parseEnv(readFileSync(devVarsFile(join(folder, "data")), "utf8"));
    const { API_KEYS = "" } = bindings;
    const workers = await startWorkerProcesses({ API_KEYS, UPSTASH_REDIS_REST_TOKEN: "token" }, [
      {},
    ]);
    onTestFinished(workers.stop);
    const backup = backupIn("half", {
      tenants: ["main"],
      patterns: ["leaderboard"],
      clientOf: () => createClient({ url: workers.urls[0] ?? "", key: running.stack.key }),
    });
    await expect(exportAll(backup)).rejects.toThrow(
      /REST_URL is not set\..* No backup was written/,
    );
  });

  it("includes only the patterns of a tooling mount", async ({ expect }) => {
    const databases = { redis: true, postgres: true };
    const mount = {
      patterns: ["rate-limiting"],
      instance: "local",
      version: "0.2.0",
      tenant: "main",
      scopes: [],
      databases,
    } as const;
    // Only other tenants have stores.
    const missingSettings = new Map([["cache-aside", "DATABASE_URL"] as const]);
    await exportAll(backupIn("mounted", { tenants: ["of-policy"], mount, missingSettings }));
    expect(readdirSync(join(folder, "mounted", "of-policy"))).toEqual(["rate-limiting.jsonl"]);
    await expect(importAll(backupIn("backup", { mount }))).rejects.toThrow(
      "mount does not list leaderboard",
    );
  });

  it.for([
    ["export.ts", "--all"],
    ["import.ts", "--all"],
    ["../smoke/main.ts"],
    ["../console/main.ts"],
  ])(
    "%s does not use the stack in a project with its own Worker",
    async ([script = "", ...args], { expect }) => {
      const cwd = mkdtempSync(join(folder, "project-"));
      writeFileSync(join(cwd, "wrangler.jsonc"), "{}");
      const line = [join(import.meta.dirname, script), ...args, "--data", join(folder, "data")];
      await expect(promisify(execFile)(process.execPath, line, { cwd })).rejects.toMatchObject({
        code: 2,
        stderr: expect.stringMatching(`its own Worker.*--target ${running.stack.url}`),
      });
    },
  );

  it("does not use the stack where dev has run a Worker from another folder", ({ expect }) => {
    const data = mkdtempSync(join(folder, "app-"));
    cpSync(join(folder, "data", "stack.json"), join(data, "stack.json"));
    const find = () => findService({ target: null, key: null, data });
    expect(find().url).toBe(running.stack.url);
    clearApp(data);
    expect(find).toThrow("its own Worker");
  });

  it("explains how to pass a missing API key", async ({ expect }) => {
    const line = [join(import.meta.dirname, "export.ts"), "--all", "--target", running.stack.url];
    const args = [...line, "--data", join(folder, "no-stack")];
    await expect(promisify(execFile)(process.execPath, args, { env: {} })).rejects.toMatchObject({
      code: 2,
      stderr: "The API key is missing. Pass it with --key, or set KV_KEY.\n",
    });
  });

  it("of a misspelled tenant is an error", async ({ expect }) => {
    const backup = backupIn("typo", { tenants: ["mian"], patterns: ["rate-limiting"] });
    await expect(exportAll(backup)).rejects.toThrow("No data was found for the tenant mian");
    expect(existsSync(backup.file)).toBe(false);
  });

  it("is not restored if one of its files has changed", async ({ expect }) => {
    cpSync(join(folder, "backup"), join(folder, "changed"), { recursive: true });
    appendFileSync(join(folder, "changed/main/bloom-sstable/notes.jsonl"), "\n");
    await expect(importAll(backupIn("changed"))).rejects.toThrow(
      /notes\.jsonl is missing or has changed/,
    );
  });

  it("restores the other patterns when one fails", async ({ expect }) => {
    await clientOf().ring.delete("lost");
    const refused = { path: "/leaderboard", detail: "UPSTASH_REDIS_REST_URL is not set." };
    const backup = backupIn("backup", {
      patterns: ["coordinator-ring", "leaderboard"],
      isMerging: true,
      clientOf: (tenant) => clientOf(tenant, refused),
    });
    await expect(importAll(backup)).rejects.toThrow(
      "run the command again with --pattern leaderboard.",
    );
    expect(await clientOf().ring.get("lost")).toBe(0);
  });

  it("reports a damaged store, and restores the other stores", async ({ expect }) => {
    await clientOf().store("notes").delete("lost");
    const refused = { path: "/stores/Notes/", code: "corrupt", detail: "It is damaged." };
    const damaged: Partial<BackupOptions> = {
      patterns: ["bloom-sstable"],
      isMerging: true,
      clientOf: (tenant) => clientOf(tenant, refused),
    };
    const named = "bloom-sstable, store Notes, of tenant main: It is damaged.";
    await expect(importAll(backupIn("backup", damaged))).rejects.toThrow(named);
    expect(await clientOf().store("notes").get("lost")).toBe(4);
    await expect(exportAll(backupIn("damaged", damaged))).rejects.toThrow(named);
  });

  it("restores an emptied main Redis under traffic, and no group skips a message", async ({
    expect,
  }) => {
    const kv = clientOf();
    const orders = kv.topic<number>("orders");
    const stop = new AbortController();
    const received = {
      mails: new Set<number>(),
      bills: new Set<number>(),
      audit: new Set<number>(),
    };
    const consume = (group: keyof typeof received, definition?: typeof LATEST) =>
      orders.group(group, definition).consume(({ payload }) => received[group].add(payload), {
        parallel: 20,
        signal: stop.signal,
        // Receipts from before the restore are no longer valid.
        onError() {},
      });
    // This consumer runs throughout the test.
    const consumers = [consume("audit", LATEST)];
    await orders.send(-1);
    await vi.waitFor(() => expect(received.audit.delete(-1)).toBe(true), PATIENT);
    const { faults, key } = running.stack;
    await fetch(`${faults.url}/processes/main/wipe`, {
      method: "POST",
      headers: { Authorization: `Bearer ${key}` },
    });
    const accepted: number[] = [];
    const sell = async () => {
      await orders.send(accepted.length, { key: `customer-${accepted.length % 7}` });
      accepted.push(accepted.length);
      await kv.leaderboard("increment", SUMS).submit("ann", 1);
    };
    // The producer recreates the topic. Then a consumer recreates its group, which starts after these messages.
    for (const _ of [1, 2, 3]) await sell();
    for (const mode of ["best", "set"] as const) {
      await kv.leaderboard(mode, { ...SUMS, mode }).submitAll([
        { member: "ann", score: 1 },
        { member: "ben", score: 60 },
      ]);
    }
    await orders.group("mails", LATEST).deadLetters();
    await sell();
    // This consumer holds a message while its group is rewound.
    await kv.request("POST /line-streams/topics/{topic}/groups/{group}/poll", {
      path: { topic: "orders", group: "mails" },
      body: { consumer: "slow", max: 1, waitMs: 0 },
    });
    consumers.push(consume("mails", LATEST));

    let isRestored = false;
    const restoring = follow("The main Redis is empty").finally(() => {
      isRestored = true;
    });
    while (!isRestored && accepted.length < SALES_MAX) await sell();
    expect(await restoring).toContain("orders exists with 4 partitions instead of 2");
    expect(await restoring).toMatch(
      /Not included in a backup:.*tenant main, so it gets 404 for the records of of-board, of-policy\./s,
    );
    await sell();
    consumers.push(consume("bills"));
    const counts = () =>
      expect(Object.values(received).map(({ size }) => accepted.length - size)).toEqual([0, 0, 0]);
    await vi.waitFor(counts, PATIENT);
    stop.abort();
    await Promise.all(consumers);

    // A second restore adds nothing, and redelivers nothing.
    await importAll(
      backupIn("backup", {
        tenants: ["main"],
        patterns: ["leaderboard", "line-streams"],
        isMerging: true,
      }),
    );
    const { groups } = await orders.stats();
    const held = groups.flatMap(({ consumers }) => consumers).filter(({ pending }) => pending > 0);
    expect([groups.map(({ lag, pending }) => lag + pending), held]).toEqual([[0, 0, 0], []]);
    expect(await scoresOf(kv, "increment")).toEqual([`ann ${100 + accepted.length}`, "ben 50"]);
    expect(await scoresOf(kv, "best")).toEqual(["ann 100", "ben 60"]);
    expect(await scoresOf(kv, "set")).toEqual(["ben 60", "ann 1"]);
    expect(await scoresOf(clientOf("of-board"), "arena")).toEqual(["cid 7"]);
    expect(await clientOf("of-policy").rateLimit("api").check("cid")).toMatchObject({ limit: 5 });
    const topic = await kv.request("GET /line-streams/topics/{topic}", {
      path: { topic: "orders" },
    });
    expect(topic.data?.maxLength).toBe(9_000);
  });
});

const PATIENT = { timeout: 30_000 };

/** Keeps the test cheap even if the import is slow. */
const SALES_MAX = 200;
