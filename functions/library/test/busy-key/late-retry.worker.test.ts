import { describe, expect, it, vi } from "vitest";
import type { Input } from "../../../../shared/client/call/request.ts";
import type { Route } from "../../../../shared/client/call/routes.ts";
import { SERVICE_DEADLINE_MS_MAX, TRANSIT_MS } from "../../../../shared/client/limits.ts";
import type { Dispatch } from "../../../../shared/client/methods/invoke.ts";
import { DEDUP_ENTRIES_MAX } from "../../../../shared/protocols/records/write-conditions.ts";
import { clientOf, intercepted, newName, TRANSPORTS } from "../transports.ts";
import { fillStore } from "./fill-store.ts";

const kv = clientOf();
const request = kv.request as Dispatch;
const LATE = { query: { lateRetry: "true" } } as const;
const TOO_LATE = { code: "retry_too_late", outcome: "unknown", retryable: false };
const STORE = "/bloom-sstable/stores/{store}";

/** Adds exactly this many entries to the writes that a key of the shards remembers. */
async function addRejections(key: string, count: number) {
  const reject = () =>
    expect(kv.shards.set(key, 0, { ifVersion: "none" })).rejects.toMatchObject({ status: 412 });
  await Promise.all(Array.from({ length: count }, reject));
}

describe.for([
  ["store", `${STORE}/keys/{key}`],
  ["ring", "/coordinator-ring/keys/{key}"],
  ["quorum", "/quorum-consistency/keys/{key}"],
  ["shards", "/sharding-replica/keys/{key}"],
  ["items", "/cache-aside/items/{id}"],
] as const)("a late retry on a quiet key of kv.%s", ([pattern, keyPath]) => {
  it.for(["PUT", "DELETE"] as const)("applies a %s once", async (method) => {
    const key = newName();
    const keys = pattern === "store" ? kv.store(key) : kv[pattern];
    const value = method === "PUT" ? "1" : undefined;
    const input = { ...LATE, path: { store: key, key, id: key }, idempotencyKey: "kv-minute-k" };
    const retry = (body = value) => request(`${method} ${keyPath}`, { ...input, body });
    if (method === "DELETE") await keys.set(key, "old");
    const first = await retry();
    expect(first.error).toBeUndefined();
    expect((await keys.entry(key)) === null).toBe(method === "DELETE");
    await keys.set(key, "newer");
    const second = await retry();
    expect([second.data, second.response?.headers.get("Idempotency-Replayed")]).toEqual([
      first.data,
      "true",
    ]);
    if (method === "PUT") expect((await retry("2")).error?.code).toBe("idempotency_mismatch");
    expect(await keys.get(key)).toBe("newer");
  });

  it("keeps its condition", async () => {
    const key = newName();
    const input = { ...LATE, path: { store: key, key, id: key }, body: "1" };
    const { error } = await request(`PUT ${keyPath}`, { ...input, headers: { "If-Match": "*" } });
    expect(error?.code).toBe("precondition_failed");
  });
});

it.for<[Route, unknown]>([
  ["PUT /sharding-replica/keys/{key}", "1"],
  ["POST /sharding-replica/mset", { items: [{ key: "a", valueBase64: "" }] }],
])("a late retry of %s needs an idempotency key", async ([route, body]) => {
  const headers = { "Idempotency-Key": undefined };
  const { error } = await request(route, { ...LATE, path: { key: "a" }, headers, body });
  expect(error).toMatchObject({ code: "bad_header", errors: [{ at: "header.Idempotency-Key" }] });
});

it("a late retry finds a write that was applied after an earlier probe, although the key is busy by now", async () => {
  const key = newName();
  const input = { ...LATE, path: { key }, body: "1", idempotencyKey: "kv-minute-k" };
  const retry = () => request("PUT /sharding-replica/keys/{key}", input);
  const { data } = await retry();
  await addRejections(key, DEDUP_ENTRIES_MAX - 3);
  expect(await retry()).toMatchObject({ data });
});

it("a late retry of mset writes its quiet keys once, and leaves a busy one alone", async () => {
  const [quiet, busy] = [newName(), newName()];
  await kv.shards.set(busy, "newer");
  await addRejections(busy, DEDUP_ENTRIES_MAX);
  const body = { items: [quiet, busy].map((key) => ({ key, valueBase64: "MQ==" })) };
  const retry = () =>
    request("POST /sharding-replica/mset", { ...LATE, body, idempotencyKey: "kv-minute-k" });
  const { data } = await retry();
  expect(data).toMatchObject({ items: [{ status: 201 }, { status: 503, outcome: "unknown" }] });
  expect((await retry()).data).toHaveProperty("items.0", (data as { items: unknown[] }).items[0]);
  expect(await kv.shards.get(busy)).toBe("newer");
});

