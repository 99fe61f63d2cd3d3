/** Writes the same values by every way in, and reads and updates them by every way out. */
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { stripTypeScriptTypes } from "node:module";
import { join } from "node:path";
import { afterAll, beforeAll, describe, it } from "vitest";
import { createTransfer } from "../../../local/cli/backup/patterns/patterns.ts";
import { addressOf } from "../../../local/testing/address-of.ts";
import {
  freeBases,
  type StartedStack,
  startStack,
} from "../../../local/testing/processes/started-stack.ts";
import { useTempDir } from "../../../local/testing/temp-dir.ts";
import { type Client, createClient } from "../../../shared/client/index.ts";
import { kvNamespace } from "../kv-namespace/index.ts";
import storeDriver from "../unstorage/index.ts";

const folder = useTempDir();
let running: StartedStack;
let kv: Client;

beforeAll(async () => {
  running = await startStack({ bases: await freeBases(), dataDir: join(folder, "data") });
  kv = createClient({ ...addressOf(running.stack), deadlineMs: 30_000 });
});

afterAll(async () => {
  running.process.kill("SIGINT");
  if (running.process.exitCode === null) await once(running.process, "exit");
});

const ID = "76561198000000001";
const BYTES = Uint8Array.of(0, 255, 128);
const BYTES_TYPE = "application/octet-stream; kv=bytes";
const KEY = "/bloom-sstable/stores/{store}/keys/{key}";

type Sent = string | Uint8Array<ArrayBuffer>;
type WayIn = (store: string, key: string, sent: Sent) => Promise<unknown>;

const utf8 = (sent: Sent) => (typeof sent === "string" ? new TextEncoder().encode(sent) : sent);
const addField = (old: unknown) => ({ ...Object(old), seen: 1 });

/** By key: what is sent, what a read returns, a change, and what is stored after it. */
const VALUES: Record<string, [Sent, unknown, (old: unknown) => unknown, Sent]> = {
  object: ['{"a":[1]}', { a: [1] }, addField, '{"a":[1],"seen":1}'],
  id: [ID, ID, (id) => [id], `["${ID}"]`],
  nested: [`{"id":${ID}}`, { id: Number(ID) }, addField, `{"id":${ID},"seen":1}`],
  bytes: [BYTES, BYTES, (old) => (old as Uint8Array).toReversed(), BYTES.toReversed()],
};

const putWith =
  (headers: Record<string, string>): WayIn =>
  async (store, key, sent) => {
    const input = { path: { store, key }, headers, body: utf8(sent) };
    const { error } = await kv.request(`PUT ${KEY}`, input);
    if (error) throw new Error(error.detail);
  };
const putAs = (type: string) => putWith({ "Content-Type": type });

/** For the methods that take a value. `JSON.rawJSON` is how JavaScript writes a long ID as a number. */
const toValue = (sent: Sent): unknown =>
  typeof sent === "string"
    ? JSON.parse(sent, (_, part) => (part === Number(ID) ? Object(JSON).rawJSON(ID) : part))
    : sent;

const transferOf = (store: string) =>
  createTransfer(kv, { pattern: "bloom-sstable", store, prefix: "" });
const viaFile = (name: string) => ({
  file: join(folder, `${name}.jsonl`),
  copy: name,
  onProgress: () => {},
  signal: new AbortController().signal,
});

async function importLine(store: string, line: { key: string; [field: string]: string }) {
  const options = viaFile(`${store}-${line.key}`);
  writeFileSync(options.file, JSON.stringify(line));
  await transferOf(store).importFrom(options);
}

async function copyByBackup(from: string, to: string) {
  await transferOf(from).exportTo(viaFile(from));
  await transferOf(to).importFrom(viaFile(from));
}

/** Runs the function that the guide prints. */
async function copyByGuide(from: string, to: string) {
  const guide = readFileSync(join(import.meta.dirname, "../../../docs/guides/store.md"));
  const source = stripTypeScriptTypes(
    /^async function copyPage.*?^}$/ms.exec(`${guide}`)?.[0] ?? "",
  );
  const copyPage = new Function("kv", "kvNamespace", `return ${source}`)(kv, kvNamespace);
  await copyPage(kvNamespace(kv.store(from)), to, null);
  await kv.store("finished-copies").delete(to);
}

const putByAdapter: WayIn = (store, key, sent) => kvNamespace(kv.store(store)).put(key, sent);
const base64 = (sent: Sent) => Buffer.from(utf8(sent)).toString("base64");

