/**
 * @module
 * Several limiters of one app with the same name. `deployed` simulates a deployment by reloading the modules, as a new
 * isolate does.
 */
import { type Env, Hono, type MiddlewareHandler } from "hono";
import { beforeEach, describe, it, type Mock } from "vitest";
import { resetIsolate } from "../../../../local/testing/reset-isolate.ts";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import type { InlinePolicy } from "../../inline/inline-policies.ts";
import type { RateLimitOptions } from "../../middleware.ts";
import { createFixture, type Fixture } from "../fixture.ts";
import { itOnBothStores } from "../stores/both-stores.ts";

const HOUR_MS = 3_600_000;
const API = { limit: 100, windowMs: HOUR_MS, burst: 4 };
const SIGN_IN = { limit: 2, windowMs: 24 * HOUR_MS };

const { redis } = useTestStores("redis");
let fixture: Fixture;

let warn: Mock;
beforeEach(() => {
  fixture = createFixture(redis);
  warn = spyOnLog("warn");
});

type Numbers = Omit<InlinePolicy, "name" | "algorithm"> & Partial<InlinePolicy>;

/** An isolate that creates these limiters in this order, all named `api`. Returns a function to call each. */
async function deployed(...limiters: readonly Numbers[]) {
  resetIsolate();
  const { rateLimit } = await import("../../middleware.ts");
  const isolate = fixture.newIsolate();
  const app = new Hono();
  for (const [i, numbers] of limiters.entries()) {
    const policies = [{ name: "api", algorithm: "gcra", ...numbers } as const];
    const access = () => isolate.request();
    app.get(`/${i}`, rateLimit({ access, policies, user: () => "ann" }), (c) => c.text("served"));
  }
  return async (index: number) => {
    const { status, headers } = await app.request(`/${index}`);
    return [status, Number(/r=(\d+)/.exec(headers.get("RateLimit") ?? "")?.[1])];
  };
}

describe("two limiters with one name", () => {
  itOnBothStores(
    "count separately if their numbers differ, in any order of requests",
    async ({ expect }) => {
      const call = await deployed(API, SIGN_IN, API);
      expect(await call(0)).toEqual([200, 3]);
      expect(await call(0)).toEqual([200, 2]);
      expect(await call(1)).toEqual([200, 1]);
      expect(await call(2)).toEqual([200, 1]);
      const other = await deployed(API, SIGN_IN, API);
      expect(await other(1)).toEqual([200, 0]);
      expect(await other(1)).toEqual([429, 0]);
      expect(await other(0)).toEqual([200, 0]);
      expect(warn).toHaveBeenCalledWith(expect.stringContaining('called "api"'));
      expect(warn).toHaveBeenCalledTimes(2);
    },
  );

  itOnBothStores("count separately with every algorithm", async ({ expect }) => {
    for (const algorithm of ["fixed-window", "sliding-window", "token-bucket"] as const) {
      fixture = createFixture(redis);
      const day = { algorithm, windowMs: 24 * HOUR_MS };
      const call = await deployed({ ...day, limit: 3 }, { ...day, limit: 2 });
      expect([await call(0), await call(0), await call(1)], algorithm).toEqual([
        [200, 2],
        [200, 1],
        [200, 1],
      ]);
    }
  });

  it("give the first limiter the counts of an earlier version", async ({ expect }) => {
    const used = 3 * API.windowMs;
    const text = `${used} ${Date.now()} 1 ${API.limit} ${API.windowMs} ${API.burst} 0`;
    const { instance, tenant } = fixture.request().space;
    const key = `${instance}:rate-limiting:-:${tenant}:inline-level:api:user%3Aann`;
    await fixture.inspect().command(["SET", key, text, "PX", HOUR_MS]);
    const call = await deployed(API, SIGN_IN);
    expect(await call(1)).toEqual([200, 1]);
    expect(await call(0)).toEqual([200, 0]);
    expect(await call(0)).toEqual([429, 0]);
  });
});

