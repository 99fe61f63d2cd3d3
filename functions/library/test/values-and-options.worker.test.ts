import { env } from "cloudflare:workers";
import { Hono } from "hono";
import { beforeEach, describe, it } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { rateLimit } from "../../rate-limiting/index.ts";
import { fieldJson } from "../../session-store/fields.ts";
import { session } from "../../session-store/index.ts";
import { type Kv, patterns, type Values } from "../index.ts";
import { all, BOARD, newName, POLICY, TRANSPORTS } from "./transports.ts";

const HOUR_MS = 3_600_000;

let warnings: string[];

beforeEach(() => {
  warnings = [];
  spyOnLog("warn").mockImplementation((line) => void warnings.push(line));
});

const logged = (text: string) => warnings.filter((line) => line.includes(text)).length;

const expiring = (kv: Kv): Values[] => [kv.store(newName()), kv.ring, kv.quorum, kv.shards];

describe("a value whose content JSON drops", () => {
  const kv = TRANSPORTS["in a Worker"]();
  it.for(
    Object.entries<(value: unknown) => Promise<unknown>>({
      set: (value) => kv.store(newName()).set("a", value),
      update: (value) => kv.store(newName()).update("a", () => value),
      items: (value) => kv.items.set(newName(), value),
      batch: (value) => kv.store(newName()).batch([{ put: { key: "a", value } }]),
      cached: (value) => kv.cached(newName(), () => value),
      send: (payload) => kv.topic(newName()).send(payload),
      sendAll: (payload) => kv.topic(newName()).sendAll([{ payload }]),
      submit: (metadata) => kv.leaderboard(newName(), BOARD).submit("a", 1, { metadata }),
      submitAll: (metadata) =>
        kv.leaderboard(newName(), BOARD).submitAll([{ member: "a", score: 1, metadata }]),
      session: async (value) => fieldJson("a", value),
    }),
  )("is rejected by %s, and logged if it is nested", async ([, write], { expect }) => {
    for (const value of [new Map([[1, 2]]), new Blob(["a"]), new Response("a")]) {
      await expect(write(value)).rejects.toThrow(`cannot hold this ${value.constructor.name}`);
    }
    const field = newName();
    await write({ [field]: new Set([1]) });
    expect(logged(`${field} is stored as {}`)).toBe(1);
  });

  it("includes an ArrayBuffer where only JSON can be stored", async ({ expect }) => {
    const bytes = new ArrayBuffer(1);
    for (const write of [
      () => kv.items.set(newName(), bytes),
      () => kv.cached(newName(), () => bytes),
      () => kv.topic(newName()).send(bytes),
      () => kv.topic(newName()).sendAll([{ payload: bytes }]),
      () => kv.leaderboard(newName(), BOARD).submit("a", 1, { metadata: bytes }),
      async () => fieldJson("a", bytes),
    ]) {
      await expect(write()).rejects.toThrow("cannot hold this ArrayBuffer");
    }
  });
});

