import { spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { once } from "node:events";
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, it } from "vitest";
import { type Client, createClient } from "../../../shared/client/index.ts";
import { MINUTE_KEY_PREFIX } from "../../../shared/kernel/idempotency.ts";
import { addressOf } from "../../testing/address-of.ts";
import { freeBases, type StartedStack, startStack } from "../../testing/processes/started-stack.ts";
import { useTempDir } from "../../testing/temp-dir.ts";
import { type BackupOptions, getFilePath, writeIndex } from "./backup-folder.ts";
import { exportAll } from "./export-all.ts";
import type { TransferOptions } from "./export-file.ts";
import { importAll } from "./import-all.ts";
import { createKeyValueAdapter, KEY_VALUE_NAMES } from "./patterns/key-values.ts";
import { createTransfer } from "./patterns/patterns.ts";
import { replaceStores } from "./replace-stores.ts";

const folder = useTempDir();
const dataDir = join(folder, "data");
let running: StartedStack;
let client: Client;

beforeAll(async () => {
  running = await startStack({ bases: await freeBases(), dataDir });
  client = createClient(addressOf(running.stack));
});

afterAll(async () => {
  running.process.kill("SIGINT");
  if (running.process.exitCode === null) await once(running.process, "exit");
});

const storeAt = (store: string) =>
  createTransfer(client, { pattern: "bloom-sstable", store, prefix: "" });
const recordsIn = async (store: string) => {
  const place = { pattern: "bloom-sstable", store, prefix: "" } as const;
  const { lines } = await createKeyValueAdapter(client, place).read("");
  return lines.map((line) => JSON.parse(line));
};
const fileOf = (name: string) => join(folder, name);

const copying = (
  file: string,
  store: string,
  more: Partial<TransferOptions> = {},
): TransferOptions => ({
  file: fileOf(file),
  copy: store,
  onProgress: () => {},
  signal: new AbortController().signal,
  ...more,
});

const spawnCommand = (name: "export" | "import", ...args: string[]) => {
  const script = join(import.meta.dirname, `${name}.ts`);
  const pattern = args.includes("--pattern") ? [] : ["--pattern", "bloom-sstable"];
  const all = [script, ...pattern, "--data", dataDir, ...args];
  return spawnSync(process.execPath, all, { encoding: "utf8", cwd: folder });
};

const command = (...args: Parameters<typeof spawnCommand>) => {
  const { status, stderr } = spawnCommand(...args);
  const output = stderr.replaceAll(`${folder}/`, "").trimEnd().split("\n").at(-1);
  return { status, output };
};

describe("an import with repeated rows", () => {
  async function logOf(transfer: ReturnType<typeof createTransfer>, file: string, lines: string[]) {
    const output: string[] = [];
    writeFileSync(fileOf(file), lines.join("\n"));
    await transfer.importFrom(copying(file, file, { log: (text) => void output.push(text) }));
    return output;
  }

  it("rejects a member who is listed twice, unless the file is an export", async ({ expect }) => {
    const board = client.leaderboard("laps", { order: "desc", mode: "best", tie: "latest" });
    await board.submit("bob", 1);
    const target = { pattern: "leaderboard", store: "", prefix: "" } as const;
    const csv = { board: "laps", commandWith: JSON.stringify };
    const rows = ["member,score", "ann,90", "bob,50", "ann,10"];
    await expect(
      logOf(createTransfer(client, { ...target, csv }), "laps.csv", rows),
    ).rejects.toThrow(/line 4: .* The member ann is also in line 2\..* Nothing was imported/);
    const transfer = createTransfer(client, target);
    const lines = [90, 10].map((score) => JSON.stringify({ board: "laps", member: "ann", score }));
    await expect(logOf(transfer, "laps.jsonl", lines)).rejects.toThrow("is also in line 1.");
    expect(await board.rank("ann")).toBeNull();
    const definition = '{"board":"laps","order":"desc","mode":"best","tie":"latest"}';
    expect(await logOf(transfer, "laps.jsonl", [definition, ...lines])).toEqual([
      "1 row repeated a member, starting at line 3. The last row of each member counts, whatever the board's mode.",
    ]);
    expect(await board.rank("ann")).toMatchObject({ score: 10 });
  });

  it("leaves out a key whose last line has expired, however far apart its lines are", async ({
    expect,
  }) => {
    const expired = { value: "ended", expiresAt: "2020-01-01T00:00:00Z" };
    const records = [
      { key: "revoked", value: "valid" },
      { key: "renewed", ...expired },
      ...Array.from({ length: 300 }, (_, at) => ({ key: `${at}`, value: "" })),
      { key: "revoked", ...expired },
      { key: "renewed", value: "valid" },
    ];
    await logOf(
      storeAt("tokens"),
      "tokens.jsonl",
      records.map((one) => JSON.stringify(one)),
    );
    const store = client.store("tokens");
    expect([await store.get("revoked"), await store.get("renewed")]).toEqual([null, "valid"]);
  });

  it("says how many repeated a key", async ({ expect }) => {
    const lines = ["old", "new"].map((value) => JSON.stringify({ key: "a", value }));
    expect(await logOf(storeAt("repeats"), "repeats.jsonl", lines)).toEqual([
      "1 row repeated a key, starting at line 2. The last row of each key counts.",
    ]);
    expect(await client.store("repeats").get("a")).toBe("new");
  });
});

