/**
 * @module
 * Several limiters of one app with the same name. `deployed` simulates a deployment by reloading the modules, as a new
 * isolate does.
 */
import { type Env, Hono, type MiddlewareHandler } from "hono";
import { beforeEach, describe, it, type Mock, vi } from "vitest";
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

describe("two lists with one name", () => {
  it.for(["fixed-window", "token-bucket"] as const)(
    "throw if the numbers of a %s differ",
    async (algorithm, { expect }) => {
      const day = { algorithm, windowMs: 24 * HOUR_MS };
      await expect(deployed({ ...day, limit: 3 }, { ...day, limit: 2 })).rejects.toThrow(
        'called "api"',
      );
    },
  );

  itOnBothStores("count separately if the numbers of a gcra differ", async ({ expect }) => {
    const call = await deployed({ limit: 3, windowMs: HOUR_MS }, { limit: 1, windowMs: HOUR_MS });
    const replies = [];
    for (const route of [1, 1, 0, 0, 1]) replies.push(await call(route));
    expect(replies).toEqual([
      [200, 0],
      [429, 0],
      [200, 2],
      [200, 1],
      [429, 0],
    ]);
  });

  it("may follow each other, as when a dev server reloads a module", async ({ expect }) => {
    await deployed({ algorithm: "token-bucket", limit: 3, windowMs: HOUR_MS });
    const { rateLimit } = await import("../../middleware.ts");
    const policies = [
      { name: "api", algorithm: "token-bucket", limit: 2, windowMs: HOUR_MS } as const,
    ];
    expect(() => rateLimit({ policies })).not.toThrow();
  });

  itOnBothStores("share their count on different routes", async ({ expect }) => {
    const call = await deployed(API, { ...API, onError: "closed" });
    expect([await call(0), await call(1)]).toEqual([
      [200, 3],
      [200, 2],
    ]);
  });
});

