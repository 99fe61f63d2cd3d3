import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import { checkDeclared } from "../../http/test/check-declared.ts";
import { PROTECTED } from "../http/endpoints.ts";
import { rateLimitingRoutes } from "../http/routes.ts";

const KEY = inject("apiKey");
const HOUR_MS = 3_600_000;

let policies = 0;

const newName = () => {
  policies += 1;
  return `worker-test-${Date.now()}-${policies}`;
};

/** Sends a request, and checks that the endpoint declares its response. */
async function call(method: string, path: string, body?: unknown, idempotencyKey?: string) {
  const reply = await exports.default.fetch(`http://worker/rate-limiting${path}`, {
    method,
    headers: {
      Authorization: `Bearer ${KEY}`,
      ...(body === undefined ? {} : { "Content-Type": "application/json" }),
      ...(idempotencyKey === undefined ? {} : { "Idempotency-Key": idempotencyKey }),
    },
    ...(body === undefined ? {} : { body: typeof body === "string" ? body : JSON.stringify(body) }),
  });
  const text = await reply.text();
  const reported = text === "" ? null : JSON.parse(text);
  const exchange = { method, path, status: reply.status, body: reported };
  checkDeclared(
    [...rateLimitingRoutes, { method: "GET", path: "/protected", spec: PROTECTED }],
    exchange,
  );
  return { status: reply.status, body: reported, headers: reply.headers };
}

const HOURLY = { algorithm: "gcra", limit: 2, windowMs: HOUR_MS, onError: "closed" };

async function newPolicy(definition: object = {}): Promise<string> {
  const name = newName();
  const put = await call("PUT", `/policies/${name}`, { ...HOURLY, ...definition });
  if (put.status !== 201) throw new Error(`${put.status}`);
  return name;
}

const check = (policy: string, body: object = { key: "ann" }) =>
  call("POST", `/policies/${policy}/check`, body);

describe("policies over HTTP", () => {
  it("are created, changed, read, listed and deleted", async ({ expect }) => {
    const policy = newName();
    const created = await call("PUT", `/policies/${policy}`, HOURLY);
    expect(created).toMatchObject({
      status: 201,
      body: { policy, ...HOURLY, burst: 2, revision: expect.any(Number) },
    });
    expect(await call("PUT", `/policies/${policy}`, HOURLY)).toMatchObject({
      status: 200,
      body: created.body,
    });
    const changed = await call("PUT", `/policies/${policy}`, { ...HOURLY, burst: 5 });
    expect(changed).toMatchObject({ status: 200, body: { burst: 5 } });
    expect(changed.body.revision).toBeGreaterThan(created.body.revision);
    expect((await call("GET", `/policies/${policy}`)).body).toEqual(changed.body);
    expect((await call("GET", "/policies")).body.policies).toContainEqual(changed.body);
    expect(await call("DELETE", `/policies/${policy}`)).toMatchObject({ status: 204, body: null });
    expect(await call("DELETE", `/policies/${policy}`)).toMatchObject({ status: 204 });
    expect(await call("GET", `/policies/${policy}`)).toMatchObject({
      status: 404,
      body: { code: "no_such_policy" },
    });
  });

  it("are not replaced by a lower revision", async ({ expect }) => {
    const policy = newName();
    const put = (revision: number, definition: object = {}) =>
      call("PUT", `/policies/${policy}?revision=${revision}`, { ...HOURLY, ...definition });
    const { status, body } = await put(2);
    expect([status, body.definitionRevision]).toEqual([201, 2]);
    expect(await put(1, { limit: 9 })).toMatchObject({ status: 200, body });
    expect(await put(2, { limit: 8 })).toMatchObject({
      status: 200,
      body: { limit: 8, replacements: 1 },
    });
    expect(await put(0)).toMatchObject({ status: 400, body: { code: "bad_query" } });
    await put(Number.MAX_SAFE_INTEGER, { limit: 9 });
    expect(await call("GET", `/policies/${policy}`)).toMatchObject({
      body: { limit: 9, definitionRevision: Number.MAX_SAFE_INTEGER },
    });
  });

  it("cannot change what their counters depend on", async ({ expect }) => {
    const policy = await newPolicy({ algorithm: "fixed-window" });
    const other = await call("PUT", `/policies/${policy}`, {
      ...HOURLY,
      algorithm: "fixed-window",
      windowMs: 1,
    });
    expect(other).toMatchObject({
      status: 409,
      body: { code: "policy_differs", outcome: "not_applied" },
    });
    expect(other.body.errors).toContainEqual({
      at: "body.windowMs",
      message: `is ${HOUR_MS} in the policy`,
    });
  });

  it("are accepted up to their limits and rejected beyond them", async ({ expect }) => {
    const put = async (definition: object) =>
      (await call("PUT", `/policies/${newName()}`, { ...HOURLY, ...definition })).status;
    const most = { limit: 1_000_000, burst: 1_000_000, windowMs: 2_678_400_000 };
    expect(await put(most)).toBe(201);
    expect(await put({ burst: 2_499_999_998, onError: undefined })).toBe(201);
    expect(await put({ limit: 1, burst: 1, windowMs: 1 })).toBe(201);
    for (const bad of [
      { limit: 1e15 },
      { limit: 0 },
      { limit: 1.5 },
      { burst: 2_500_000_000 },
      { burst: 0 },
      { windowMs: 1e15 },
      { windowMs: 0 },
      { algorithm: "cached-fixed-window" },
      { onError: "ajar" },
      { more: 1 },
      { algorithm: "fixed-window", burst: 2 },
      { algorithm: "sliding-window", burst: 2 },
    ]) {
      expect(await put(bad), JSON.stringify(bad)).toBe(400);
    }
    expect((await call("PUT", "/policies/b%20d", HOURLY)).body.code).toBe("bad_name");
  });
});

