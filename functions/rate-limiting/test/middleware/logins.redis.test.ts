import { type Context, Hono } from "hono";
import { beforeEach, describe, inject, it } from "vitest";
import { createTap } from "../../../../local/testing/faults/redis-interceptor.ts";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import type { InlinePolicies } from "../../inline/inline-policies.ts";
import { rateLimit } from "../../middleware.ts";
import { ALGORITHMS } from "../../policy.ts";
import { createFixture, MONTH_MS } from "../fixture.ts";
import { itOnBothStores } from "../stores/both-stores.ts";

const LOGIN = { name: "login", algorithm: "gcra", limit: 3, windowMs: MONTH_MS } as const;

// These tests' sites use one policy name with different limits, which logs a warning.
beforeEach(() => {
  spyOnLog("warn");
});

/**
 * The login from the README: 3 failures per account, and `addressLimit` for the one address that all requests share.
 */
function site({ policies = [LOGIN] as InlinePolicies, addressLimit = 1_000 } = {}) {
  const tap = createTap(() => fixture.inspect());
  const fixture = createFixture(inject("redis"), { wrap: tap.wrap });
  const access = () => fixture.request();
  const user = async (c: Context) => String((await c.req.parseBody())["email"]);
  const ofAddress = [{ ...LOGIN, name: "address", limit: addressLimit }];
  const perAddress = rateLimit({ access, policies: ofAddress });
  const perAccount = rateLimit({ access, policies, user, apiKey: (c) => c.req.query("key") });
  const app = new Hono().post("/", perAddress, perAccount, async (c) => {
    if ((await c.req.parseBody())["password"] !== "right") return c.text("wrong", 401);
    await perAddress.reset(c);
    return c.json(await perAccount.reset(c));
  });
  const login = async (email: string, password: string, path = "/") =>
    await app.request(path, { method: "POST", body: new URLSearchParams({ email, password }) });
  /** How many wrong passwords are checked before one is rejected. */
  const guesses = async (email: string, path = "/") => {
    let checked = 0;
    while (checked < 20 && (await login(email, "wrong", path)).status === 401) checked += 1;
    return checked;
  };
  return { login, guesses, tap };
}

describe("a login limiter", () => {
  itOnBothStores(
    "lets only as many of 100 guesses at once reach the route as it allows",
    async ({ expect }) => {
      const { login } = site();
      const replies = await Promise.all(Array.from({ length: 100 }, () => login("ann", "wrong")));
      expect(replies.filter(({ status }) => status === 401)).toHaveLength(3);
      expect((await login("ann", "right")).status).toBe(429);
    },
  );

  it.for([
    ...ALGORITHMS.map((algorithm) => ({ ...LOGIN, algorithm })),
    { name: "login", algorithm: "quota", limit: 3, period: "month" } as const,
  ])(
    "clears the failures after the right password, with $algorithm",
    async (policy, { expect }) => {
      const { login, guesses } = site({ policies: [policy] });
      await login("ann", "wrong");
      await login("ann", "wrong");
      expect(await (await login("ann", "right")).json()).toBe(true);
      expect(await guesses("ann")).toBe(3);
    },
  );

  itOnBothStores("keeps the failures of other accounts and of the address", async ({ expect }) => {
    const { login, guesses } = site({ addressLimit: 6 });
    expect(await guesses("ann")).toBe(3);
    for (let n = 0; n < 3; n += 1) expect((await login("eve", "right")).status).toBe(200);
    expect(await guesses("ann")).toBe(0);
    // The address has sent five requests that failed.
    expect(await guesses("bob")).toBe(1);
  });

  itOnBothStores(
    "keeps the failures of an API key, which many accounts share",
    async ({ expect }) => {
      const { login, guesses } = site();
      await login("ann", "wrong", "/?key=app");
      await login("eve", "right", "/?key=app");
      expect(await guesses("ann", "/?key=app")).toBe(2);
    },
  );

  it("does not clear newer failures when a duplicate of the reset arrives late", async ({
    expect,
  }) => {
    const { login, guesses, tap } = site();
    await login("ann", "right");
    await login("ann", "wrong");
    await tap.again(2);
    expect(await guesses("ann")).toBe(2);
  });
});