describe("exporting and importing a store", () => {
  it("copies everything even if both are interrupted", async ({ expect }) => {
    const lines = Array.from({ length: 1_200 }, (_, at) =>
      JSON.stringify({ key: `user/${at}`, value: `${at}`.repeat(20) }),
    );
    writeFileSync(fileOf("users.jsonl"), lines.join("\n"));
    const stopping = new AbortController();
    const stop = { signal: stopping.signal, onProgress: () => stopping.abort() };
    const half = await storeAt("users").importFrom(copying("users.jsonl", "users", stop));
    expect(half).toMatchObject({ isComplete: false, records: 256 });
    const written: number[] = [];
    const onProgress = (records: number) => void written.push(records);
    const rest = await storeAt("users").importFrom(copying("users.jsonl", "users", { onProgress }));
    expect(rest).toEqual({ isComplete: true, records: 1_200, expired: 0 });
    expect(written[0]).toBe(512);

    const firstPage = new AbortController();
    const started = await storeAt("users").exportTo(
      copying("copy.jsonl", "users", {
        signal: firstPage.signal,
        onProgress: () => firstPage.abort(),
      }),
    );
    expect(started).toEqual({ isComplete: false, records: 500 });
    expect(existsSync(fileOf("copy.jsonl"))).toBe(false);
    // A killed export may have written more than its progress file records.
    appendFileSync(fileOf("copy.jsonl.partial"), '{"key":"user/9');
    const ended = await storeAt("users").exportTo(copying("copy.jsonl", "users"));
    expect(ended).toMatchObject({ isComplete: true, records: 1_200 });
    const adapter = readFileSync(fileOf("copy.jsonl"), "utf8").trimEnd().split("\n");
    const keyOf = (line: string) => JSON.parse(line).key;
    expect(adapter.map(keyOf)).toEqual(lines.map(keyOf).toSorted());
    expect(existsSync(fileOf("copy.jsonl.progress"))).toBe(false);
  });

  it("starts over when a power failure has truncated the file", async ({ expect }) => {
    const lines = Array.from({ length: 600 }, (_, at) => `{"key":"${at}","value":"1"}`);
    writeFileSync(fileOf("cut.jsonl"), lines.join("\n"));
    await storeAt("cut").importFrom(copying("cut.jsonl", "cut"));
    const stopping = new AbortController();
    const stop = { signal: stopping.signal, onProgress: () => stopping.abort() };
    await storeAt("cut").exportTo(copying("short.jsonl", "cut", stop));
    truncateSync(fileOf("short.jsonl.partial"), 100);
    await storeAt("cut").exportTo(copying("short.jsonl", "cut"));
    const adapter = readFileSync(fileOf("short.jsonl"), "utf8").trimEnd().split("\n");
    expect(adapter.map((line) => JSON.parse(line).key)).toHaveLength(600);
  });

  it("starts over if the interrupted file was replaced by a different one", async ({ expect }) => {
    const fileWith = (prefix: string) =>
      writeFileSync(
        fileOf("replaced.jsonl"),
        Array.from({ length: 300 }, (_, at) => `{"key":"${prefix}${at}","value":"1"}`).join("\n"),
      );
    const stopping = new AbortController();
    const stop = { signal: stopping.signal, onProgress: () => stopping.abort() };
    fileWith("old-");
    expect(
      (await storeAt("replaced").importFrom(copying("replaced.jsonl", "replaced", stop))).records,
    ).toBe(256);
    fileWith("new-");
    expect(
      (await storeAt("replaced").importFrom(copying("replaced.jsonl", "replaced"))).records,
    ).toBe(300);
    const records = await recordsIn("replaced");
    expect(records.filter(({ key }) => key.startsWith("new-"))).toHaveLength(300);
  });

  it("preserves arbitrary bytes and content types", async ({ expect }) => {
    const lines = [
      { key: "a/b c", contentType: "text/plain", value: "\ufeffa\r\n\0" },
      { key: "binary", contentType: "image/png", valueBase64: "/wCA" },
      { key: "empty", contentType: "text/x", value: "" },
    ];
    writeFileSync(fileOf("first.jsonl"), lines.map((line) => JSON.stringify(line)).join("\n"));
    expect(command("import", "--store", "odd", "first.jsonl").status).toBe(0);
    expect(command("export", "--store", "odd")).toEqual({
      status: 0,
      output: "odd.jsonl has 3 records.",
    });
    expect(command("import", "--store", "other", "odd.jsonl")).toEqual({
      status: 0,
      output: "3 records were written.",
    });
    expect(await recordsIn("other")).toEqual(lines);
    const path = { store: "other", key: "binary" };
    const { data } = await client.request("GET /bloom-sstable/stores/{store}/keys/{key}", { path });
    expect(new Uint8Array((await data?.arrayBuffer()) ?? [])).toEqual(
      new Uint8Array([0xff, 0, 0x80]),
    );
  });

  it("preserves expiry times, and skips expired values", async ({ expect }) => {
    const expiresAt = new Date(Date.now() + 3_600_000).toISOString();
    const lines = [
      { key: "soon", value: "1", expiresAt },
      { key: "over", value: "1", expiresAt: "2020-01-01T00:00:00+01:00" },
    ];
    writeFileSync(fileOf("brief.jsonl"), lines.map((line) => JSON.stringify(line)).join("\n"));
    for (const pattern of KEY_VALUE_NAMES) {
      const store = pattern === "bloom-sstable" ? "brief" : "";
      const adapter = createTransfer(client, { pattern, store, prefix: "" });
      const imported = await adapter.importFrom(copying("brief.jsonl", pattern));
      expect(imported).toEqual({ isComplete: true, records: 1, expired: 1 });
      await adapter.exportTo(copying(`${pattern}.jsonl`, pattern));
      const again = JSON.parse(readFileSync(fileOf(`${pattern}.jsonl`), "utf8"));
      expect(again).toMatchObject({ key: "soon", value: "1" });
      const laterMs = Date.parse(again.expiresAt) - Date.parse(expiresAt);
      expect(Math.abs(laterMs)).toBeLessThan(60_000);
    }
  });

  it("accepts a hand-written file", async ({ expect }) => {
    const text =
      '{"key":"a","value":"1"}\r\n\r\n{"key":"ü","value":"日本"}\r\n{"key":"a","value":"2"}';
    const files = {
      "utf8.jsonl": Buffer.from(`\ufeff${text}`),
      "utf16.jsonl": Buffer.from(`\ufeff${text}`, "utf16le"),
    };
    for (const [name, bytes] of Object.entries(files)) {
      writeFileSync(fileOf(name), bytes);
      const store = name.replace(".jsonl", "");
      expect(command("import", "--store", store, name)).toMatchObject({ status: 0 });
      const records = await recordsIn(store);
      expect(records.map(({ key, value }) => [key, value])).toEqual([
        ["a", "2"],
        ["ü", "日本"],
      ]);
    }
  });

  it("changes nothing if a line is invalid, and reports its number", async ({ expect }) => {
    writeFileSync(fileOf("wrong.jsonl"), '{"key":"a","value":"1"}\n{"key":"b","value":1}\n');
    expect(command("import", "--store", "wrong")).toEqual({
      status: 1,
      output: "wrong.jsonl, line 2: value must be a string. Nothing was imported.",
    });
    expect(await recordsIn("wrong")).toEqual([]);
  });

  it("changes nothing if the service would reject a line", async ({ expect }) => {
    const line = (key: string) => JSON.stringify({ key, value: "1" });
    writeFileSync(fileOf("long.jsonl"), [line("a"), line("x".repeat(513))].join("\n"));
    const { status, output } = command("import", "--store", "long");
    expect(status).toBe(1);
    expect(output).toMatch(
      /^long\.jsonl, line 2: key must be 1 to 512 bytes.* Nothing was imported/,
    );
    expect(await recordsIn("long")).toEqual([]);
  });

  it("resumes only if the finished part is still in the store", async ({ expect }) => {
    const keys = Array.from({ length: 600 }, (_, at) => `${1_000 + at}`);
    writeFileSync(
      fileOf("half.jsonl"),
      keys.map((key) => `{"key":"${key}","value":"1"}`).join("\n"),
    );
    const store = client.store("half");
    let files = 0;
    /** Returns the output of the rerun command, and its record count after the first step. */
    const repeated = async (
      how: "importFrom" | "exportTo",
      change: () => Promise<unknown>,
      more: Partial<TransferOptions> = {},
    ) => {
      const file = how === "importFrom" ? "half.jsonl" : `half-${files++}.jsonl`;
      const stopping = new AbortController();
      await storeAt("half")[how](
        copying(file, "half", { signal: stopping.signal, onProgress: () => stopping.abort() }),
      );
      await change();
      const told: unknown[] = [];
      const tell = (what: unknown) => void told.push(what);
      await storeAt("half")[how](copying(file, "half", { log: tell, onProgress: tell, ...more }));
      return told.slice(0, 2).join(" ");
    };
    const nothing = async () => {};
    expect(await repeated("importFrom", nothing)).toMatch(/^Resuming at line 257\..*--anew\. 512$/);
    expect(await repeated("importFrom", nothing, { repeat: "restart" })).toBe("256 512");
    expect(await repeated("importFrom", () => store.delete("1100"))).toMatch(/starts over\. 256$/);
    expect(await repeated("importFrom", () => store.set("1100", 2))).toMatch(/starts over\. 256$/);
    expect(await store.get("1100")).not.toBe(2);
    expect(await repeated("exportTo", nothing)).toMatch(/^Resuming at line 501\..* 600$/);
    expect(await repeated("exportTo", () => store.set("1100", 3))).toMatch(/starts over\. 500$/);
    expect(await repeated("exportTo", () => store.set("1100", 4), { repeat: "unchecked" })).toMatch(
      /not checked.* 600$/,
    );
  });

  it("fails for a store that was never written, but not for an emptied store", async ({
    expect,
  }) => {
    await client.store("emptied").set("a", 1);
    await client.store("emptied").delete("a");
    const exported = (store: string) => storeAt(store).exportTo(copying(`${store}.jsonl`, store));
    await expect(exported("emptid")).rejects.toThrow(
      /^This tenant has no store emptid\. Its stores: .*emptied/,
    );
    expect(await exported("emptied")).toMatchObject({ records: 0, isComplete: true });
  });

  it("imports a file whose progress cannot be saved", async ({ expect }) => {
    writeFileSync(fileOf("fixed.jsonl"), '{"key":"a","value":"1"}');
    // Unlike a read-only folder, this also stops root.
    mkdirSync(fileOf("fixed.jsonl.progress"));
    expect(await storeAt("fixed").importFrom(copying("fixed.jsonl", "fixed"))).toMatchObject({
      isComplete: true,
      records: 1,
    });
  });

  it("says when the path is a folder or a pipe", async ({ expect }) => {
    const ring = createTransfer(client, { pattern: "coordinator-ring", store: "", prefix: "" });
    spawnSync("mkfifo", [fileOf("pipe")]);
    for (const transfer of [ring.exportTo, ring.importFrom]) {
      await expect(transfer(copying("data", ""))).rejects.toThrow("is a folder");
      await expect(transfer(copying("pipe", ""))).rejects.toThrow("is a pipe");
    }
  });

  it("reports a missing file", ({ expect }) => {
    expect(command("import", "--store", "none")).toEqual({
      status: 1,
      output: "The file none.jsonl does not exist. Check the path.",
    });
  });

  it("reports missing or invalid arguments", ({ expect }) => {
    const refused = (...args: string[]) => {
      const { status, output } = command("export", ...args);
      return [status, output];
    };
    writeFileSync(fileOf("there.jsonl"), "");
    expect(refused()).toEqual([2, "bloom-sstable needs --store NAME."]);
    expect(refused("--pattern", "leaderbord")[1]).toMatch(
      /^--pattern cannot be leaderbord\. Choose/,
    );
    expect(refused("--pattern", "session-store")[1]).toMatch(/users sign in again/);
    expect(refused("--pattern", "leaderboard", "--prefix", "a b")).toEqual([
      1,
      "query.prefix must be a prefix of a name: A-Z a-z 0-9 . _ ~ : @ -.",
    ]);
    expect(refused("--pattern", "leaderboard", "there.jsonl")).toEqual([
      1,
      "there.jsonl already exists. Delete it, or choose another file name.",
    ]);
  });
});