describe("two limiters in front of one route", () => {
  type Options = Partial<RateLimitOptions<Env>>;
  const policy = { name: "api", algorithm: "gcra", ...API } as const;

  /** Returns a function that creates a limiter of a new isolate. */
  async function newIsolate() {
    resetIsolate();
    const { rateLimit } = await import("../../middleware.ts");
    const isolate = fixture.newIsolate();
    const access = () => isolate.request();
    return (options?: Options) =>
      rateLimit({ access, policies: [policy], user: () => "ann", ...options });
  }

  const router = (limiter: MiddlewareHandler, path: string) =>
    new Hono().use(limiter).get(path, (c) => c.text("served"));
  const routers = (first: MiddlewareHandler, second: MiddlewareHandler) =>
    new Hono().route("/", router(first, "/orders")).route("/", router(second, "/drivers"));

  async function statuses(app: Hono) {
    const request = new Request("http://app/drivers");
    const send = async () => (await app.fetch(request)).status;
    return [await send(), await send(), await send()];
  }

  it.for<[string, Options, number[]]>([
    ["a list", {}, [200, 200, 429]],
    ["a function", { policies: () => [policy] }, [200, 200, 429]],
    ["a limit that the first uses up", { cost: () => 4 }, [429, 429, 429]],
  ])("both count, and warn once, with %s", async ([, options, expected], { expect }) => {
    const create = await newIsolate();
    expect(await statuses(routers(create(options), create(options)))).toEqual(expected);
    expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('request against "api"'));
  });

  it("warn across an inner app", async ({ expect }) => {
    const create = await newIsolate();
    const inner = router(create(), "/drivers");
    await statuses(new Hono().use(create()).all("*", (c) => inner.fetch(c.req.raw)));
    expect(warn).toHaveBeenCalledOnce();
  });

  it.for<[string, Options | null]>([
    ["the same middleware", null],
    ["another name", { policies: [{ ...policy, name: "other" }] }],
    ["another caller", { user: () => "team" }],
    [
      "another tenant",
      {
        access: () => ({
          ...fixture.request(),
          space: { ...fixture.request().space, tenant: "other" },
        }),
      },
    ],
    ["a function's counter", { policies: () => [policy] }],
    ["no cost", { cost: () => 0 }],
  ])("do not warn if the second has %s", async ([, options], { expect }) => {
    const create = await newIsolate();
    const first = create();
    expect(await statuses(routers(first, options ? create(options) : first))).toEqual([
      200, 200, 200,
    ]);
    expect(warn).not.toHaveBeenCalled();
  });
});

describe("a limiter that changes with a deployment", () => {
  itOnBothStores("keeps what callers have used", async ({ expect }) => {
    const first = await deployed({ ...API, burst: 10 }, SIGN_IN);
    for (let n = 0; n < 3; n += 1) await first(0);
    const second = await deployed(API, SIGN_IN);
    expect(await second(0)).toEqual([200, 0]);
    expect(await second(0)).toEqual([429, 0]);
  });

  itOnBothStores(
    "starts from zero when it replaces another limiter as the first",
    async ({ expect }) => {
      const alone = await deployed(API);
      for (let n = 0; n < 4; n += 1) await alone(0);
      expect(await alone(0)).toEqual([429, 0]);
      const both = await deployed(SIGN_IN, API);
      expect(await both(0)).toEqual([200, 1]);
      expect(await both(0)).toEqual([200, 0]);
      expect(await both(0)).toEqual([429, 0]);
      expect(await both(1)).toEqual([200, 3]);
    },
  );

  itOnBothStores("applies the higher revision while both versions run", async ({ expect }) => {
    const old = await deployed({ limit: 10, windowMs: HOUR_MS });
    const fresh = await deployed({ limit: 1, windowMs: HOUR_MS, revision: 2 });
    expect((await old(0))[0]).toBe(200);
    expect((await fresh(0))[0]).toBe(429);
    expect((await old(0))[0]).toBe(429);
  });

  itOnBothStores("logs once that the newer limit outlasts a rollback", async ({ expect }) => {
    const newer = await deployed({ limit: 100, windowMs: HOUR_MS, revision: 2 });
    await newer(0);
    expect(warn).not.toHaveBeenCalled();
    const rolledBack = await deployed({ limit: 1, windowMs: HOUR_MS });
    expect([await rolledBack(0), await rolledBack(0)]).toEqual([
      [200, 98],
      [200, 97],
    ]);
    expect(warn).toHaveBeenCalledExactlyOnceWith(
      expect.stringMatching(
        /"api" \(tenant "test"\) has revision 1 .* limit of 100\..* with revision 3\./,
      ),
    );
  });
});