describe("a generous limit with the name of a strict one", () => {
  const strict = { name: "api", algorithm: "gcra", ...SIGN_IN } as const;
  const generous = { ...strict, limit: 1_000_000, windowMs: 1 };
  const list = (policy: InlinePolicy) => ({ policies: [policy] });
  const chosen = (policy: InlinePolicy) => ({ policies: () => [policy] });
  const cases = {
    "lists that are created for each request": [list(strict), list(generous), "late"],
    "such lists in Node": [list(strict), list(generous)],
    "a function beside a list": [list(strict), chosen(generous)],
    "a list beside a function": [chosen(strict), list(generous)],
    "a function that only logs": [chosen(strict), { ...chosen(generous), logOnly: true }],
  } as const;

  for (const [title, [first, second, late]] of Object.entries(cases))
    itOnBothStores(`does not weaken it: ${title}`, async ({ expect }) => {
      resetIsolate();
      const { rateLimit } = await import("../../middleware.ts");
      const isolate = fixture.newIsolate();
      const create = (options: RateLimitOptions<Env>) => {
        // On Cloudflare, a running clock means that a request has begun.
        if (late) vi.stubGlobal("WebSocketPair", {});
        const limiter = rateLimit({
          access: () => isolate.request(),
          user: () => "ann",
          ...options,
        });
        vi.unstubAllGlobals();
        return limiter;
      };
      const signIn = create(first);
      await Promise.resolve();
      const app = new Hono().use(create(second)).use("/sign-in", signIn);
      app.get("*", (c) => c.text("served"));
      const statuses = [];
      for (const path of ["/sign-in", "/", "/sign-in", "/", "/sign-in", "/"])
        statuses.push((await app.request(path)).status);
      expect(statuses).toEqual([200, 200, 200, 200, 429, 200]);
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

  const cost = (units: number) => ({ cost: () => units });
  const otherTenant = () => ({
    ...fixture.request(),
    space: { ...fixture.request().space, tenant: "other" },
  });
  const otherDatabase = () => ({ ...fixture.request(), databaseUrl: "https://other.example" });

  it.for<[string, Options, Options, number[]]>([
    ["two lists", cost(2), cost(2), [200, 200, 429]],
    ["a list and a function", cost(2), { ...cost(2), policies: () => [policy] }, [200, 200, 429]],
    ["a limit that the first uses up", cost(4), cost(4), [200, 429, 429]],
    ["a higher cost behind", {}, cost(2), [200, 200, 429]],
    ["a higher cost in front", cost(2), {}, [200, 200, 429]],
    ["a lower limit behind", {}, { policies: () => [{ ...policy, burst: 1 }] }, [200, 429, 429]],
  ])("charge a request once, with %s", async ([, first, second, expected], { expect }) => {
    const create = await newIsolate();
    expect(await statuses(routers(create(first), create(second)))).toEqual(expected);
    expect(warn).not.toHaveBeenCalled();
  });

  itOnBothStores("charge nothing for a request that the second rejects", async ({ expect }) => {
    const create = await newIsolate();
    const quota = { name: "plan", algorithm: "quota", limit: 4, period: "month" } as const;
    for (const [user, second, rejection] of [
      ["ann", cost(4), 429],
      ["bob", cost(6), 422],
      ["cid", { policies: () => [{ ...quota, limit: 0 }] }, 429],
    ] as const) {
      const options = { policies: () => [quota], user: () => user };
      const app = routers(create(options), create({ ...options, ...second }));
      const status = async (path: string) => (await app.request(path)).status;
      await status("/orders");
      expect(await statuses(app), user).toEqual([rejection, rejection, rejection]);
      const rest = [];
      for (let n = 0; n < 4; n += 1) rest.push(await status("/orders"));
      expect(rest, user).toEqual([200, 200, 200, 429]);
    }
  });

  it("charge it once across an inner app", async ({ expect }) => {
    const create = await newIsolate();
    const inner = router(create(), "/drivers");
    const app = new Hono().use(create()).all("*", (c) => inner.fetch(c.req.raw));
    expect(await statuses(app)).toEqual([200, 200, 200]);
  });

  it("settle that one charge", async ({ expect }) => {
    const create = await newIsolate();
    const [first, second] = [create(cost(4)), create(cost(4))];
    const app = new Hono().get("/drivers", first, second, async (c) => {
      await second.settle(c, 0);
      await first.settle(c, 0);
      return c.text("served");
    });
    expect(await statuses(app)).toEqual([200, 200, 200]);
  });

  it.for<[string, Options]>([
    ["another name", { policies: [{ ...policy, name: "other" }] }],
    ["another caller", { user: () => "team" }],
    ["another tenant", { access: otherTenant }],
  ])("both count if the second has %s", async ([, options], { expect }) => {
    const create = await newIsolate();
    const app = routers(create(), create({ ...options, ...cost(2) }));
    expect(await statuses(app)).toEqual([200, 200, 429]);
  });

  it("both count if the second names another database", async ({ expect }) => {
    const create = await newIsolate();
    expect(await statuses(routers(create(), create({ access: otherDatabase })))).toEqual([
      200, 200, 429,
    ]);
  });
});

describe("a limiter that changes with a deployment", () => {
  itOnBothStores("keeps what callers have used", async ({ expect }) => {
    const first = await deployed({ ...API, burst: 10 });
    for (let n = 0; n < 3; n += 1) await first(0);
    const second = await deployed(API);
    expect(await second(0)).toEqual([200, 0]);
    expect(await second(0)).toEqual([429, 0]);
  });

  itOnBothStores(
    "applies the limit in the code after a rollback, whatever the revision",
    async ({ expect }) => {
      const newer = await deployed({ limit: 100, windowMs: HOUR_MS, revision: 2 });
      await newer(0);
      const rolledBack = await deployed({ limit: 1, windowMs: HOUR_MS });
      expect(await rolledBack(0)).toEqual([429, 0]);
    },
  );
});