/** Runs before each request of a command, and may change its URL or return a response. */
type Intercept = (url: URL, headers?: RequestInit["headers"]) => unknown;

/** A tenant of its own, with a store of 600 accounts whose name needs escaping. */
async function createBank(tenant: string) {
  const connect = (intercept?: Intercept, as = tenant) =>
    createClient({
      ...addressOf(running.stack),
      deadlineMs: 50_000,
      async fetch(address, init) {
        const url = new URL(address);
        const response = await intercept?.(url, init.headers);
        if (response instanceof Response) return response;
        return await fetch(url, { ...init, headers: { ...init.headers, "Kv-Tenant": as } });
      },
    });
  const kv = connect();
  const store = kv.store("auth0|1");
  const keys = Array.from({ length: 600 }, (_, at) => `${1_000 + at}`);
  await store.batch(keys.map((key) => ({ put: { key, value: 1 } })));
  const output: string[] = [];
  const read = (path: string) => readFileSync(fileOf(path), "utf8");
  return {
    kv,
    store,
    output,
    transfer: () => store.batch([], { increments: [{ key: "1000", by: -1 }, { key: "1599" }] }),
    total: async () => sum((await store.list({ limit: 1_000 })).items),
    backup: (intercept?: Intercept, more: Partial<BackupOptions> = {}): BackupOptions => ({
      ...copying(tenant, tenant),
      clientOf: (as) => connect(intercept, as),
      tenants: [tenant],
      patterns: ["bloom-sstable"],
      log: (line) => output.push(line),
      ...more,
    }),
    exported(name = tenant) {
      const [listed] = JSON.parse(read(`${name}/backup.json`)).files;
      const lines = read(`${name}/${getFilePath(listed)}`)
        .split("\n")
        .filter(Boolean);
      return { snapshot: listed.snapshot, total: sum(lines.map((line) => JSON.parse(line))) };
    },
  };
}

