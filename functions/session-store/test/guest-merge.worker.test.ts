import { exports } from "cloudflare:workers";
import { describe, inject, it } from "vitest";
import { type Browser, newUser, openBrowser, openSignedIn } from "./browser.ts";

const service = {
  fetch: (url: string, init: RequestInit) => exports.default.fetch(url, init),
  origin: "https://worker.test",
  key: inject("apiKey"),
};

const visit = (more = {}) => openSignedIn(service, { guest: true, ...more });

/** Forwards the browser's headers, as a backend does. */
const signIn = (browser: Browser, more = {}, headers = {}) =>
  browser.signIn(
    newUser(),
    { adopt: true, ...more },
    { Origin: service.origin, Cookie: browser.cookie, ...headers },
  );

describe("a guest in a shop", () => {
  it("still has the cart after the sign-in", async ({ expect }) => {
    const browser = await visit({ data: { coupon: "A1" } });
    await browser.call("PUT", "/session/cart/pen", { body: { quantity: 2 } });
    expect(await browser.call("GET", "/session")).toMatchObject({ body: { guest: true } });
    const old = browser.cookie;
    const begun = await signIn(browser);
    expect(begun).toMatchObject({ status: 201, body: { adopted: true } });
    expect(browser.cookie).not.toBe(old);
    const { body: session } = await browser.call("GET", "/session");
    expect(session).toMatchObject({ data: { coupon: "A1" }, cart: { pen: 2 } });
    expect(session).not.toHaveProperty("guest");
    const planted = await browser.call("GET", "/session", { headers: { Cookie: old } });
    expect(planted).toMatchObject({ status: 401 });
  });

  it("can sign in without a session, or with one that has ended", async ({ expect }) => {
    expect(await signIn(openBrowser(service))).toMatchObject({ body: { adopted: false } });
    const browser = await visit();
    const headers = { Cookie: browser.cookie };
    await browser.call("DELETE", "/session");
    expect(await signIn(browser, {}, headers)).toMatchObject({
      status: 201,
      body: { adopted: false },
    });
    const plain = await openBrowser(service).signIn(newUser());
    expect(plain.body).not.toHaveProperty("adopted");
  });

  it("does not lose the cart to a page of another origin", async ({ expect }) => {
    const browser = await visit();
    for (const origin of ["", "https://evil.test"]) {
      const rejected = await signIn(browser, {}, { Origin: origin });
      expect(rejected).toMatchObject({
        status: 403,
        body: { code: "bad_origin", outcome: "not_applied" },
      });
    }
    expect(await browser.call("GET", "/session")).toMatchObject({ status: 200 });
  });

  it("adopts nothing from a signed-in user", async ({ expect }) => {
    const browser = await openSignedIn(service, { data: { address: "Bern" } });
    const rejected = await signIn(browser);
    expect(rejected).toMatchObject({
      status: 409,
      body: { code: "other_user", outcome: "not_applied" },
    });
    expect(await browser.call("GET", "/session")).toMatchObject({ status: 200 });
  });
});