it("a key that remembers only running writes takes a retry only before the first attempt ends", async () => {
  const [key, other] = [newName(), newName()];
  const startedAtMs = Date.now();
  for (const name of [key, other]) await addRejections(name, DEDUP_ENTRIES_MAX);
  const body = { items: [{ key: other, valueBase64: btoa("1") }] };
  const retry = async (firstSentAt: number, firstEndsAt: number) => {
    const query = { firstSentAt, firstEndsAt };
    await request("PUT /sharding-replica/keys/{key}", { path: { key }, query, body: "1" });
    await request("POST /sharding-replica/mset", { query, body });
    return await kv.shards.getMany([key, other]);
  };
  expect(await retry(startedAtMs, startedAtMs + 1)).toEqual([null, null]);
  expect(await retry(1_000 * startedAtMs, 0), "a start in microseconds").toEqual([null, null]);
  expect(await retry(startedAtMs, 1_000 * startedAtMs), "an end in microseconds").toEqual([
    null,
    null,
  ]);
  const longestAttemptMs = SERVICE_DEADLINE_MS_MAX + TRANSIT_MS;
  expect(await retry(Date.now(), Date.now() + longestAttemptMs)).toEqual(["1", 1]);
});

describe("a late retry of an increment or a batch", () => {
  const WRITES: readonly [Route, unknown][] = [
    [`POST ${STORE}/keys/{key}/increment`, { max: 9 }],
    [`POST ${STORE}/batch`, { operations: [], increments: [{ key: "n" }] }],
  ];
  const retryBoth = (store: string, input: Input = {}) =>
    Promise.all(
      WRITES.map(async ([route, body]) => {
        const { data, error } = await request(route, {
          ...LATE,
          ...input,
          path: { store, key: "n" },
          body,
        });
        return error ?? data;
      }),
    );

  it("counts once in a quiet store", async () => {
    const store = newName();
    const first = await retryBoth(store, { idempotencyKey: "kv-minute-1" });
    expect(await retryBoth(store, { idempotencyKey: "kv-minute-1" })).toEqual(first);
    expect(await kv.store(store).get("n")).toBe(2);
  });

  it("writes nothing to a busy store, unless it cannot be applied twice", {
    tags: ["exhaustive"],
    timeout: 120_000,
  }, async () => {
    const store = newName();
    await fillStore(store);
    expect(await retryBoth(store)).toMatchObject([TOO_LATE, TOO_LATE]);

    // The library marks its own retry, here after a first attempt that never reaches the store. The store
    // does not say how far back it remembers.
    let firstCallAtMs: number | undefined;
    const env = intercepted(async (method, send) => {
      firstCallAtMs ??= Date.now();
      if (Date.now() - firstCallAtMs < 2_400) await new Promise(() => {});
      const reply = (await send(method)) as { answer: object };
      return { ...reply, answer: { ...reply.answer, remembersMs: undefined } };
    });
    await expect(TRANSPORTS["in a Worker"](env).store(store).increment("n")).rejects.toMatchObject(
      TOO_LATE,
    );
    expect(await kv.store(store).get("n")).toBeNull();

    await retryBoth(store, { idempotencyKey: "mine" });
    expect(await kv.store(store).get("n")).toBe(2);
    const ifVersion = (await kv.store(store).entry("n"))?.version;
    const body = { operations: [{ delete: { key: "n", ifVersion } }] };
    await request(`POST ${STORE}/batch`, { ...LATE, path: { store }, body });
    expect(await kv.store(store).get("n")).toBeNull();
  });
});

it("a late retry goes ahead although the first response to its probe is lost", async () => {
  let calls = 0;
  const env = intercepted(async (method, send) => {
    const reply = await send(method);
    return ++calls === 1 ? new Promise(() => {}) : reply;
  });
  const path = { store: newName(), key: "n" };
  const { data } = await clientOf(env).request(`POST ${STORE}/keys/{key}/increment`, {
    ...LATE,
    path,
    body: {},
  });
  expect(data).toEqual({ value: 1 });
  expect(calls).toBeGreaterThanOrEqual(3);
});

it("a retried batch is applied once, although its first attempt arrives two minutes later", async ({
  onTestFinished,
}) => {
  const store = newName();
  const increments = [{ key: "balance", by: 30 }];
  let arrive: (() => Promise<Response>) | undefined;
  const delaying = clientOf(undefined, (deliver) => async (url, init) => {
    if (arrive) return await deliver(url, init);
    // Without its time, as over plain HTTP, the request does not expire in transit.
    const headers = new Headers(init.headers);
    headers.delete("Kv-Sent-At");
    arrive = () => deliver(url, { ...init, headers, signal: null });
    throw new TypeError("fetch failed");
  });
  const { version } = await delaying.store(store).batch([], { increments });
  const writeWitness = () =>
    kv.store(store).batch([], { increments: [{ key: "witness" }], idempotencyKey: "kv-minute-1" });
  await writeWitness();

  const { now } = Date;
  const clock = vi.spyOn(Date, "now").mockImplementation(() => now() + 120_000);
  onTestFinished(() => clock.mockRestore());
  // A batch that needed no retry has been forgotten by now.
  await writeWitness();
  const late = await arrive?.();
  expect(await kv.store(store).getMany(["balance", "witness"])).toEqual([30, 2]);
  expect(await late?.json()).toEqual({ version, counters: [30] });
});
