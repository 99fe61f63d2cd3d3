/** The contract with a framework's cookie store. `local/build/test/frameworks/` tests the real ones. */
import { describe, inject, it, vi } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { inOtherIsolate } from "../../../../shared/testing/other-isolate.ts";
import { type CookieStore, type Visitor, withSession, withVisitor } from "../../index.ts";
import { FRONT_END, ORIGIN, ownApp } from "../own-app.ts";
import { withPatientSessions } from "../patient-sessions.ts";

const NAME = "__Host-sid";
const REDIRECT = { status: 303, location: "/" };
const { env, signedIn, isOpen } = ownApp(inject("redis"));

const signIn = (visitor: Visitor) => visitor.signInOrThrow({ userId: "ann" });
const userOf = ({ session }: Visitor) => session?.userId;

/** One request. Like some real ones, its store trims names and picks the last of several cookies. */
function newRequest(sent: Record<string, string> = {}) {
  const headers = new Headers({ Host: "shop.test", ...sent });
  const pairs = (sent["Cookie"] ?? "").split(";").map((pair) => pair.trim().split("="));
  const values = new Map(pairs.map(([name, value]) => [name, value]));
  const set = vi.fn<CookieStore["set"]>((name, value) => values.set(name, value));
  const cookies = { get: (name: string) => values.get(name), set };
  return {
    set,
    makeReadOnly: () =>
      set.mockImplementation(() => {
        throw new Error("read-only");
      }),
    visit: <Result>(handler: (visitor: Visitor) => Result, bindings = {}) =>
      withVisitor(
        { headers, cookies },
        withPatientSessions(inOtherIsolate({ ...env, ...bindings })),
        handler,
      ),
    hook: (handler: (visitor: Visitor) => Promise<Response>) =>
      withSession(new Request(ORIGIN, { headers }), env, handler, { cookies }),
  };
}

it("gives a cookie that ends with the browser no maxAge, also after a rotation", async ({
  expect,
}) => {
  const { visit, set } = newRequest({ Origin: ORIGIN });
  await visit((visitor) => visitor.signInOrThrow({ userId: "ann", endsWithBrowser: true }));
  await visit(({ session }) => session?.rotateOrThrow("periodic"));
  await visit(({ session }) => session?.rotateOrThrow("login"));
  const attributes = { path: "/", httpOnly: true, secure: true, sameSite: "lax" };
  const cookies = new Map(set.mock.calls.map(([, value, given]) => [value, given]));
  expect([...cookies.values()]).toStrictEqual([attributes, attributes, attributes]);
});

describe("withSession with a cookie store", () => {
  const signInAndThrow = (thrown: unknown) => (visitor: Visitor) =>
    signIn(visitor).then(() => Promise.reject(thrown));

  it("leaves a thrown redirect and its cookie to the framework", async ({ expect }) => {
    const { hook, set } = newRequest();
    await expect(hook(signInAndThrow(REDIRECT))).rejects.toBe(REDIRECT);
    const attributes = { maxAge: 43_200, path: "/", httpOnly: true, secure: true, sameSite: "lax" };
    expect(set.mock.calls).toEqual([[NAME, expect.any(String), attributes]]);
  });

  it("sends a redirect itself if it is permanent, or the store is read-only", async ({
    expect,
  }) => {
    const { hook, makeReadOnly } = newRequest();
    const permanent = await hook(signInAndThrow({ ...REDIRECT, status: 308 }));
    makeReadOnly();
    for (const { headers } of [permanent, await hook(signInAndThrow(REDIRECT))])
      expect([headers.getSetCookie().length, headers.get("Cache-Control")]).toEqual([
        1,
        "no-store",
      ]);
  });

  it("shares a new session within its request, but not with a concurrent one", async ({
    expect,
  }) => {
    const [first, second] = [newRequest(), newRequest()];
    const response = await first.hook(async (visitor) => {
      await signIn(visitor);
      return await second.hook(async (other) => {
        const before = userOf(other);
        await other.signInOrThrow({ userId: "bob" });
        await visitor.session?.rotateOrThrow("login");
        return Response.json([before, await first.visit(userOf), await second.visit(userOf)]);
      });
    });
    expect(await response.json()).toEqual([null, "ann", "bob"]);
  });

  it("lets a sign-out in an internal request win", async ({ expect }) => {
    const { hook } = newRequest();
    const { status, headers } = await hook(async (visitor) => {
      await signIn(visitor);
      visitor.session?.set("theme", "dark");
      const response = await hook(async ({ session }) =>
        Response.json((await session?.endOrThrow()) ?? null),
      );
      expect(visitor.session).toBeUndefined();
      return response;
    });
    expect([status, headers.getSetCookie()]).toEqual([200, [expect.stringContaining(`${NAME}=;`)]]);
  });

  it("sees an internal sign-out of a browser that has no shared cookie yet", async ({ expect }) => {
    const { visit } = newRequest({ Cookie: await signedIn({ userId: "ann" }) });
    const shared = { SESSION_COOKIE_DOMAIN: "shop.test" };
    const users = await visit(async (visitor) => {
      const before = userOf(visitor);
      await visit(({ session }) => session?.endOrThrow(), shared);
      return [before, userOf(visitor)];
    }, shared);
    expect(users).toEqual(["ann", undefined]);
  });

  it("accepts no cookie from the store that it rejects in the header", async ({ expect }) => {
    const [ann, bob] = [await signedIn({ userId: "ann" }), await signedIn({ userId: "bob" })];
    const users = [bob, `${ann}; ${bob}`, `a=1; \u00a0${bob}`].map((Cookie) =>
      newRequest({ Cookie }).visit(userOf),
    );
    expect(await Promise.all(users)).toEqual(["bob", undefined, undefined]);
  });
});

