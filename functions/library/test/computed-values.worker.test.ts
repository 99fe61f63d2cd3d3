/**
 * @module
 * The values that programs compute: names from ids and URLs, fractional and elapsed durations, and empty lists.
 */
import { describe, it } from "vitest";
import { all, BOARD, GROUP, newName, POLICY, TRANSPORTS } from "./transports.ts";

const NAMES = [
  ["a user id", (id: string) => `auth0|ann+ä/${id}`],
  ["a long URL", (id: string) => `https://example.com/${"a/".repeat(2_000)}?q=${id}`],
] as const;

const JITTERED_MS = 60_000 * 1.03217;

describe.for(Object.entries(TRANSPORTS))("%s", ([, transport]) => {
  const kv = transport();

  describe.for(NAMES)("%s", ([, nameOf]) => {
    it("names a lock and its space, and fences a write", async ({ expect }) => {
      const [name, other] = [nameOf(newName()), nameOf(newName())];
      const options = { space: name, waitMs: 0 };
      const store = kv.store(newName());
      const earlier = await kv.lock(name, (held) => held, options);
      await kv.lock(
        name,
        async (held) => {
          await store.set("key", 1, { held });
          await expect(kv.lock(name, () => {}, options)).rejects.toMatchObject({ code: "held" });
          await expect(held.lock(name, () => {})).rejects.toMatchObject({ code: "deadlock" });
          expect(await held.lock(other, () => "free")).toBe("free");
        },
        options,
      );
      const stale = store.set("key", 2, { held: earlier });
      await expect(stale).rejects.toMatchObject({ code: "stale_fence" });
    });

    it("names a cached value", async ({ expect }) => {
      const [id, other] = [nameOf(newName()), nameOf(newName())];
      const read = (of: string, value: number) => kv.cached(of, async () => value);
      expect([await read(id, 1), await read(id, 2), await read(other, 3)]).toEqual([1, 1, 3]);
      await kv.forget(id);
      expect([await read(id, 4), await read(other, 5)]).toEqual([4, 3]);
    });

    it("names a store, a board, a policy, a topic and a group", async ({ expect }) => {
      const name = nameOf(newName());
      await kv.store(name).set("key", 1);
      expect(await kv.store(name).get("key")).toBe(1);
      await kv.leaderboard(name, BOARD).submit("ada", 5);
      expect(await all(kv.leaderboard(name).top())).toMatchObject([{ member: "ada" }]);
      await kv.rateLimit(name, POLICY).check("ada");
      expect(await kv.rateLimit(name).usage("ada")).toMatchObject({ remaining: 2 });
      await kv.topic(name).send("hello");
      const stop = new AbortController();
      const group = kv.topic(name).group(name, GROUP);
      await group.consume(({ payload }) => stop.abort(payload), { signal: stop.signal });
      expect(stop.signal.reason).toBe("hello");
      expect((await kv.topic(name).stats()).groups).toMatchObject([{ lag: 0, pending: 0 }]);
    });
  });

  it("rounds fractional durations, but never a number in a value", async ({ expect }) => {
    const [name, ttlMs, value] = [newName(), JITTERED_MS, { ttlMs: 1.5, delayMs: -1 }];
    const store = kv.store(name);
    await store.set("a", value, { ttlMs });
    await store.batch([{ put: { key: "b", value, ttlMs } }]);
    await kv.items.set(name, value);
    await kv.cached(name, async () => value, { ttlMs });
    const reads = [
      store.get("a"),
      store.get("b"),
      kv.items.get(name),
      kv.cached(name, async () => 0),
    ];
    expect(await Promise.all(reads)).toEqual([value, value, value, value]);
    expect(await kv.lock(name, () => 1, { ttlMs, waitMs: 0.5, maxHoldMs: ttlMs })).toBe(1);
    const limit = kv.rateLimit(name, { ...POLICY, windowMs: JITTERED_MS });
    expect(await limit.reserve("ada", 1, { ttlMs })).toMatchObject({ allowed: true });
    await kv.topic(name).send(1, { delayMs: JITTERED_MS });
    await kv.topic(name).sendAll([{ payload: 2, delayMs: JITTERED_MS }]);
    expect(await kv.topic(name).stats()).toMatchObject({ delayed: 2 });
  });

  it("accepts a time that has just passed", async ({ expect }) => {
    const name = newName();
    await kv.topic(name).send(1, { delayMs: -3 });
    await kv.topic(name).sendAll([{ payload: 2, delayMs: -0.5 }]);
    expect(await kv.topic(name).stats()).toMatchObject({ length: 2, delayed: 0 });
    expect(await kv.cached(name, async () => 1, { ttlMs: -3 })).toBe(1);
    expect(await kv.lock(name, () => 1, { waitMs: -3 })).toBe(1);
    const store = kv.store(name);
    await store.set("token", "old");
    await store.set("token", "expired", { ttlMs: -3 });
    await expect.poll(() => store.get("token"), { timeout: 10_000 }).toBeNull();
  });

  it("rejects a TTL computed from seconds instead of milliseconds", async ({ expect }) => {
    const ttlMs = Date.now() / 1_000 - Date.now();
    await expect(kv.store(newName()).set("a", 1, { ttlMs })).rejects.toThrow(": ttlMs must be");
  });

  it("does nothing for an empty list", async ({ expect }) => {
    const name = newName();
    const [board, topic, store] = [kv.leaderboard(name), kv.topic(name), kv.store(name)];
    expect(await board.submitAll([])).toEqual([]);
    expect(await board.among([])).toEqual({ entries: [], unknown: [] });
    expect(await topic.sendAll([])).toEqual([]);
    expect(await topic.group("mails").redrive({ ids: [] })).toEqual({ redriven: 0 });
    expect(await store.batch([])).toEqual({ version: "", counters: [] });
    expect(await kv.forget([])).toBeUndefined();
    await kv.lock([], (held) => store.set("a", 1, { held }));
    expect(await store.get("a")).toBe(1);
  });

  const store = kv.store("errors");
  const board = kv.leaderboard("errors", BOARD);
  const work = () => {};

  it.for<[start: string, at: string | undefined, call: () => Promise<unknown>]>([
    ["name must be", "body.locks.0", () => kv.lock("", work)],
    ["name must have at most 8", "body.locks", () => kv.lock([..."abcdefghi"], work)],
    ["ttlMs must be at least 100", "body.ttlMs", () => kv.lock("a", work, { ttlMs: 5 })],
    ["ttlMs must be", "query.ttlMs", () => store.set("a", 1, { ttlMs: Number.NaN })],
    ["key must be", undefined, () => store.get("")],
    ["ifVersion must be", "header.If-Match", () => store.set("a", 1, { ifVersion: "" })],
    [
      "ifAbsent cannot",
      "header.If-None-Match",
      () => store.set("a", 1, { ifVersion: "1", ifAbsent: true }),
    ],
    [
      "idempotencyKey must",
      "header.Idempotency-Key",
      () => store.delete("a", { idempotencyKey: "" }),
    ],
    ["held must be", "header.Kv-Fence", () => store.set("a", 1, { held: 7 as never })],
    ["member must be", "path.member", () => board.rank("a\n")],
    [
      "scores[0].member must be",
      "body.scores.0.member",
      () => board.submitAll([{ member: "", score: 1 }]),
    ],
    ["limit must be", "query.limit", () => board.top({ limit: 0 })],
  ])("names the argument in an error: %s", async ([start, at, call], { expect }) => {
    const { message, code, detail, errors } = Object(await call().catch((error: unknown) => error));
    expect([detail.slice(0, start.length), errors?.[0].at]).toEqual([start, at]);
    expect(message).toBe(`${code}: ${detail}`);
  });

  it("gives a board the default order and tie", async ({ expect }) => {
    const name = newName();
    await kv.leaderboard(name, { mode: "increment" }).submit("ada", 1);
    expect(await kv.leaderboard(name, BOARD).rank("ada")).toMatchObject({ score: 1 });
  });
});