describe("checks over HTTP", () => {
  it("are allowed or rejected, with matching headers", async ({ expect }) => {
    // A rejection is cached for a second.
    ignoreStalls();
    const policy = await newPolicy();
    const first = await check(policy);
    expect(first).toMatchObject({
      status: 200,
      body: { allowed: true, limit: 2, remaining: 1, resetMs: HOUR_MS / 2, retryAfterMs: 0 },
    });
    expect(first.headers.get("RateLimit-Policy")).toBe(`"${policy}";q=2;w=3600`);
    expect(first.headers.get("RateLimit")).toBe(`"${policy}";r=1;t=1800;a=1;w=1800`);
    expect(first.headers.get("Retry-After")).toBeNull();
    await check(policy);
    const rejected = await check(policy);
    expect(rejected).toMatchObject({ status: 429, body: { allowed: false, remaining: 0 } });
    expect(rejected.headers.get("Kv-Cost")).toBe("trips=1, requests=1");
    expect(rejected.headers.get("Retry-After")).toBe(
      String(Math.ceil(rejected.body.retryAfterMs / 1_000)),
    );
    const again = await check(policy);
    expect(again.status).toBe(429);
    expect(again.headers.get("Kv-Cost")).toBe("trips=0, requests=0");
    expect(await call("GET", `/policies/${policy}/keys/ann`)).toMatchObject({
      status: 200,
      body: { allowed: false, limit: 2, remaining: 0 },
    });
    expect(await call("DELETE", `/policies/${policy}/keys/ann`)).toMatchObject({ status: 204 });
    expect(await check(policy)).toMatchObject({ status: 200, body: { remaining: 1 } });
  });

  it("of several policies are charged to all or to none", async ({ expect }) => {
    const [wide, narrow] = [await newPolicy({ limit: 100 }), await newPolicy({ limit: 1 })];
    const checks = [
      { policy: wide, key: "ann", cost: 10 },
      { policy: narrow, key: "ann" },
    ];
    const passed = await call("POST", "/check", { checks });
    expect(passed).toMatchObject({ status: 200, body: { allowed: true } });
    expect(passed.headers.get("RateLimit")).toBe(
      `"${wide}";r=90;t=36;a=90;w=36, "${narrow}";r=0;t=3600;a=0;w=3600`,
    );
    expect(await call("POST", "/check", { checks })).toMatchObject({
      status: 429,
      body: {
        allowed: false,
        results: [
          { allowed: true, remaining: 90 },
          { allowed: false, remaining: 0 },
        ],
      },
    });
  });

  it("report which field is invalid", async ({ expect }) => {
    const [gcra, fixed] = [await newPolicy(), await newPolicy({ algorithm: "fixed-window" })];
    expect(await check("no-such")).toMatchObject({ status: 404, body: { outcome: "not_applied" } });
    expect(await check(gcra, { key: "ann", cost: 3 })).toMatchObject({
      status: 422,
      body: { code: "cost_too_high", errors: [{ at: "body.cost", message: "must be at most 2" }] },
    });
    const together = (second: object) =>
      call("POST", "/check", { checks: [{ policy: gcra, key: "ann" }, second] });
    expect(await together({ policy: fixed, key: "ann" })).toMatchObject({
      status: 422,
      body: { code: "not_combinable", errors: [{ at: "body.checks.1.policy" }] },
    });
    expect(await together({ policy: gcra, key: "ann" })).toMatchObject({
      status: 400,
      body: { code: "bad_body" },
    });
    expect((await call("GET", `/policies/${gcra}/keys/ann`)).body.remaining).toBe(2);
  });

  it("accept keys of any characters and length, and up to eight policies", async ({ expect }) => {
    const policy = await newPolicy();
    const status = async (key: unknown) => (await check(policy, { key })).status;
    expect(await status("ä".repeat(256))).toBe(200);
    expect(await status(`${"ä".repeat(256)}x`)).toBe(200);
    expect(await status("/ ?#:%")).toBe(200);
    expect((await call("GET", `/policies/${policy}/keys/%2F%20%3F%23%3A%25`)).body).toMatchObject({
      remaining: 1,
    });
    expect(await status("\ud800")).toBe(200);
    expect(await status("")).toBe(400);
    expect(await status(1)).toBe(400);
    const many = (length: number) =>
      call("POST", "/check", {
        checks: Array.from({ length }, (_, i) => ({ policy, key: `many-${i}` })),
      });
    expect(await many(8)).toMatchObject({ status: 200 });
    expect(await many(9)).toMatchObject({ status: 400 });
    expect(await many(0)).toMatchObject({ status: 400 });
  });

  it("can be reservations, with gcra and quotas only", async ({ expect }) => {
    const post = (policy: string, what: string, body: object) =>
      call("POST", `/policies/${policy}/${what}`, { key: "ann", ...body });
    const policy = await newPolicy();
    const { body } = await post(policy, "reserve", { cost: 2 });
    expect(body).toMatchObject({ allowed: true, remaining: 0, resetMs: 300_000 });
    const rejected = await post(policy, "reserve", { cost: 1 });
    expect([rejected.status, rejected.body.reservation]).toEqual([429, undefined]);
    const { reservation } = body;
    expect(await post(policy, "settle", { units: -1, reservation })).toMatchObject({
      body: { errors: [{ at: "body.units" }] },
    });
    const fixed = await newPolicy({ algorithm: "fixed-window" });
    const not = { status: 422, body: { code: "not_reservable" } };
    expect(await post(fixed, "reserve", { cost: 1 })).toMatchObject(not);
    expect(await post(fixed, "settle", { units: 1, reservation })).toMatchObject(not);
  });

  it("are settled once the caller knows the actual cost", async ({ expect }) => {
    const policy = await newPolicy({ limit: 1_000, windowMs: 31 * 24 * HOUR_MS });
    await check(policy, { key: "ann", cost: 800 });
    const settle = (body: object, key?: string) =>
      call("POST", `/policies/${policy}/settle`, body, key);
    const first = await settle({ key: "ann", units: -500 }, "answer-1");
    expect(first).toMatchObject({
      status: 200,
      body: { settled: -500, allowed: true, limit: 1_000, remaining: 700, retryAfterMs: 0 },
    });
    expect(first.headers.get("Kv-Cost")).toMatch(/^trips=[12], requests=[12]$/);
    const again = await settle({ key: "ann", units: -500 }, "answer-1");
    expect(again).toMatchObject({ status: 200, body: first.body });
    expect(again.headers.get("Idempotency-Replayed")).toBe("true");
    expect(await settle({ key: "ann", units: -501 }, "answer-1")).toMatchObject({
      status: 422,
      body: { code: "idempotency_mismatch" },
    });
    expect(await settle({ key: "ann", units: 900 })).toMatchObject({
      body: { settled: 900, allowed: false, remaining: 0 },
    });
    expect(await check(policy)).toMatchObject({ status: 429 });
    for (const bad of [{ units: 1 }, { key: "ann" }, { key: "ann", units: "1" }]) {
      expect((await settle(bad)).status, JSON.stringify(bad)).toBe(400);
    }
    expect(await settle({ key: "ann", units: 2 ** 53 })).toMatchObject({
      status: 400,
      body: { errors: [{ at: "body.units", message: "must be at most 9007199254740991" }] },
    });
    expect(await call("POST", "/policies/none/settle", { key: "ann", units: 1 })).toMatchObject({
      status: 404,
      body: { code: "no_such_policy" },
    });
  });

  it("protect a route behind the middleware", async ({ expect }) => {
    const reply = await call("GET", "/protected");
    expect(reply).toMatchObject({ status: 200, body: { ok: true } });
    expect(reply.headers.get("RateLimit-Policy")).toBe('"protected";q=100;w=60');
    expect(reply.headers.get("RateLimit")).toMatch(/^"protected";r=\d+;t=1;a=\d+;w=1$/);
    // Far more than the limit, because units refill while a slow machine sends them. Only a few run at once, or the
    // rest would miss their deadline.
    const limited = [];
    for (let sent = 0; sent < 200; sent += 10) {
      const some = await Promise.all(Array.from({ length: 10 }, () => call("GET", "/protected")));
      limited.push(...some.filter(({ status }) => status === 429));
    }
    expect(limited.length).toBeGreaterThanOrEqual(20);
    expect(limited[0]?.body).toMatchObject({
      code: "rate_limited",
      retryAfterMs: expect.any(Number),
    });
    expect(limited[0]?.headers.get("RateLimit")).toMatch(/^"protected";r=0;t=1;a=0;w=1$/);
  });
});
