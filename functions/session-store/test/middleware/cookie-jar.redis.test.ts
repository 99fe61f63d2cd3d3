import { type Context, Hono } from "hono";
import { describe, inject, it } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { withLongDeadline } from "../../../http/test/long-deadline.ts";
import { session, sessionStore, signInOrThrow } from "../../index.ts";
import { ORIGIN, ownApp } from "../own-app.ts";
import { withPatientSessions } from "../patient-sessions.ts";

const app = new Hono()
  .post("/sign-in", session({ optional: true }), async (c) =>
    c.text((await signInOrThrow(c, await c.req.json())).kind),
  )
  .get("/me", session({ guests: true }), (c) => c.json({ userId: c.get("session").userId }))
  .delete("/me", session(), async (c) => c.json((await c.get("session").endOrThrow()) ?? null))
  .route("/api", sessionStore({ caller: () => ({ scopes: ["read", "write"] }) }));

const DOORS = [
  { door: "the middleware", signIn: "/sign-in", me: "/me" },
  { door: "the HTTP routes", signIn: "/api/sessions", me: "/api/session" },
];

describe.for(DOORS)("a browser behind $door", (paths) => {
  /** A browser, and a deployment whose `SESSION_COOKIE_DOMAIN` the test can change. */
  function open() {
    let { env } = ownApp(inject("redis"));
    /** `name=value` by `scope name`. The scope of a shared cookie starts with a dot. */
    const jar = new Map<string, string>();
    async function send(method: string, host: string, path: string, body?: object) {
      const sent = [...jar].filter(([id]) => {
        const [scope = ""] = id.split(" ");
        return scope.startsWith(".") ? `.${host}`.endsWith(scope) : scope === host;
      });
      const headers = withLongDeadline({
        Cookie: sent.map(([, pair]) => pair).join("; "),
        Origin: `https://${host}`,
        "Content-Type": "application/json",
      });
      const init = { method, headers, body: body ? JSON.stringify(body) : null };
      const response = await app.request(`https://${host}${path}`, init, env);
      for (const line of response.headers.getSetCookie()) {
        const [pair = ""] = line.split(";");
        const domain = /; Domain=([^;]+)/.exec(line)?.[1];
        const id = `${domain ? `.${domain}` : host} ${pair.split("=")[0]}`;
        if (line.includes("Max-Age=0;")) jar.delete(id);
        else jar.set(id, pair);
      }
      return response;
    }
    return {
      jar,
      setDomain(domain: string) {
        env = withPatientSessions({ ...env, SESSION_COOKIE_DOMAIN: domain });
      },
      signIn: (host: string, user: object) => send("POST", host, paths.signIn, user),
      signOut: (host: string) => send("DELETE", host, paths.me),
      userAt: async (host: string) =>
        Object(await (await send("GET", host, paths.me)).json()).userId,
      isValid: async (Cookie = "") =>
        (await app.request(`https://${WWW}/me`, { headers: { Cookie } }, env)).ok,
    };
  }
  const [WWW, ACCOUNT] = ["www.shop.test", "account.shop.test"];
  const [OWN, SHARED] = [`${WWW} __Host-sid`, ".shop.test __Secure-sid"];

  it.for([{ userId: "ann" }, { userId: "bob" }, { userId: "visitor", guest: true }])(
    "loses the session of $userId when Ann signs in",
    async (user, { expect }) => {
      const { jar, signIn, isValid, userAt } = open();
      await signIn(WWW, user);
      const first = jar.get(OWN);
      expect(await isValid(first)).toBe(true);
      await signIn(WWW, { userId: "ann" });
      expect([await userAt(WWW), await isValid(first)]).toEqual(["ann", false]);
    },
  );

  it("shares its session between subdomains", async ({ expect }) => {
    const { jar, setDomain, signIn, signOut, userAt } = open();
    setDomain(".Shop.test");
    await signIn(ACCOUNT, { userId: "ann" });
    expect([[...jar.keys()], await userAt(WWW)]).toEqual([[SHARED], "ann"]);
    await signOut(WWW);
    expect(jar.size).toBe(0);
  });

  it("stays signed in when sharing is turned on, and signs out of both cookies", async ({
    expect,
  }) => {
    const { jar, setDomain, signIn, signOut, userAt } = open();
    await signIn(WWW, { userId: "ann" });
    setDomain("shop.test");
    expect([await userAt(WWW), await userAt(ACCOUNT)]).toEqual(["ann", "ann"]);
    expect([...jar.keys()]).toEqual([OWN, SHARED]);
    await signOut(WWW);
    expect(jar.size).toBe(0);
  });

  it("loses a host's session after a sign-in on another subdomain", async ({ expect }) => {
    const { jar, setDomain, signIn, userAt, isValid } = open();
    await signIn(WWW, { userId: "ann" });
    const first = jar.get(OWN);
    setDomain("shop.test");
    await signIn(ACCOUNT, { userId: "bob" });
    expect(await userAt(WWW)).toBe("bob");
    expect([[...jar.keys()], await isValid(first)]).toEqual([[SHARED], false]);
  });

  /** Ann signs in with the setting. A rollback then hides her cookie from Bob's sign-in. */
  async function withBothUsers() {
    const browser = open();
    const { jar, setDomain, signIn } = browser;
    setDomain("shop.test");
    await signIn(WWW, { userId: "ann" });
    const ann = jar.get(SHARED) ?? "";
    jar.clear();
    setDomain("");
    await signIn(WWW, { userId: "bob" });
    jar.set(SHARED, ann);
    return { ...browser, ann };
  }

  it("keeps the latest sign-in when a rolled-back setting returns", async ({ expect }) => {
    const { jar, setDomain, userAt, isValid, ann } = await withBothUsers();
    expect(await userAt(WWW)).toBe("bob");
    setDomain("shop.test");
    expect(await isValid(ann)).toBe(true);
    expect([await userAt(WWW), await userAt(ACCOUNT)]).toEqual(["bob", "bob"]);
    expect([await isValid(ann), jar.size]).toEqual([false, 2]);
  });

  it.for(["", "shop.test"])(
    "signs out of every session with the setting '%s'",
    async (domain, { expect }) => {
      const { jar, setDomain, signOut, isValid, ann } = await withBothUsers();
      const bob = jar.get(OWN);
      setDomain(domain);
      await signOut(WWW);
      setDomain("shop.test");
      expect([await isValid(ann), await isValid(bob)]).toEqual([false, false]);
    },
  );

  it("is not signed in by the shared cookie after a rollback, and keeps it through a sign-in", async ({
    expect,
  }) => {
    const { jar, setDomain, signIn, userAt, isValid } = open();
    setDomain("shop.test");
    await signIn(WWW, { userId: "ann" });
    setDomain("");
    expect(await userAt(WWW)).toBeUndefined();
    await signIn(WWW, { userId: "bob" });
    setDomain("shop.test");
    expect(await isValid(jar.get(SHARED))).toBe(true);
  });

  it.for([
    [WWW, "shop.test"],
    ["shop.test", WWW],
  ] as const)(
    "signs in again after the domain changes from %s to %s",
    async ([from, to], { expect }) => {
      const { jar, setDomain, signIn, signOut, userAt } = open();
      setDomain(from);
      await signIn(WWW, { userId: "ann" });
      setDomain(to);
      expect(await userAt(WWW)).toBe("ann");
      await signOut(WWW);
      await signIn(WWW, { userId: "bob" });
      expect([jar.size, await userAt(WWW)]).toEqual([2, "bob"]);
      expect([[...jar.keys()], await userAt(WWW)]).toEqual([[`.${to} __Secure-sid`], "bob"]);
    },
  );

  it("is not signed in if the domain is malformed", async ({ expect }) => {
    spyOnLog("error");
    const { jar, setDomain, signIn } = open();
    setDomain("https://shop.test");
    const { status } = await signIn(WWW, { userId: "ann" });
    expect([status >= 500, jar.size]).toEqual([true, 0]);
  });

  it("keeps another app's cookie on a parent domain", async ({ expect }) => {
    const { jar, setDomain, signIn, signOut, userAt } = open();
    jar.set(SHARED, "__Secure-sid=of-another-app");
    setDomain(WWW);
    await signIn(WWW, { userId: "ann" });
    expect(await userAt(WWW)).toBe("ann");
    await signOut(WWW);
    expect([...jar.keys()]).toEqual([SHARED]);
  });

  it("gets the host's cookie and logs a warning if the domain does not match", async ({
    expect,
  }) => {
    const warn = spyOnLog("warn");
    for (const domain of ["hop.test", `${crypto.randomUUID()}.test`]) {
      const { jar, setDomain, signIn } = open();
      setDomain(domain);
      await signIn(WWW, { userId: "ann" });
      expect([...jar.keys()]).toEqual([OWN]);
    }
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("SESSION_COOKIE_DOMAIN"));
  });
});