const NINE_STORES = [..."bcdefghij"];

/** Holds back the requests whose path has this ending, until they are released. */
function holdRequests(ending: string) {
  let release = () => {};
  const promise = new Promise<void>((resolve) => {
    release = resolve;
  });
  const paths = new Set<string>();
  const intercept: Intercept = async ({ pathname }) => {
    if (!pathname.endsWith(ending)) return;
    paths.add(pathname);
    await promise;
  };
  return { intercept, release, count: () => paths.size };
}

const sum = (entries: readonly { value: unknown }[]) =>
  entries.reduce((total, { value }) => total + Number(value), 0);

function stopAfter(recordsMin: number): Pick<BackupOptions, "signal" | "onProgress"> {
  const stopping = new AbortController();
  return {
    signal: stopping.signal,
    onProgress: (records) => records >= recordsMin && stopping.abort(),
  };
}

describe("the backup of a store", () => {
  it.for([0, 2, 3])("is whole, or fails, after %i lost snapshots", async (losses, { expect }) => {
    const bank = await createBank(`losses-${losses}`);
    let lost = 0;
    const backup = bank.backup(async ({ searchParams }) => {
      await bank.transfer();
      if (searchParams.get("cursor") && lost++ < losses) searchParams.set("snapshot", "1");
    });
    expect(await exportAll(backup).then(() => bank.exported(), String)).toEqual(
      losses < 3
        ? { snapshot: true, total: 600 }
        : expect.stringMatching(/auth0\|1 has lost 3 snapshots.*No backup was written/),
    );
  });

  it("is retried alone after losing its snapshot beside other stores", async ({ expect }) => {
    const bank = await createBank("alone");
    for (const name of NINE_STORES) await bank.kv.store(name).set("a", 1);
    const others = holdRequests("/keys");
    // As under memory pressure, the snapshot is lost unless all other stores have finished.
    const intercept: Intercept = (url) => {
      if (!url.pathname.includes("auth0")) return others.intercept(url);
      const files = readdirSync(fileOf("alone.partial/alone/bloom-sstable"));
      const isAlone = NINE_STORES.every((name) => files.includes(`${name}.jsonl`));
      const query = url.searchParams;
      return (
        !isAlone && query.get("cursor") && query.has("snapshot") && query.set("snapshot", "999999")
      );
    };
    const exporting = exportAll(bank.backup(intercept));
    // The eighth of the others starts once the large store has given up its place.
    await expect.poll(others.count, { timeout: 30_000 }).toBe(8);
    others.release();
    await exporting;
    expect(bank.exported()).toEqual({ snapshot: true, total: 600 });
  });

  it("is not disturbed by a second export", async ({ expect }) => {
    const bank = await createBank("overlap");
    let second: unknown;
    await exportAll(
      bank.backup(async ({ searchParams }) => {
        if (searchParams.get("cursor")) second = await exportAll(bank.backup()).catch(String);
      }),
    );
    expect(second).toMatch("Another export is already writing");
    expect(bank.exported().total).toBe(600);
  });

  it.for([
    ["unfinished", ".partial", /keys\?.*cursor=[^&]/],
    ["finished", "", /policies/],
  ] as const)(
    "fails if another program truncates its %s file",
    async ([tenant, suffix, moment], { expect }) => {
      const bank = await createBank(tenant);
      const path = getFilePath({ tenant, pattern: "bloom-sstable", store: "auth0=7C1" });
      const truncate: Intercept = ({ href }) =>
        moment.test(href) && truncateSync(fileOf(`${tenant}.partial/${path}${suffix}`));
      const patterns = ["bloom-sstable", "rate-limiting"] as const;
      await expect(exportAll(bank.backup(truncate, { patterns }))).rejects.toThrow(
        "changed or deleted during the export",
      );
      await exportAll(bank.backup(undefined, { repeat: "unchecked" }));
      expect(bank.exported().total).toBe(600);
    },
  );

  it("is restored after Git or an editor has saved it, or names what is wrong", async ({
    expect,
  }) => {
    const bank = await createBank("moved");
    await exportAll(bank.backup());
    const edit = (name: string, change: (text: string) => string) =>
      writeFileSync(fileOf(`moved/${name}`), change(readFileSync(fileOf(`moved/${name}`), "utf8")));
    const path = getFilePath({ tenant: "moved", pattern: "bloom-sstable", store: "auth0=7C1" });
    for (const name of [path, "backup.json"])
      edit(name, (text) => `\ufeff${text.replaceAll("\n", "\r\n")}`);
    await bank.store.clear();
    await importAll(bank.backup(undefined, { store: "auth0=7C1" }));
    expect(await bank.total()).toBe(600);
    edit("backup.json", (text) => text.replace("sha256", "sha"));
    await expect(importAll(bank.backup())).rejects.toThrow("files[0].sha256 is missing");
    edit("backup.json", (text) => text.replace("]", ",]"));
    await expect(importAll(bank.backup())).rejects.toThrow("backup.json is not valid JSON at line");
  });

  it("resumes in its snapshot", async ({ expect }) => {
    const bank = await createBank("resumes");
    for (const more of [stopAfter(500), stopAfter(600), {}]) {
      await exportAll(bank.backup(bank.transfer, { ...more, repeat: "unchecked" }));
    }
    expect(bank.exported()).toEqual({ snapshot: true, total: 600 });
    expect(readdirSync(fileOf("resumes/resumes/bloom-sstable"))).toHaveLength(1);
  });

  it("fails, after writing its folder, if the mount leaves out a store", async ({ expect }) => {
    const bank = await createBank("unmounted");
    const databases = { redis: true, postgres: true };
    const mount = { patterns: [], instance: "", version: "", tenant: "", scopes: [], databases };
    const run = (name: string, more: Partial<BackupOptions>) =>
      exportAll(bank.backup(undefined, { file: fileOf(name), mount, patterns: null, ...more }));
    await expect(run("lacking", {})).rejects.toThrow(/tenant unmounted\. Import bloomSstable/);
    expect(existsSync(fileOf("lacking/backup.json"))).toBe(true);
    expect((await run("less", { patterns: ["rate-limiting"] })).isComplete).toBe(true);
  });

  it("is restored in batches, which keep newer writes", async ({ expect }) => {
    const bank = await createBank("batches");
    await exportAll(bank.backup());
    const restore = async (beforeBatch?: (count: number) => unknown) => {
      const calls: string[] = [];
      const { text } = await importAll(
        bank.backup(
          async ({ pathname }) => {
            if (/\/(?:idempotency-records|import)$/.test(pathname)) return;
            calls.push(basename(pathname));
            if (calls.at(-1) === "batch") await beforeBatch?.(calls.length);
          },
          { isMerging: true },
        ),
      );
      return [
        /(\d+) record(?: was|s were) written, and (\d+)/.exec(text)?.slice(1).join(" "),
        calls.join(" "),
      ];
    };
    await bank.store.clear();
    expect(await restore()).toEqual(["600 0", "batch batch batch"]);
    await bank.store.clear({ prefix: "100" });
    expect(await restore()).toEqual(["10 590", "keys batch keys batch keys keys keys keys"]);
    await bank.store.clear({ prefix: "100" });
    // This writer wins the race against every batch, so the rest is written individually.
    const [counts] = await restore((count) => bank.store.set(`100${count}`, 2));
    expect([counts, await bank.total()]).toEqual(["6 594", 604]);
  });

  it("skips each store that has changed, even if it has none of the backup's keys", async ({
    expect,
  }) => {
    const bank = await createBank("in-use");
    const [emptied, movedOn] = [bank.kv.store("emptied"), bank.kv.store("moved-on")];
    for (const store of [emptied, movedOn]) await store.set("hold", 1);
    const backup = bank.backup();
    await exportAll(backup);
    for (const store of [emptied, movedOn]) await store.delete("hold");
    await movedOn.set("booking", 1);
    await expect(importAll(backup)).rejects.toThrow(
      /^(?:Skipped .*\n){2}.*--store emptied\.\nTo add.*\n.*--store moved-on --replace/,
    );
    expect([await emptied.get("hold"), await movedOn.get("hold")]).toEqual([null, null]);

    await client.store("in-use").set("booking", 1);
    const file = getFilePath({ tenant: "in-use", pattern: "bloom-sstable", store: "moved-on" });
    expect(spawnCommand("import", "--store", "in-use", join(backup.file, file))).toMatchObject({
      status: 0,
      stderr: expect.stringContaining("come back beside newer values"),
    });
  });

  it("is skipped, and counted, only if no store can be restored", async ({ expect }) => {
    const bank = await createBank("down");
    for (const name of NINE_STORES) await bank.kv.store(name).set("a", 1);
    await exportAll(bank.backup());
    await bank.kv.store("j").clear();
    const problem = { code: "overloaded", status: 503, retryable: true, retryAfterMs: 60_000 };
    const unavailable = () =>
      Response.json(problem, { status: 503, headers: { "Kv-Request-Id": "1" } });
    await expect(importAll(bank.backup(unavailable))).rejects.toThrow(
      "2 more stores were not attempted",
    );

    // Seven stores fail after b has been restored, while j is still waiting.
    const writes = holdRequests("/batch");
    const failOthers: Intercept = async (url) => {
      if (/stores\/[bj]\/|\/(?:keys|idempotency-records|import)$/.test(url.pathname))
        return undefined;
      await writes.intercept(url);
      if (url.pathname.includes("/i/")) return undefined;
      return unavailable();
    };
    const result = importAll(bank.backup(failOthers, { isMerging: true })).catch(String);
    await expect.poll(writes.count, { timeout: 30_000 }).toBe(8);
    writes.release();
    expect(await result).toMatch("store c,");
    expect(await bank.kv.store("j").get("a")).toBe(1);
  });

  it("is restored in batches that fit a request", async ({ expect }) => {
    const bank = await createBank("large");
    await bank.store.clear();
    for (const key of "abcde") await bank.kv.store("large").set(key, key.repeat(200_000));
    await exportAll(bank.backup());
    await bank.kv.store("large").clear();
    const calls: string[] = [];
    const record: Intercept = ({ pathname }) => calls.push(basename(pathname));
    const { text } = await importAll(bank.backup(record, { store: "large" }));
    expect([calls, text]).toEqual([
      ["import", "keys", "idempotency-records", "import", "batch", "batch", "import"],
      expect.stringContaining("5 records were written"),
    ]);
  });

  it("finds a store by its original name, and names the file after the stored one", async ({
    expect,
  }) => {
    await client.store("a/ü").set("a", 1);
    expect(command("export", "--store", "a/ü").output).toBe("a=2F=C3=BC.jsonl has 1 record.");
    await client.store("a/ü").clear();
    const { stderr } = spawnCommand("import", "--store", "a=2F=C3=BC");
    expect(stderr).toContain("use --store a=3D2F=3DC3=3DBC");
    expect(await client.store("a/ü").get("a")).toBe(1);
  });
});

