import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { newUser, openBrowser, openSignedIn } from "./browser.ts";

const service = {
  fetch: (url: string, init: RequestInit) => exports.default.fetch(url, init),
  origin: "https://worker.test",
  key: inject("apiKey"),
};

const signedIn = (more?: object, userId?: string) => openSignedIn(service, more, userId);

describe("a session over HTTP", () => {
  it("needs an API key to be created, and then only the cookie", async ({ expect }) => {
    const browser = openBrowser(service);
    const userId = newUser();
    const data = { theme: "dark", n: 1.5, list: [1, null] };
    const begun = await browser.signIn(userId, { data, device: "Ann’s phone 📱" });
    expect(begun.status).toBe(201);
    expect(begun.body).toEqual({
      publicId: expect.stringMatching(/^[A-Za-z0-9_-]{22}$/),
      createdAt: expect.any(Number),
      idleExpiresAt: expect.any(Number),
      absoluteExpiresAt: expect.any(Number),
    });
    expect(begun.headers.get("Set-Cookie")).toMatch(
      /^__Host-sid=1\+new\+test\+[0-9a-f]{32}\+[\w-]{22}\+[\w-]{43}\+[\w-]{43}; Max-Age=43200; Path=\/; HttpOnly; Secure; SameSite=Lax$/,
    );
    const read = await browser.call("GET", "/session");
    expect(read.status).toBe(200);
    expect(read.body).toEqual({
      ...begun.body,
      userId,
      data: { theme: "dark", n: 1.5, list: [1, null] },
      cart: {},
      skus: [],
      version: "1",
      lastSeenAt: begun.body["createdAt"],
    });
    expect(read.headers.get("ETag")).toBe(`"${begun.body["publicId"]}.1"`);
    expect(read.headers.get("Cache-Control")).toBe("no-store");
    expect(read.headers.get("Vary")).toBe("Cookie");
    expect(read.headers.get("Set-Cookie")).toBeNull();
  });

  it("responds with 401, not 204, if a newer cookie has replaced the one that signs out", async ({
    expect,
  }) => {
    const browser = await signedIn();
    const { cookie: old } = browser;
    const { body } = await browser.call("POST", "/session/rotate", { body: { reason: "login" } });
    const headers = { Cookie: old };
    for (const path of ["/session", `/sessions/${body["publicId"]}`, "/sessions/another"]) {
      const out = await browser.call("DELETE", path, { headers });
      expect(out).toMatchObject({ status: 401, body: { outcome: "not_applied" } });
      expect(out.headers.getSetCookie()).toEqual([]);
    }
    expect(await browser.call("GET", "/session")).toMatchObject({ status: 200 });
    expect(await browser.call("DELETE", "/session")).toMatchObject({ status: 204 });
    expect(await browser.call("DELETE", "/session", { headers })).toMatchObject({ status: 204 });
  });

  it("accepts fields with names like __proto__", async ({ expect }) => {
    const browser = await signedIn();
    const body = '{"set":{"__proto__":{"a":1},"constructor":2,"a:b@c~d":3}}';
    expect(await browser.call("PATCH", "/session", { body })).toMatchObject({ status: 200 });
    const { body: session } = await browser.call("GET", "/session");
    expect(JSON.stringify(session["data"])).toBe(
      '{"__proto__":{"a":1},"a:b@c~d":3,"constructor":2}',
    );
  });

  it("has a cart that sets, adds and removes items", async ({ expect }) => {
    const browser = await signedIn();
    const put = await browser.call("PUT", "/session/cart/pen", { body: { quantity: 2 } });
    expect(put).toMatchObject({ status: 200, body: { cart: { pen: 2 } } });
    const add = (quantity: number, headers = {}) =>
      browser.call("POST", "/session/cart/cup/add", { body: { quantity }, headers });
    expect(await add(3)).toMatchObject({ status: 200, body: { cart: { cup: 3, pen: 2 } } });
    const key = { "Idempotency-Key": "k1" };
    expect(await add(4, key)).toMatchObject({ body: { cart: { cup: 7, pen: 2 } } });
    await browser.call("DELETE", "/session/cart/pen");
    const again = await add(4, key);
    expect(again.body).toEqual({ cart: { cup: 7, pen: 2 }, skus: ["pen", "cup"] });
    expect(again.headers.get("Idempotency-Replayed")).toBe("true");
    expect(await add(5, key)).toMatchObject({
      status: 422,
      body: { code: "idempotency_mismatch" },
    });
    expect(await add(993)).toMatchObject({ status: 422, body: { code: "quantity_range" } });
    expect(await browser.call("DELETE", "/session/cart/none")).toMatchObject({ status: 204 });
    expect(await browser.call("GET", "/session")).toMatchObject({ body: { cart: { cup: 7 } } });
  });

  it("accepts the SKUs of a catalogue, percent-encoded", async ({ expect }) => {
    const browser = await signedIn();
    const skus = ["Tür 80/200", "4711", "50%"];
    const paths = skus.map((sku) => `/session/cart/${encodeURIComponent(sku)}`);
    for (const path of paths) await browser.call("PUT", path, { body: { quantity: 1 } });
    expect((await browser.call("GET", "/session")).body).toMatchObject({ skus });
    await browser.call("DELETE", `${paths[2]}`);
    const added = await browser.call("POST", `${paths[0]}/add`, { body: { quantity: 1 } });
    expect(added.body).toEqual({ cart: { "Tür 80/200": 2, 4711: 1 }, skus: skus.slice(0, 2) });
  });

  it("supports a minus button: the item is removed at zero, and a further click is not an error", async ({
    expect,
  }) => {
    const browser = await signedIn();
    await browser.call("PUT", "/session/cart/pen", { body: { quantity: 2 } });
    await browser.call("PUT", "/session/cart/cup", { body: { quantity: 5 } });
    const minus = (quantity: number, headers = {}) =>
      browser.call("POST", "/session/cart/pen/add", { body: { quantity }, headers });
    const click = { "Idempotency-Key": "click" };
    expect(await minus(-1, click)).toMatchObject({ status: 200, body: { cart: { pen: 1 } } });
    expect((await minus(-1, click)).body).toEqual({
      cart: { cup: 5, pen: 1 },
      skus: ["pen", "cup"],
    });
    const last = await minus(-1);
    expect(last.body).toEqual({ cart: { cup: 5 }, skus: ["cup"] });
    const late = await minus(-1);
    expect(late).toMatchObject({ status: 200, body: last.body });
    expect(late.headers.get("ETag")).toBe(last.headers.get("ETag"));
    expect((await minus(3)).body).toEqual({ cart: { cup: 5, pen: 3 }, skus: ["cup", "pen"] });
    expect((await minus(-999)).body).toEqual({ cart: { cup: 5 }, skus: ["cup"] });
    for (const quantity of [0, -1_000, 1_000, -0.5]) {
      expect(await minus(quantity), String(quantity)).toMatchObject({ status: 400 });
    }
    expect((await minus(0)).body["errors"]).toEqual([
      { at: "body.quantity", message: "must be between -999 and 999, and not 0" },
    ]);
  });

  it("can be rotated, and a request with the old cookie gets the new one", async ({ expect }) => {
    const browser = await signedIn();
    const old = browser.cookie;
    const rotated = await browser.call("POST", "/session/rotate");
    expect(rotated.status).toBe(200);
    const next = browser.cookie;
    expect(next).not.toBe(old);
    browser.cookie = old;
    expect(await browser.call("PATCH", "/session", { body: { set: { a: 1 } } })).toMatchObject({
      status: 200,
    });
    expect(browser.cookie).toBe(next);
    const login = await browser.call("POST", "/session/rotate", { body: { reason: "login" } });
    expect(login.status).toBe(200);
    expect(await browser.call("GET", "/session")).toMatchObject({ body: { data: { a: 1 } } });
    for (const cookie of [old, next]) {
      browser.cookie = cookie;
      const ended = await browser.call("GET", "/session");
      expect(ended).toMatchObject({ status: 401, body: { code: "no_session" } });
      expect(ended.headers.get("Set-Cookie")).toBeNull();
    }
  });

  it("can be ended twice", async ({ expect }) => {
    const browser = await signedIn();
    const { cookie } = browser;
    const ended = await browser.call("DELETE", "/session");
    expect(ended.status).toBe(204);
    expect(ended.headers.get("Set-Cookie")).toBe(
      "__Host-sid=; Max-Age=0; Path=/; HttpOnly; Secure; SameSite=Lax",
    );
    expect(browser.cookie).toBe("");
    browser.cookie = cookie;
    expect(await browser.call("GET", "/session")).toMatchObject({ status: 401 });
    browser.cookie = cookie;
    expect(await browser.call("DELETE", "/session")).toMatchObject({ status: 204 });
  });

  it("can list and end the other sessions of the user", async ({ expect }) => {
    const userId = newUser();
    const [a, b, c] = [
      await signedIn({ device: "a" }, userId),
      await signedIn({}, userId),
      await signedIn({}, userId),
    ];
    const listed = await a.call("GET", "/sessions");
    const sessions = listed.body["sessions"] as { publicId: string; device: string | null }[];
    expect(sessions).toHaveLength(3);
    expect(sessions[0]).toEqual({
      publicId: expect.any(String),
      device: "a",
      createdAt: expect.any(Number),
      lastSeenAt: expect.any(Number),
      current: true,
    });
    expect(await a.call("DELETE", `/sessions/${sessions[1]?.publicId}`)).toMatchObject({
      status: 204,
    });
    expect(await b.call("GET", "/session")).toMatchObject({ status: 401 });
    expect(await a.call("DELETE", "/sessions")).toMatchObject({ status: 200, body: { ended: 1 } });
    expect(await c.call("GET", "/session")).toMatchObject({ status: 401 });
    const { cookie } = a;
    expect(await a.call("DELETE", `/sessions/${sessions[0]?.publicId}`)).toMatchObject({
      status: 204,
    });
    expect(a.cookie).toBe("");
    a.cookie = cookie;
    expect(await a.call("GET", "/session")).toMatchObject({ status: 401 });
  });

  it("is created once for each Idempotency-Key, and a retry gets the same cookie", async ({
    expect,
  }) => {
    const browser = openBrowser(service);
    const [userId, headers] = [newUser(), { "Idempotency-Key": newUser() }];
    const first = await browser.signIn(userId, { data: { a: 1 } }, headers);
    const { cookie } = browser;
    const again = await browser.signIn(userId, { data: { a: 1 } }, headers);
    expect(again).toMatchObject({ status: 201, body: first.body });
    expect(again.headers.get("Idempotency-Replayed")).toBe("true");
    expect(browser.cookie).toBe(cookie);
    expect(await browser.call("GET", "/session")).toMatchObject({ status: 200 });
    const other = await browser.signIn(userId, { data: { a: 2 } }, headers);
    expect(other).toMatchObject({ status: 422, body: { code: "idempotency_mismatch" } });
  });
});