describe("an unknown option", () => {
  const kv = TRANSPORTS["in a Worker"]();
  const store = kv.store(newName());

  it.for<[name: string, ours: string, call: (options: object) => Promise<unknown>]>([
    ["expirationTtl", "ttlMs", (options) => store.set("a", 1, options)],
    ["expiresInMs", "ttlMs", (options) => store.set("a", 1, options)],
    ["expiration_ttl", "ttlMs", (options) => store.set("a", 1, options)],
    ["ttlSec", "ttlMs", (options) => store.set("a", 1, options)],
    ["timeToLive", "ttlMs", (options) => store.set("a", 1, options)],
    ["maxAgeMs", "ttlMs", (options) => kv.cached(newName(), () => 1, options)],
    ["NX", "ifAbsent", (options) => store.set("a", 1, options)],
    ["keepTtl", "update", (options) => store.set("a", 1, options)],
    ["ifMatch", "ifVersion", (options) => store.delete("a", options)],
    ["ex", "ttlMs", (options) => store.update("a", () => 1, options)],
    ["px", "ttlMs", (options) => store.increment("a", options)],
    ["ex", "ttlMs", (options) => store.batch([{ put: { key: "a", value: 1, ...options } }])],
    [
      "ttlMs",
      "ttlMs in each",
      (options) => store.batch([{ put: { key: "a", value: 1 } }], options),
    ],
    ["ttl", "ttlMs", (options) => kv.cached(newName(), () => 1, options)],
    ["ttl", "ttlMs", (options) => kv.lock(newName(), () => 1, options)],
  ])("is rejected if it is %s, in favor of %s", async ([name, ours, call], { expect }) => {
    await expect(call({ [name]: 60 })).rejects.toThrow(`no option ${name}. Use ${ours}`);
    expect(await store.get("a")).toBeNull();
  });

  it("is accepted by a batch unless an operation would lose it", async ({ expect }) => {
    const shared = { ttlMs: 60_000, ifAbsent: true, deadlineMs: 20_000 };
    const own = kv.store(newName());
    const put = { key: "a", value: 1, ttlMs: shared.ttlMs, ifAbsent: true };
    const lacking = [{ put }, { put: { key: "b", value: 2, ttlMs: 1 } }];
    await expect(own.batch(lacking, shared)).rejects.toThrow("Use ifAbsent in each operation");
    const conditional: object = { ifVersion: "1" };
    await expect(own.batch([{ delete: { key: "a" } }], conditional)).rejects.toThrow("ifVersion");
    await own.batch([{ put }, { delete: { key: "b" } }], shared);
    expect(await own.entry("a")).toMatchObject({ value: 1, expiresInMs: expect.any(Number) });
  });

  it("is otherwise logged once, also if the equivalent option is set", async ({ expect }) => {
    const name = newName();
    const options: object = { [name]: 1, ttl: 60, ttlMs: 60_000 };
    for (const key of ["b", "c"]) await store.set(key, 1, options);
    await store.get("b", options);
    await kv.limiter({ ...POLICY, name }).usage("ann", options);
    expect([logged(`set has no option ${name}`), logged(name)]).toEqual([1, 3]);
  });

  it("is rejected by increment, which does not log that it is ignored", async ({ expect }) => {
    const name = newName();
    const options: object = { [name]: 1 };
    await expect(store.increment("n", options)).rejects.toThrow(name);
    expect(logged(name)).toBe(0);
  });

  it("is logged by the middlewares and by `patterns`", ({ expect }) => {
    const name = newName();
    const options: object = { [name]: 1 };
    patterns(env, options);
    session(options);
    rateLimit({ policies: [], ...options });
    expect(logged(name)).toBe(3);
  });
});

describe("a number or a string in place of the options", () => {
  const kv = TRANSPORTS["in a Worker"]();
  const store = kv.store(newName());

  it.for(
    Object.entries<(options: never) => Promise<unknown>>({
      set: (options) => store.set("a", 1, options),
      update: (options) => store.update("a", () => 1, options),
      increment: (options) => store.increment("a", options),
      cached: (options) => kv.cached(newName(), () => 1, options),
    }),
  )("is rejected by %s", async ([, call], { expect }) => {
    for (const given of [60, "EX"]) {
      await expect(call(given as never)).rejects.toThrow(`as an object, not a ${typeof given}`);
    }
    expect(await store.get("a")).toBeNull();
  });

  it("is logged by other methods, to which `map` passes an index", async ({ expect }) => {
    expect(await store.get("a", 1 as never)).toBeNull();
    await kv.limiter({ ...POLICY, name: newName() }).check("ann", 5 as never);
    expect(logged("as an object, not a number")).toBe(2);
  });
});

