import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { jsonCalls } from "../../http/test/json-calls.ts";
import { rateLimitingRoutes } from "../http/routes.ts";

const HOUR_MS = 3_600_000;

const call = jsonCalls({
  worker: exports.default,
  key: inject("apiKey"),
  pattern: "rate-limiting",
  routes: rateLimitingRoutes,
});

const newName = () => `quota-${crypto.randomUUID()}`;

describe("a quota over HTTP", () => {
  const RATE = { algorithm: "gcra", limit: 2, windowMs: HOUR_MS, onError: "closed" };
  const DAILY = { algorithm: "quota", limit: 2, period: "day", onError: "closed" };
  const put = (name: string, body: object) => call("PUT", `/policies/${name}`, { body });
  const check = (name: string, body: object) => call("POST", `/policies/${name}/check`, { body });

  it("is created, reports when its period ends, and cannot change its period", async ({
    expect,
  }) => {
    const policy = newName();
    const berlin = { ...DAILY, timeZone: "Europe/Berlin" };
    const created = await put(policy, berlin);
    const reported = { ...berlin, policy, windowMs: 24 * HOUR_MS, burst: 2 };
    expect(created).toMatchObject({ status: 201, body: reported });
    expect((await call("GET", `/policies/${policy}`)).body).toEqual(created.body);
    const passed = await check(policy, { key: "ann", cost: 2 });
    expect(passed.headers.get("RateLimit-Policy")).toBe(`"${policy}";q=2;w=86400`);
    const untilMs = passed.body.resetMs;
    expect(untilMs).toBeGreaterThan(0);
    expect(untilMs).toBeLessThanOrEqual(25 * HOUR_MS);
    const rejected = await check(policy, { key: "ann" });
    expect(rejected.status).toBe(429);
    const seconds = Math.ceil(rejected.body.retryAfterMs / 1_000);
    expect(rejected.headers.get("Retry-After")).toBe(`${seconds}`);
    expect(rejected.headers.get("RateLimit")).toBe(`"${policy}";r=0;t=${seconds};a=0;w=${seconds}`);
    const other = await put(policy, { ...berlin, period: "month" });
    expect(other).toMatchObject({ status: 409, body: { code: "policy_differs" } });
    expect(other.body.errors).toContainEqual({
      at: "body.period",
      message: "is day in the policy",
    });
  });

  it("reports which field is invalid", async ({ expect }) => {
    const fault = async (definition: object) => {
      const { status, body } = await put(newName(), definition);
      return [status, ...(body.errors ?? []).map(({ at }: { at: string }) => at)];
    };
    expect(await put(newName(), { ...DAILY, timeZone: "Berlin" })).toMatchObject({
      status: 400,
      body: {
        errors: [
          {
            at: "body.timeZone",
            message: "must be a time zone of the IANA database, such as Europe/Berlin, or UTC",
          },
        ],
      },
    });
    expect(await fault({ ...DAILY, period: undefined })).toEqual([400, "body.period"]);
    expect(await fault({ ...DAILY, period: "year" })).toEqual([400, "body.period"]);
    expect(await fault({ ...DAILY, windowMs: 1 })).toEqual([400, "body.windowMs"]);
    expect(await fault({ ...DAILY, burst: 1 })).toEqual([400, "body.burst"]);
    expect(await fault({ ...RATE, period: "day" })).toEqual([400, "body.period"]);
    expect(await fault({ ...RATE, timeZone: "UTC" })).toEqual([400, "body.timeZone"]);
    expect(await fault({ ...RATE, windowMs: undefined })).toEqual([400, "body.windowMs"]);
  });
});
