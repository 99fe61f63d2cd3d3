import { describe, expect, it } from "vitest";
import type { Input } from "../../../shared/client/call/request.ts";
import type { Dispatch } from "../../../shared/client/methods/invoke.ts";
import { LIMITS } from "../../../shared/limits.ts";
import { clientOf, newName } from "../../library/test/transports.ts";

const kv = clientOf();
const LATE = { query: { lateRetry: "true" } } as const;
const RETRY = { idempotencyKey: "kv-minute-k" };
const PATTERNS = [
  ["ring", "coordinator-ring"],
  ["quorum", "quorum-consistency"],
  ["shards", "sharding-replica"],
  ["items", "cache-aside"],
] as const;

type Pattern = (typeof PATTERNS)[number][1];

/** Writes the number 1 to each key. */
async function mset(
  pattern: Pattern,
  keys: readonly string[],
  { ifAbsent = false, ttlMs, ...input }: Input & { ifAbsent?: boolean; ttlMs?: number } = {},
) {
  const items = keys.map((key) =>
    pattern === "cache-aside"
      ? { id: key, valueJson: "1" }
      : { key, valueBase64: btoa("1"), contentType: "application/json", ttlMs },
  );
  const request = kv.request as Dispatch;
  const sent = { ...input, body: { items, ifAbsent } };
  const { data, error } = await request(`POST /${pattern}/mset`, sent);
  expect(error).toBeUndefined();
  return (data as { items: { status: number; version?: string; outcome?: string }[] }).items;
}

const statusesOf = (items: readonly { status: number }[]) => items.map(({ status }) => status);

describe.for(PATTERNS)("mset of kv.%s", ([name, pattern]) => {
  it("creates and replaces keys, whose next read has the reported version", async () => {
    const keys = [newName(), newName()] as const;
    await kv[name].set(keys[0], "old");
    // This fills the items' cache.
    expect(await kv[name].getMany(keys)).toEqual(["old", null]);
    const items = await mset(pattern, keys);
    expect(statusesOf(items)).toEqual([200, 201]);
    const entries = await Promise.all(keys.map((key) => kv[name].entry(key)));
    expect(entries).toMatchObject(items.map(({ version }) => ({ value: 1, version })));
    expect(await kv[name].getMany(keys)).toEqual([1, 1]);
  });

  it("with ifAbsent, writes only the keys that do not exist", async () => {
    const keys = [newName(), newName(), newName()] as const;
    for (const key of keys.slice(0, 2)) await kv[name].set(key, "old");
    await kv[name].delete(keys[1]);
    expect(await mset(pattern, keys, { ifAbsent: true })).toMatchObject([
      { status: 412, outcome: "not_applied" },
      { status: 201 },
      { status: 201 },
    ]);
    expect(await kv[name].getMany(keys)).toEqual(["old", 1, 1]);
  });

  it.for([
    ["a retry", {}, {}],
    ["a late retry", {}, LATE],
    ["a late retry whose first attempt never arrived", LATE, LATE],
  ] as const)("applies nothing twice in %s", async ([, firstInput, retryInput]) => {
    const keys = [newName(), newName(), newName()] as const;
    await kv[name].set(keys[0], "old");
    const input = { ifAbsent: true, ...RETRY };
    const first = await mset(pattern, keys, { ...input, ...firstInput });
    expect(statusesOf(first)).toEqual([412, 201, 201]);
    await kv[name].delete(keys[1]);
    await kv[name].set(keys[2], "newer");
    expect(await mset(pattern, keys, { ...input, ...retryInput })).toEqual(first);
    expect(await kv[name].getMany(keys)).toEqual(["old", null, "newer"]);
  });

  it.for(["If-Match", "If-None-Match"])("rejects %s instead of ignoring it", async (header) => {
    const key = newName();
    await kv[name].set(key, "old");
    const guarded = clientOf(
      undefined,
      (deliver) => (url, init) =>
        deliver(url, { ...init, headers: { ...init.headers, [header]: "*" } }),
    );
    const item = name === "items" ? { id: key, valueJson: "1" } : { key, valueBase64: "MQ==" };
    const request = guarded.request as Dispatch;
    const { error } = await request(`POST /${pattern}/mset`, { body: { items: [item] } });
    expect(error?.code).toBe("bad_header");
    expect(await kv[name].get(key)).toBe("old");
  });

  it("writes the other keys if one has seen the idempotency key with another body", async () => {
    const keys = [newName(), newName()] as const;
    await mset(pattern, [keys[0]], RETRY);
    expect(statusesOf(await mset(pattern, keys, RETRY))).toEqual([422, 201]);
  });
});

describe.for([PATTERNS[0], PATTERNS[1]])("mset of the replicated kv.%s", ([name, pattern]) => {
  it("sets a TTL", async () => {
    const key = newName();
    await kv[name].get(key);
    await mset(pattern, [key], { ttlMs: 600_000 });
    const { data } = await kv.request(`POST /${pattern}/mget`, { body: { keys: [key] } });
    expect(data?.items[0]?.expiresInMs).toBeGreaterThan(500_000);
  });

  it("does not load more large values than fit, and still writes the other keys", async () => {
    const keys = [newName(), newName(), newName()];
    for (const key of keys) await kv[name].set(key, "x".repeat(LIMITS.valueBytes - 2));
    const items = await mset(pattern, [...keys, newName()], { ifAbsent: true });
    expect(statusesOf(items).sort()).toEqual([201, 412, 413, 413]);
  });
});

describe("mset of items", () => {
  const send = (id: string, valueJson: string) =>
    kv.request("POST /cache-aside/mset", { body: { items: [{ id, valueJson }] } });

  it("stores a value exactly as written", async () => {
    const [id, valueJson] = [newName(), String.raw`{ "a":1.0,"b":"\u0000\ud800\\\"{é}, NULL" }`];
    await send(id, valueJson);
    const listed = await clientOf(undefined, (deliver) => async (url, init) => {
      const response = await deliver(url, init);
      expect(await (response as Response).clone().text()).toBe(valueJson);
      return response;
    }).request("GET /cache-aside/items/{id}", { path: { id } });
    expect(listed.error).toBeUndefined();
  });

  it("rejects a value that a single write would reject", async () => {
    const tooDeep = "[".repeat(LIMITS.jsonDepth + 1) + "]".repeat(LIMITS.jsonDepth + 1);
    for (const valueJson of ["", "{", tooDeep, `"${"x".repeat(LIMITS.valueBytes)}"`]) {
      expect((await send(newName(), valueJson)).error?.code).toBe("bad_body");
    }
  });
});