describe("an import of a strange file", () => {
  function importBoard(name: string, content: string, ...args: string[]) {
    writeFileSync(fileOf(name), content);
    return spawnCommand("import", "--pattern", "leaderboard", ...args, name).stderr;
  }

  it("prints none of its control characters", ({ expect }) => {
    const csv = 'member,score,\x1b]0;title\x07\nann,"\x1b[2J\n\x9b1"\n';
    const outputs = [
      importBoard("odd.csv", csv, "--board", "odd"),
      importBoard("odd.jsonl", '{"member":"a","\x9b2J":1}'),
    ];
    expect(outputs.join()).not.toMatch(/(?!\n)\p{Cc}/u);
    expect(outputs[0]).toContain(String.raw`columns: \u001b]0;title\u0007.`);
    expect(outputs[0]).toContain(String.raw`\u001b[2J\u000a\u009b1`);
    expect(outputs[1]).toContain(String.raw`unknown field "\u009b2J"`);
  });

  it("names the line and the field that is nested too deeply", ({ expect }) => {
    const metadata = `${"[".repeat(100_000)}1.0${"]".repeat(100_000)}`;
    const line = `{"board":"deep","member":"ann","score":1,"metadata":${metadata}}`;
    expect(importBoard("deep.jsonl", line)).toContain(
      "line 1: metadata is nested too deeply. Nothing was imported.",
    );
  });
});