describe("withVisitor", () => {
  it.for([
    [REDIRECT, "ann", "dark"],
    [{ digest: "NEXT_HTTP_ERROR_FALLBACK;403" }, "ann", "dark"],
    [new Error("broken"), undefined, undefined],
  ])("rethrows %o, and leaves the user %s", async ([thrown, userId, theme], { expect }) => {
    const { visit } = newRequest({ Origin: ORIGIN });
    const action = visit(async (visitor) => {
      await signIn(visitor);
      visitor.session?.set("theme", "dark");
      throw thrown;
    });
    await expect(action).rejects.toBe(thrown);
    expect(await visit(({ session }) => [session?.userId, session?.get("theme")])).toEqual([
      userId,
      theme,
    ]);
  });

  it.for<Record<string, string>>([
    { Origin: FRONT_END },
    { Origin: "null" },
    { "Content-Type": "text/plain" },
  ])("rejects a request with %o", async (headers, { expect }) => {
    const handler = vi.fn();
    await expect(newRequest(headers).visit(handler)).rejects.toMatchObject({
      status: 403,
      code: "bad_origin",
    });
    expect(handler).not.toHaveBeenCalled();
  });

  it("follows the settings for origins and the cookie's domain", async ({ expect }) => {
    const { visit, set } = newRequest({ Origin: FRONT_END });
    await visit(signIn, { SESSION_ORIGINS: FRONT_END, SESSION_COOKIE_DOMAIN: "shop.test" });
    expect(set.mock.calls).toMatchObject([
      ["__Secure-sid", expect.any(String), { domain: "shop.test" }],
    ]);
  });

  it.for([
    [{ Host: "localhost:8787", "X-Forwarded-Proto": "https" }, "sid"],
    [{ Host: "localhost:8787", Origin: "https://localhost:8787" }, NAME],
    [{ Host: "localhost:8787", Cookie: `${NAME}=old` }, NAME],
    [{ "X-Forwarded-Proto": "http" }, NAME],
  ] as const)("with the headers %o, names the cookie %s", async ([headers, name], { expect }) => {
    const { visit, set } = newRequest(headers);
    await visit(signIn);
    expect(set.mock.lastCall?.[0]).toBe(name);
  });

  it("throws if the save fails", async ({ expect }) => {
    spyOnLog("error");
    const { visit } = newRequest({ Cookie: await signedIn({ userId: "ann" }) });
    await expect(
      visit(({ session }) => session?.set("text", "x".repeat(17_000))),
    ).rejects.toMatchObject({ code: "too_large" });
  });

  it("throws the same status and code whether Redis fails a read or a sign-in", async ({
    expect,
  }) => {
    spyOnLog("warn");
    for (const Cookie of [await signedIn({ userId: "ann" }), ""]) {
      await expect(
        newRequest({ Cookie }).visit(signIn, { UPSTASH_REDIS_REST_TOKEN: "wrong" }),
      ).rejects.toMatchObject({ status: 503, code: "store_unavailable" });
    }
  });

  it("can sign out with a read-only store, but not rotate or sign in", async ({ expect }) => {
    const Cookie = await signedIn({ userId: "ann" });
    const { visit, makeReadOnly } = newRequest({ Cookie });
    makeReadOnly();
    await expect(visit(({ session }) => session?.rotateOrThrow("periodic"))).rejects.toThrow(
      "read-only",
    );
    expect(await visit(userOf)).toBe("ann");
    await visit(({ session }) => session?.endOrThrow());
    expect(await isOpen(Cookie)).toBe(false);
    await expect(visit(signIn)).rejects.toThrow("read-only");
  });

  it("keeps the previous session if a read-only store rejects a sign-in", async ({ expect }) => {
    const { visit, makeReadOnly } = newRequest({ Cookie: await signedIn({ userId: "bob" }) });
    makeReadOnly();
    const created: string[] = [];
    for (const respond of [() => "welcome", () => Promise.reject(REDIRECT)]) {
      const signingIn = visit(async (visitor) => {
        created.push(`${NAME}=${(await signIn(visitor)).cookie}`);
        return await respond();
      });
      await expect(signingIn).rejects.toThrow("read-only");
    }
    expect(await Promise.all(created.map(isOpen))).toEqual([false, false]);
    expect(await visit(userOf)).toBe("bob");
  });

  it.for(["cookies", "headers"])(
    "explains a missing await before %s()",
    async (name, { expect }) => {
      const request = {
        headers: new Headers({ Host: "shop.test" }),
        cookies: new Map(),
        [name]: Promise.resolve(),
      };
      await expect(withVisitor(request, env, userOf)).rejects.toThrow(`await ${name}()`);
    },
  );
});
