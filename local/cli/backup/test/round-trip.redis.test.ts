/**
 * @module
 * Whatever the API accepts reads the same after an export and an import, as a backup and as a single file.
 */

import { hash } from "node:crypto";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { beforeAll, expect, inject, it } from "vitest";
import { createClient } from "../../../../shared/client/index.ts";
import { deadlineAfter } from "../../../../shared/kernel/deadline.ts";
import { withCachedBody } from "../../../../shared/kernel/json/lossless-numbers.ts";
import { storeTraffic } from "../../../../shared/kernel/store-calls/store-traffic.ts";
import { neonDatabase } from "../../../../shared/postgres/neon.ts";
import { startWorkerProcesses } from "../../../testing/processes/worker-processes.ts";
import { startTestRedis } from "../../../testing/stores/stores.ts";
import { useTempDir } from "../../../testing/temp-dir.ts";
import { exportAll } from "../export-all.ts";
import { importAll } from "../import-all.ts";
import { KEY_VALUE_NAMES } from "../patterns/key-values.ts";
import { createTransfer, type ExportablePattern } from "../patterns/patterns.ts";
import * as accepted from "./accepted-inputs.ts";

const SEED = 1;
const KEY = "operator";
const SOURCE = "source";
const INSTANCE = `round-trip-${crypto.randomUUID()}`;
const folder = useTempDir();
let url: string;

beforeAll(async () => {
  const redis = await startTestRedis();
  const scopes = ["read", "write", "operator"];
  const bindings = {
    ...inject("workerBindings"),
    INSTANCE,
    API_KEYS: JSON.stringify([{ id: KEY, sha256: hash("sha256", KEY), tenant: SOURCE, scopes }]),
    UPSTASH_REDIS_REST_URL: redis.url,
    UPSTASH_REDIS_REST_TOKEN: redis.token,
  };
  const worker = await startWorkerProcesses(bindings, [{}]);
  url = `${worker.urls[0]}`;
  return async () => {
    await worker.stop();
    await redis.stop();
  };
});

/** Values with distinct names. They share one export, because an export per value would take minutes. */
async function sample<Value>(
  value: fc.Arbitrary<Value>,
  nameField: keyof Value,
  numRuns: number,
): Promise<Value[]> {
  const values = await fc.sample<Value>(value, { seed: SEED, numRuns, plugins: [fc.unbiased()] });
  return [...new Map(values.map((one) => [one[nameField], one])).values()];
}