describe("replacing stores", () => {
  const agree = async () => true;
  const failClear: Intercept = ({ pathname, searchParams }) =>
    pathname.endsWith("/batch") && searchParams.set("unknown", "1");

  it("restores exactly the backup's stores, and can be undone", async ({ expect }) => {
    const [bank, other] = [await createBank("exact"), await createBank("other")];
    await bank.kv.store("empty").delete("a");
    const tenants = ["exact", "other"];
    await exportAll(bank.backup(undefined, { tenants }));
    const stores = [bank.store, bank.kv.store("empty"), bank.kv.store("newer"), other.store];
    for (const store of stores) await store.set("added", 5);
    await bank.store.set("1000", 11);
    const state = () => Promise.all([bank.total(), ...stores.map((store) => store.get("added"))]);
    expect((await replaceStores(bank.backup(), agree)).text).toContain("with kv.forget");
    expect(await state()).toEqual([600, null, null, 5, 5]);
    expect(`${bank.output}`).toMatch(
      /stay as they are: newer\..*Pause all writers.*erased customers/,
    );
    const undo = ["--all", "--replace", "exact.replaced-1"];
    expect(command("import", ...undo)).toEqual({
      status: 2,
      output: expect.stringContaining("--yes"),
    });
    expect(command("import", ...undo, "--yes").status).toBe(0);
    expect(await state()).toEqual([615, 5, 5, 5, 5]);
  });

  it("rolls back only the store that --store names", async ({ expect }) => {
    const [bank, twin] = [await createBank("one"), await createBank("twin")];
    const empty = bank.kv.store("empty");
    await empty.delete("a");
    await exportAll(bank.backup(undefined, { tenants: ["one", "twin"] }));
    const stores = [bank.store, twin.store, empty];
    for (const store of stores) await store.set("added", 5);
    const added = () => Promise.all(stores.map((store) => store.get("added")));
    const only = (store: string) => bank.backup(undefined, { store, tenants: null });
    for (const restore of [importAll, replaceStores]) {
      await expect(restore(only("emtpy"), agree)).rejects.toThrow("contains no store emtpy");
      await expect(restore(only("auth0=7C1"), agree)).rejects.toThrow("several tenants: one, twin");
    }
    expect((await importAll(only("empty"))).text).toContain("a backup of 0 records");

    const args = ["--all", "one", "--replace", "--yes", "--tenant", "one", "--store"];
    expect(command("import", ...args, "").status).toBe(2);
    const { stderr } = spawnCommand("import", ...args, "auth0|1");
    expect(stderr.split("\n")[0]).toContain(`Importing into ${running.stack.url} (local data)`);
    expect(stderr).not.toContain("empty");
    expect(await added()).toEqual([null, 5, 5]);
    expect(readdirSync(fileOf("one.replaced-1/one/bloom-sstable"))).toHaveLength(1);
    for (const folder of ["one", "one.replaced-1"])
      expect(readdirSync(fileOf(folder))).toContain(".gitignore");

    // An unfinished run for another store must not be offered as the way to undo this one.
    await bank.transfer();
    await expect(
      replaceStores(bank.backup(failClear, { store: "auth0=7C1" }), agree),
    ).rejects.toThrow("Keep writers paused");
    await replaceStores(bank.backup(undefined, { store: "empty" }), agree);
    expect(`${bank.output}`.match(/\d(?=\. To undo)/g)).toEqual(["2", "3"]);
    expect(await added()).toEqual([null, 5, null]);
  });

  it("gives each batch a key that the store remembers for a day", async ({ expect }) => {
    const bank = await createBank("late");
    await exportAll(bank.backup());
    await bank.transfer();
    const keys = new Set<string | null>();
    const record: Intercept = ({ pathname }, headers) =>
      pathname.endsWith("/batch") && keys.add(new Headers(headers).get("Idempotency-Key"));
    await replaceStores(bank.backup(record), agree);
    expect([...keys].map((key) => key?.startsWith(MINUTE_KEY_PREFIX))).toEqual(
      Array(4).fill(false),
    );
  });

  it("rolls back two customers at once", async ({ expect }) => {
    const bank = await createBank("both");
    await bank.kv.store("b").set("a", 1);
    await exportAll(bank.backup());
    const stores = [bank.store, bank.kv.store("b")];
    for (const store of stores) await store.set("added", 5);
    const reads = holdRequests("/keys");
    const first = replaceStores(bank.backup(reads.intercept, { store: "b" }), agree);
    await expect.poll(reads.count, { timeout: 30_000 }).toBe(1);
    await replaceStores(bank.backup(undefined, { store: "auth0=7C1" }), agree).finally(
      reads.release,
    );
    await first;
    expect(`${bank.output}`.match(/\d(?=\. To undo)/g)).toEqual(["2", "1"]);
    expect(await Promise.all(stores.map((store) => store.get("added")))).toEqual([null, null]);
  });

  it("skips an unchanged store", async ({ expect }) => {
    const bank = await createBank("same");
    await exportAll(bank.backup());
    const before = await bank.store.entry("1000");
    await replaceStores(bank.backup(), agree);
    expect(await bank.store.entry("1000")).toEqual(before);
  });

  it("saves all stores before it clears one, eight at a time", async ({ expect }) => {
    const bank = await createBank("eight");
    const stores = NINE_STORES.map((name) => bank.kv.store(name));
    await Promise.all(stores.map((store) => store.set("a", 1)));
    await exportAll(bank.backup());
    await Promise.all(stores.map((store) => store.set("a", 2)));
    const [reads, writes] = [holdRequests("/keys"), holdRequests("/batch")];
    const replacing = replaceStores(
      bank.backup((url) => Promise.all([reads.intercept(url), writes.intercept(url)])),
      agree,
    );
    for (const held of [reads, writes]) {
      await expect.poll(held.count, { timeout: 30_000 }).toBe(8);
      expect(existsSync(fileOf("eight.replaced-1/backup.json"))).toBe(held === writes);
      held.release();
    }
    await replacing;
    expect(await Promise.all(stores.map((store) => store.get("a")))).toEqual(stores.map(() => 1));
  });

  it("keeps the first copy when it is repeated after an interruption", async ({ expect }) => {
    const bank = await createBank("twice");
    await exportAll(bank.backup());
    await bank.store.set("added", 5);
    const stopping = new AbortController();
    const stopAtClear: Intercept = ({ pathname }) =>
      pathname.endsWith("/batch") && stopping.abort();
    const stopped = await replaceStores(
      bank.backup(stopAtClear, { signal: stopping.signal }),
      agree,
    );
    expect([stopped.isComplete, await bank.total()]).toEqual([false, 0]);
    await bank.store.set("between", 7);
    for (const _ of ["repeat", "another day"]) await replaceStores(bank.backup(), agree);
    expect([1, 2, 3].map((copy) => bank.exported(`twice.replaced-${copy}`).total)).toEqual([
      605, 7, 600,
    ]);
    expect(`${bank.output}`.match(/\d(?=\. To undo)/g)).toEqual(["1", "1", "3"]);
  });

  it("names the right copy after one is deleted, and for a newer backup", async ({ expect }) => {
    const bank = await createBank("reused");
    const failToReplace = () =>
      expect(replaceStores(bank.backup(failClear), agree)).rejects.toThrow("Keep writers paused");
    await exportAll(bank.backup());
    await bank.transfer();
    await failToReplace();
    rmSync(fileOf("reused"), { recursive: true });
    // Otherwise, the unfinished import would make the next export incomplete.
    const path = { store: "auth0=7C1" };
    await bank.kv.request("DELETE /bloom-sstable/stores/{store}/import", { path });
    await exportAll(bank.backup());
    await bank.transfer();
    await failToReplace();
    rmSync(fileOf("reused.replaced-1"), { recursive: true });
    await failToReplace();
    expect(`${bank.output}`.match(/\d(?=\. To undo)/g)).toEqual(["1", "2", "2"]);
  });

  it("fails if a writer recreates a key in the meantime", async ({ expect }) => {
    const bank = await createBank("busy");
    await exportAll(bank.backup());
    await expect(replaceStores(bank.backup(bank.transfer), agree)).rejects.toThrow(
      "Pause its writers",
    );
  });

  it("changes nothing without consent, a saved copy or a usable backup", async ({ expect }) => {
    const bank = await createBank("safe");
    await exportAll(bank.backup());
    await bank.store.set("added", 5);
    await expect(replaceStores(bank.backup(), async () => false)).rejects.toThrow("Cancelled");
    const failExport: Intercept = ({ pathname, searchParams }) =>
      pathname.endsWith("/keys") && searchParams.set("limit", "0");
    await expect(replaceStores(bank.backup(failExport), agree)).rejects.toThrow(
      "could not be saved",
    );
    mkdirSync(fileOf("safe.replaced-1.partial.lock"));
    await expect(replaceStores(bank.backup(), agree)).rejects.toThrow(
      /Cannot write to .* Nothing was replaced/,
    );
    const source = { tenant: "safe", pattern: "bloom-sstable", store: "auth0=7C1" } as const;
    const file = fileOf(`safe/${getFilePath(source)}`);
    appendFileSync(file, "{}\n");
    await expect(replaceStores(bank.backup(), agree)).rejects.toThrow("has changed");
    writeIndex(fileOf("safe"), [
      { ...source, records: 601, sha256: hash("sha256", readFileSync(file)) },
    ]);
    await expect(replaceStores(bank.backup(), agree)).rejects.toThrow("line 601");
    writeIndex(fileOf("safe"), []);
    await expect(replaceStores(bank.backup(undefined, { tenants: null }), agree)).rejects.toThrow(
      "no stores",
    );
    expect(await bank.total()).toBe(605);
  });
});