const WAYS_IN: Record<string, WayIn> = {
  set: (store, key, sent) => kv.store(store).set(key, toValue(sent)),
  update: (store, key, sent) => kv.store(store).update(key, () => toValue(sent)),
  batch: (store, key, sent) => kv.store(store).batch([{ put: { key, value: toValue(sent) } }]),
  "http-json": putAs("application/json"),
  "http-curl": putAs("application/x-www-form-urlencoded"),
  "http-untyped": putWith({}),
  "kv-namespace": putByAdapter,
  unstorage: (store, key, sent) => storeDriver({ store: kv.store(store) }).setItemRaw(key, sent),
  import: (store, key, sent) =>
    importLine(
      store,
      typeof sent === "string" ? { key, value: sent } : { key, valueBase64: base64(sent) },
    ),
  "import-base64": (store, key, sent) => importLine(store, { key, valueBase64: base64(sent) }),
  async "workers-kv-guide"(store, key, sent) {
    await putByAdapter(`${store}-${key}`, key, sent);
    await copyByGuide(`${store}-${key}`, store);
  },
  async restore(store, key, sent) {
    await putByAdapter(`${store}-${key}`, key, sent);
    await copyByBackup(`${store}-${key}`, store);
  },
};

/** The stored bytes, from each way out that does not parse them. */
async function rawReads(store: string, key: string) {
  const { data } = await kv.request(`GET ${KEY}`, { path: { store, key } });
  return [
    new Uint8Array((await data?.arrayBuffer()) ?? []),
    new Uint8Array((await kvNamespace(kv.store(store)).get(key, "arrayBuffer")) ?? []),
    await storeDriver({ store: kv.store(store) }).getItemRaw(key),
  ];
}

describe.for(Object.entries(WAYS_IN))("a value from %s", ([name, write]) => {
  it.for(Object.entries(VALUES))(
    "is read and updated like any other: %s",
    async ([key, [sent, value, change, changed]], { expect }) => {
      const store = kv.store(name);
      await write(name, key, sent);
      expect([
        await store.get(key),
        (await store.entry(key))?.value,
        ...(await store.getMany([key])),
        (await store.list({ prefix: key })).items[0]?.value,
      ]).toEqual(Array(4).fill(value));
      expect(await rawReads(name, key)).toEqual(Array(3).fill(utf8(sent)));
      await store.update(key, change);
      expect(await rawReads(name, key)).toEqual(Array(3).fill(utf8(changed)));
    },
  );
});

it.for([
  ["ring", "coordinator-ring"],
  ["quorum", "quorum-consistency"],
  ["shards", "sharding-replica"],
] as const)("kv.%s reads and watches the same values", async ([name, pattern], { expect }) => {
  for (const [kind, [sent, value]] of Object.entries(VALUES)) {
    const key = `watched:${kind}`;
    const headers = { "Content-Type": "application/json" };
    await kv.request(`PUT /${pattern}/keys/{key}`, { path: { key }, headers, body: utf8(sent) });
    const reads = [await kv[name].get(key)];
    const stop = new AbortController();
    const listener = (watched: unknown) => {
      reads.push(watched);
      stop.abort();
    };
    await kv[name].watch(key, listener, { signal: stop.signal });
    expect(reads).toEqual([value, value]);
  }
});

it("reads a caller's text as text, however its charset is spelled", async ({ expect }) => {
  for (const charset of ["", ";charset=UTF-8", "; charset=UTF-8", "; charset=utf-8"]) {
    await putAs(`text/plain${charset}`)("text", "code", "12345");
    expect(await kv.store("text").get("code"), charset).toBe("12345");
  }
});

it("reads what 0.17.0 stored as that release did, also after a restore", async ({ expect }) => {
  const stored: [type: string, text: string, value: unknown][] = [
    ["text/plain; charset=utf-8", "[1]", [1]],
    ["text/plain; charset=utf-8", ID, ID],
    ["text/plain;charset=UTF-8", "[1]", "[1]"],
    ["application/json", ID, Number(ID)],
    [BYTES_TYPE, "[1]", utf8("[1]")],
  ];
  const keys = stored.map((_, index) => `${index}`);
  for (const [index, [type, text]] of stored.entries())
    await putWith({ "Kv-Content-Type": encodeURIComponent(type) })("old", `${index}`, text);
  await copyByBackup("old", "restored");
  for (const store of ["old", "restored"])
    expect(await kv.store(store).getMany(keys)).toEqual(stored.map(([, , value]) => value));
});

it.for([BYTES_TYPE, "text/plain"])("update does not shred JSON in %s", async (type, { expect }) => {
  await putAs(type)("unparsed", "a", '{"a":1}');
  await expect(kv.store("unparsed").update("a", addField)).rejects.toThrow("write it with set");
  expect((await rawReads("unparsed", "a"))[0]).toEqual(utf8('{"a":1}'));
});