describe("a browser with a shared and a host-only cookie", () => {
  const asShared = (cookie: string) => cookie.replace("__Host-sid", "__Secure-sid");

  it("keeps a session that was rotated during a rollback", async ({ expect }) => {
    const { env, signedIn, send } = ownApp(inject("redis"));
    const cookie = await signedIn({ userId: "ann" });
    for (const reason of ["periodic", "login"]) {
      const rotated = await send("POST /session-store/session/rotate", {
        cookie,
        body: { reason },
      });
      const init = { headers: { Cookie: `${asShared(cookie)}; ${rotated.cookie}` } };
      const sharing = withPatientSessions({ ...env, SESSION_COOKIE_DOMAIN: "shop.test" });
      const response = await app.request(`${ORIGIN}/me`, init, sharing);
      expect(response.headers.getSetCookie()[0]).toContain(asShared(rotated.cookie));
      expect(await send("GET /me", rotated)).toMatchObject({ text: "ann" });
    }
  });

  it.for([
    { reason: "login", adopted: false },
    { reason: "periodic", adopted: true },
  ])(
    "replaces a session only if a $reason rotation on another subdomain has left its cookie valid",
    async ({ reason, adopted }, { expect }) => {
      const { signedIn, send, isOpen } = ownApp(inject("redis"));
      const own = await signedIn({ userId: "visitor", guest: true });
      const rotated = await send("POST /session-store/session/rotate", {
        cookie: own,
        body: { reason },
      });
      const created = await send("POST /session-store/sessions", {
        cookie: `${asShared(rotated.cookie)}; ${own}`,
        body: { userId: "bob", adopt: true },
      });
      expect([created.json.adopted, await isOpen(rotated.cookie)]).toEqual([adopted, !adopted]);
    },
  );

  it("keeps the shared one's session if another site sends the request", async ({ expect }) => {
    const { signedIn, send, isOpen } = ownApp(inject("redis"));
    const cookie = await signedIn({ userId: "ann" });
    const sent = { cookie: asShared(cookie), origin: "https://other.test" };
    expect([(await send("POST /me", sent)).status, await isOpen(cookie)]).toEqual([403, true]);
  });

  const signIn = (c: Context, data = {}) => signInOrThrow(c, { userId: "clerk", data });

  it.for([
    ["does nothing", true, async () => null],
    ["signs in", true, signIn],
    ["fails to sign in", true, (c: Context) => signIn(c, { text: "x".repeat(17_000) })],
    [
      "signs in, and then fails",
      true,
      (c: Context) => signIn(c).then(() => Promise.reject("broken")),
    ],
    [
      "signs in, and then out",
      false,
      (c: Context) => signIn(c).then(() => c.get("session").endOrThrow()),
    ],
  ] as const)(
    "after a route that %s, has the shared one's session: %s",
    async ([, isSpared, route], { expect }) => {
      const { env, signedIn, isOpen } = ownApp(inject("redis"));
      const cookie = await signedIn({ userId: "ann" });
      const admin = new Hono().post("/", session({ optional: true }), async (c) =>
        c.json((await route(c)) ?? null),
      );
      const headers = { Origin: ORIGIN, Cookie: asShared(cookie) };
      await Promise.allSettled([admin.request(ORIGIN, { method: "POST", headers }, env)]);
      expect(await isOpen(cookie)).toBe(isSpared);
    },
  );

  it("ends the shared one's session over HTTP, even if it has no other", async ({ expect }) => {
    const { signedIn, send, isOpen } = ownApp(inject("redis"));
    const cookie = await signedIn({ userId: "ann" });
    const { status } = await send("DELETE /session-store/session", { cookie: asShared(cookie) });
    expect([status, await isOpen(cookie)]).toEqual([204, false]);
  });
});

describe("a sign-in", () => {
  it("ends a session of another tenant, or one that it may not adopt", async ({ expect }) => {
    const { signedIn, isOpen } = ownApp(inject("redis"));
    for (const user of [{ userId: "bob" }, { userId: "ann", tenant: "other" }]) {
      const first = await signedIn(user);
      const second = await signedIn({ userId: "ann", adopt: true }, first);
      expect([await isOpen(first), await isOpen(second)]).toEqual([false, true]);
    }
  });

  it("by a backend spares the session in that backend's cookie jar", async ({ expect }) => {
    const { signedIn, send, isOpen } = ownApp(inject("redis"));
    const cookie = await signedIn({ userId: "bob" });
    const sent = { body: { userId: "ann" }, cookie, origin: "" };
    expect(await send("POST /session-store/sessions", sent)).toMatchObject({ status: 201 });
    expect(await isOpen(cookie)).toBe(true);
  });
});