describe.for(Object.entries(TRANSPORTS))("%s", ([, transport]) => {
  const kv = transport();

  it("`entry` has the TTL, and `update` keeps it unless told otherwise", async ({ expect }) => {
    for (const values of expiring(kv)) {
      const key = newName();
      const hoursLeft = async () =>
        Math.round(Number((await values.entry(key))?.expiresInMs) / HOUR_MS);
      await values.update(key, () => 1, { keepTtl: true, ttlMs: HOUR_MS });
      await values.update(key, () => 2);
      await values.update(key, () => 3, { keepTtl: true, ttlMs: 5 * HOUR_MS });
      expect(await hoursLeft()).toBe(1);
      await values.update(key, () => 3, { ttlMs: 5 * HOUR_MS });
      expect(await hoursLeft()).toBe(5);
      await values.update(key, () => 4, { keepTtl: false });
      expect(await values.entry(key)).toStrictEqual({ value: 4, version: expect.any(String) });
    }
  });

  it("a write that would soon forget the caller's own key rejects it", async ({ expect }) => {
    for (const values of [...expiring(kv), kv.items]) {
      const [key, options] = [newName(), { idempotencyKey: "payment-1" }];
      await values.set(key, 1);
      const ifUnchanged = await values.entry(key);
      for (const write of [
        () => values.set(key, 2, options),
        () => values.set(key, 2, { ...options, ifUnchanged }),
        () => values.update(key, () => 2, options as never),
        () => values.delete(key, options),
      ])
        await expect(write()).rejects.toThrow("pass your own key to a store's batch or increment");
      expect(await values.get(key)).toBe(1);
    }
  });

  it("errors use the caller's terms", async ({ expect }) => {
    const store = kv.store(newName());
    await store.set("a", 1, { idempotencyKey: "kv-minute-k" });
    const failures = await Promise.all(
      [
        store.set("a", 2, { ifAbsent: true }),
        store.set("a", 2, { idempotencyKey: "kv-minute-k" }),
        store.set("a", "x".repeat(300_000)),
      ].map((call) => call.catch(({ message }) => message)),
    );
    expect(failures).toEqual([
      "precondition_failed: The key already exists. Read it again, and retry if your change still applies.",
      expect.stringMatching(/^idempotency_mismatch: This idempotencyKey .* different arguments\./),
      "too_large: The data must be at most 262144 bytes.",
    ]);
  });

  it("`cached` inside its own loader skips the cache, unless it is recursive", async ({
    expect,
  }) => {
    const id = newName();
    const inside = (load: () => unknown) => async () => {
      await scheduler.wait(1);
      return await kv.cached(id, load, { signal: AbortSignal.timeout(20_000) });
    };
    const recursive = (): unknown => inside(recursive)();
    await expect(recursive()).rejects.toThrow("recursively");
    expect(await inside(inside(() => 7))()).toBe(7);
    expect([await kv.cached(id, () => 8), logged("inside its own loader")]).toEqual([7, 1]);
  });
});

describe("a plan with a limit of 0 or Infinity", () => {
  const planOf = (limit: number) =>
    ({ name: "exports", algorithm: "gcra", limit, windowMs: 60_000 }) as const;
  /** Any store call fails with this `env`. */
  const NO_STORE = { RATE_LIMIT_STORE: "redis" };

  it("needs no store in the library", async ({ expect }) => {
    const kv = patterns(NO_STORE);
    const stored = ({ name, ...definition }: ReturnType<typeof planOf>) =>
      kv.rateLimit(name, definition);
    for (const limiterOf of [kv.limiter, stored]) {
      const [none, any] = [limiterOf(planOf(0)), limiterOf(planOf(Number.POSITIVE_INFINITY))];
      expect(await none.check("ann")).toMatchObject({ allowed: false, retryAfterMs: 60_000 });
      expect(await none.reserve("ann", 1)).not.toHaveProperty("reservation");
      expect(await any.reserve("ann", 1e9)).toMatchObject({
        allowed: true,
        reservation: expect.any(String),
      });
      expect([(await any.settle("ann", 5)).settled, await all(none.limited())]).toEqual([0, []]);
      await expect(limiterOf(planOf(1)).check("ann")).rejects.toThrow("not_configured");
    }
  });

  it("resets what a key used under another plan", async ({ expect }) => {
    const [kv, key] = [patterns(env), newName()];
    await kv.limiter(planOf(5)).check(key, { cost: 5 });
    await kv.limiter(planOf(0)).reset(key);
    expect(await kv.limiter(planOf(5)).usage(key)).toMatchObject({ remaining: 5 });
  });

  it.for([
    { limits: [0], status: 429, retryAfter: "60" },
    { limits: [5, 0], status: 429, retryAfter: "60" },
    { limits: [Number.POSITIVE_INFINITY], status: 200, retryAfter: null },
    { limits: [], status: 200, retryAfter: null },
  ])(
    "needs no store in the middleware: $limits",
    async ({ limits, status, retryAfter }, { expect }) => {
      const list = limits.map((limit) => ({ ...planOf(limit), name: newName() }));
      for (const policies of [list, () => list]) {
        const limiter = rateLimit({ policies });
        const app = new Hono().get("/", limiter, async (c) => c.json(await limiter.settle(c, 3)));
        const response = await app.request("/", {}, NO_STORE);
        expect([response.status, response.headers.get("Retry-After")]).toEqual([
          status,
          retryAfter,
        ]);
      }
    },
  );
});