describe("an unauthorized caller", () => {
  it("gets 401 without a call to the store", async ({ expect }) => {
    const browser = await signedIn();
    const own = browser.cookie;
    const tampered = own.replace(/\+test\+/, "+tess+");
    const cookies = ["", "__Host-sid=", "__Host-sid=x", tampered, own.slice(0, -1), `${own}x`];
    cookies.push(own.replace("__Host-sid", "sid"), "a=b");
    cookies.push(`${own}; ${(await signedIn()).cookie}`);
    for (const cookie of cookies) {
      const { status, body, headers } = await browser.call("GET", "/session", {
        headers: { Cookie: cookie },
      });
      expect([cookie, status, body["code"]]).toEqual([cookie, 401, "no_session"]);
      expect(headers.get("Kv-Cost")).toBe("trips=0, requests=0");
      expect(headers.get("Set-Cookie")).toBeNull();
    }
  });

  it("gets 403 for a change from another origin", async ({ expect }) => {
    const browser = await signedIn();
    for (const origin of [
      "",
      "null",
      "https://evil.test",
      "https://worker.test.evil",
      "http://worker.test",
    ]) {
      for (const [method, path] of [
        ["PATCH", "/session"],
        ["DELETE", "/session"],
        ["POST", "/session/rotate"],
        ["PUT", "/session/cart/a"],
        ["DELETE", "/sessions"],
      ] as const) {
        const reply = await browser.call(method, path, { headers: { Origin: origin } });
        expect([origin, reply.status, reply.body["code"]]).toEqual([origin, 403, "bad_origin"]);
        expect(reply.body["outcome"]).toBe("not_applied");
      }
      const read = await browser.call("GET", "/session", { headers: { Origin: origin } });
      expect([origin, read.status]).toEqual([origin, 200]);
    }
  });

  it("cannot create a session without an API key", async ({ expect }) => {
    const browser = await signedIn();
    const reply = await browser.call("POST", "/sessions", { body: { userId: "ann" } });
    expect(reply).toMatchObject({ status: 401, body: { code: "unauthorized" } });
  });
});