interface Sent {
  readonly tenant?: string;
  readonly body?: string | Buffer;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Returns the text of the response, which must be a success. */
async function send(method: string, path: string, { tenant = SOURCE, body, headers }: Sent) {
  const response = await fetch(url + path, {
    method,
    body: body ?? null,
    headers: {
      Authorization: `Bearer ${KEY}`,
      "Content-Type": "application/json",
      "Kv-Deadline-Ms": "10000",
      "Kv-Tenant": tenant,
      ...headers,
    },
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${path}: ${text}`);
  return text;
}

const get = (tenant: string, path: string) => send("GET", path, { tenant });
const put = (path: string, body: object) => send("PUT", path, { body: JSON.stringify(body) });
const query = (name: string, value?: number) => (value === undefined ? "" : `?${name}=${value}`);

const clientOf = (tenant: string) =>
  createClient({
    url,
    key: KEY,
    deadlineMs: 50_000,
    fetch: async (to, init) =>
      withCachedBody(
        await fetch(to, { ...init, headers: { ...init.headers, "Kv-Tenant": tenant } }),
      ),
  });

const copyIn = (name: string) => ({
  file: join(folder, name),
  copy: null,
  onProgress() {},
  signal: new AbortController().signal,
});

/** Imports the source's data into two empty tenants, and compares what `read` returns for each. */
async function expectRoundTrip(
  pattern: ExportablePattern,
  read: (tenant: string) => Promise<unknown>,
) {
  const original = await read(SOURCE);
  for (const isBackup of [true, false]) {
    const target = isBackup ? "from-backup" : "from-file";
    const place = {
      pattern,
      store: pattern === "bloom-sstable" ? "files" : "",
      prefix: "",
      isBackup,
    };
    const copy = copyIn(`${pattern}-${target}.jsonl`);
    await createTransfer(clientOf(SOURCE), place).exportTo(copy);
    await createTransfer(clientOf(target), place).importFrom(copy);
    expect(await read(target)).toEqual(original);
  }
}

it.for(KEY_VALUE_NAMES)("the keys of %s survive", async (pattern) => {
  const keys = `/${pattern}${pattern === "bloom-sstable" ? "/stores/files" : ""}/keys`;
  const records = [...(await sample(accepted.keyRecord, "key", 25)), ...accepted.specialKeyRecords];
  for (const { key, contentType, value, ttlMs } of records) {
    const headers = { "Kv-Content-Type": encodeURIComponent(contentType) };
    await send("PUT", `${keys}/${encodeURIComponent(key)}${query("ttlMs", ttlMs)}`, {
      body: value,
      headers,
    });
  }
  const written = records.map(({ key, contentType, value, ttlMs }) => {
    // Within five minutes.
    const lifetime = ttlMs && expect.closeTo(ttlMs / 600_000, 0);
    return [key, [contentType, hash("sha256", value.toString("base64")), lifetime]] as const;
  });
  await expectRoundTrip(pattern, async (tenant) => {
    const listed = new Map<string, unknown>();
    for (let cursor = ""; cursor !== null;) {
      const page = JSON.parse(await get(tenant, `${keys}?cursor=${encodeURIComponent(cursor)}`));
      for (const { key, contentType, valueBase64, expiresInMs } of page.items) {
        listed.set(key, [
          contentType,
          hash("sha256", valueBase64),
          expiresInMs && expiresInMs / 600_000,
        ]);
      }
      cursor = page.cursor;
    }
    expect(listed).toEqual(new Map(written));
  });
});

it("Kv-Content-Type rejects what Content-Type could not hold", async () => {
  for (const type of ["a%0D%0Ab", "%00", "%FF", "x".repeat(256)]) {
    const sent = { body: "1", headers: { "Kv-Content-Type": type } };
    await expect(send("PUT", "/bloom-sstable/stores/bad/keys/a", sent)).rejects.toThrow(
      "bad_header",
    );
  }
});

it("Node can read a key whose content type has control characters", async () => {
  const path = "/bloom-sstable/stores/odd/keys/a";
  await send("PUT", path, { body: "1", headers: { "Kv-Content-Type": "a%01%09%7Fb" } });
  const headers = { Authorization: `Bearer ${KEY}`, "Kv-Deadline-Ms": "10000" };
  const response = await fetch(url + path, { headers });
  expect([await response.text(), response.headers.get("Content-Type")]).toEqual([
    "1",
    "a%01\t%7Fb",
  ]);
});

it("a restore skips an item that SQL has enlarged, but no other invalid line", async () => {
  const { items } = clientOf("foreign");
  await items.set("large", 1);
  await neonDatabase(inject("postgres").databaseUrl, Date.now)
    .port({ traffic: storeTraffic(Date.now), deadline: deadlineAfter(Date.now, 10_000) })
    .query(
      "UPDATE edge_kv_items SET value = to_json(repeat('x', 300000)) WHERE instance = $1 AND tenant = 'foreign'",
      [INSTANCE],
    );
  await items.set("small", 2);
  const output: string[] = [];
  const log = (line: string) => output.push(line);
  const backup = {
    ...copyIn("foreign"),
    clientOf: () => clientOf("foreign"),
    tenants: ["foreign"],
    patterns: ["cache-aside"],
    log,
  } as const;
  expect(await exportAll(backup)).toMatchObject({ isComplete: true });
  expect(`${output}`).toMatch(/at most 262144 bytes.*the item large will be skipped/);
  await items.delete("small");
  await expect(importAll({ ...backup, isMerging: true })).rejects.toThrow(
    /^Skipped the item large: .*\nEverything else/,
  );
  expect(await items.get("small")).toBe(2);

  const copy = copyIn("foreign/foreign/cache-aside.jsonl");
  const place = { pattern: "cache-aside", store: "", prefix: "" } as const;
  const importFile = (isBackup: boolean) =>
    createTransfer(clientOf("foreign"), { ...place, isBackup }).importFrom(copy);
  await expect(importFile(false)).rejects.toThrow(/line 1: .*Nothing was imported/);
  appendFileSync(copy.file, '{"id":"bare"}\n');
  await expect(importFile(true)).rejects.toThrow(/line 3: .*Nothing was imported/);
});

it("items survive", async () => {
  const items = await sample(accepted.item, "id", 40);
  for (const { id, value } of items) await send("PUT", `/cache-aside/items/${id}`, { body: value });
  await expectRoundTrip("cache-aside", (tenant) =>
    Promise.all(items.map(({ id }) => get(tenant, `/cache-aside/items/${id}`))),
  );
});

it("boards survive", async () => {
  const boards = await sample(accepted.board, "board", 12);
  for (const { board, definition, ranks, entries } of boards) {
    await put(`/leaderboard/boards/${board}`, { ...definition, ...ranks });
    for (const { metadata, ...score } of entries) {
      const fields = JSON.stringify(score);
      const body = metadata === undefined ? fields : `{"metadata":${metadata},${fields.slice(1)}`;
      await send("POST", `/leaderboard/boards/${board}/scores`, { body });
    }
  }
  await expectRoundTrip("leaderboard", (tenant) =>
    Promise.all(
      boards.map(async ({ board, definition }) => {
        const at = `/leaderboard/boards/${board}`;
        const rankings = ["", ...definition.windows.map((window) => `?window=${window}`)];
        const tops = await Promise.all(
          rankings.map((ranking) => get(tenant, `${at}/top${ranking}`)),
        );
        return [settingsIn(await get(tenant, at)), tops];
      }),
    ),
  );
});

it("policies survive", async () => {
  const policies = await sample(accepted.policy, "policy", 25);
  for (const { policy, revision, common, specific } of policies) {
    await put(`/rate-limiting/policies/${policy}${query("revision", revision)}`, {
      ...common,
      ...specific,
    });
  }
  await expectRoundTrip("rate-limiting", async (tenant) =>
    settingsIn(await get(tenant, "/rate-limiting/policies")),
  );
});

it("topics and groups survive", async () => {
  const paths: string[] = [];
  for (const { topic, definition, groups } of await sample(accepted.topic, "topic", 8)) {
    const at = `/line-streams/topics/${topic}`;
    await put(at, definition);
    for (const { group, revision, definition } of groups) {
      await put(`${at}/groups/${group}${query("revision", revision)}`, definition);
    }
    paths.push(at, ...groups.map(({ group }) => `${at}/groups/${group}`));
  }
  await expectRoundTrip("line-streams", (tenant) =>
    Promise.all(paths.map(async (path) => settingsIn(await get(tenant, path)))),
  );
});

/** Without the fields that the service assigns. */
const settingsIn = (json: string): unknown =>
  JSON.parse(json, (field, value) =>
    field === "revision" || field === "createdAt" ? undefined : value,
  );
