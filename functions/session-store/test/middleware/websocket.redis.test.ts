/**
 * A real browser opens an app's WebSockets, directly and through a proxy that terminates TLS. Like sibling subdomains,
 * the ports of one host are different origins of the same site, so the browser sends the cookie from all of them.
 */
import type { Miniflare } from "miniflare";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, inject, it } from "vitest";
import { launchBrowser } from "../../../../local/testing/processes/browser.ts";
import { bundleSource } from "../../../../local/testing/processes/bundle-source.ts";
import {
  moduleWorker,
  QUIET,
  startMiniflare,
} from "../../../../local/testing/processes/miniflare.ts";

const APP = `
import { Hono } from "hono";
import { session, signInOrThrow, withSession, withVisitor } from "../../index.ts";

const deadlineMs = 10_000;

function greet({ session }) {
  const { 0: webSocket, 1: server } = new WebSocketPair();
  server.accept();
  server.send(session?.userId ?? "nobody");
  return new Response(null, { status: 101, webSocket });
}

export default new Hono()
  .get("/", (c) => c.html("<title>App</title>"))
  .post("/sign-in", session({ optional: true, deadlineMs }), async (c) => {
    await signInOrThrow(c, { userId: "ann" });
    return c.text(new URL(c.req.url).origin);
  })
  .get("/required", session({ deadlineMs }), (c) => greet(c.var))
  .get("/optional", session({ optional: true, deadlineMs }), (c) => greet(c.var))
  .get("/with-session", (c) => withSession(c.req.raw, c.env, greet, { deadlineMs }))
  .get("/with-visitor", (c) => withVisitor({ headers: c.req.raw.headers, cookies: new Map() }, c.env, greet, { deadlineMs }))
  .get("/with-origins", (c) => withSession(c.req.raw, c.env, greet, { deadlineMs, origins: c.req.queries("origin") }));
`;

/** Passes each request to the app as plain HTTP, with another host if `HOST` is set. */
const PROXY = `
export default {
  fetch(request, { APP, HOST }) {
    const { host, pathname, search } = new URL(request.url);
    const forwarded = new Request("http://" + (HOST || host) + pathname + search, request);
    forwarded.headers.set("Host", HOST || host);
    return APP.fetch(forwarded);
  },
};
`;

const ROUTES = ["/required", "/optional", "/with-session"];

describe("a WebSocket in a browser", { tags: ["browser"] }, () => {
  const servers: Miniflare[] = [];
  let browser: Browser;
  let code: string;

  beforeAll(async () => {
    code = await bundleSource(APP, { dir: import.meta.dirname });
    browser = await launchBrowser();
  });

  afterAll(() => Promise.all([browser?.close(), ...servers.map((server) => server.dispose())]));

  /** Starts the app, and returns the origin of its pages. */
  async function serve({ https = false, HOST = "", SESSION_ORIGINS = "" } = {}) {
    const INSTANCE = `sockets-${crypto.randomUUID().slice(0, 8)}`;
    const bindings = { ...inject("workerBindings"), INSTANCE, SESSION_ORIGINS };
    const app = { ...moduleWorker(code), bindings };
    const proxy = {
      ...moduleWorker(PROXY),
      name: "proxy",
      bindings: { HOST },
      serviceBindings: { APP: app.name },
    };
    const server = startMiniflare(https ? [proxy, app] : [app], { ...QUIET, https });
    servers.push(server);
    return (await server.ready).origin;
  }

  /** Returns a signed-in page, and the origin that the app saw in the URL of its POST. */
  async function signIn(origin: string) {
    const page = await browser.newPage({ ignoreHTTPSErrors: true });
    await page.goto(origin);
    const seen = await page.evaluate(async () =>
      (await fetch("/sign-in", { method: "POST" })).text(),
    );
    return { page, seen };
  }

  /** Opens a socket to each route, and returns the distinct users that they greet. */
  async function greeted(page: Page, app: string, routes = ROUTES) {
    const open = (url: string) =>
      new Promise((resolve) => {
        const socket = new WebSocket(url);
        socket.addEventListener("message", ({ data }) => resolve(data));
        socket.addEventListener("error", () => resolve("rejected"));
      });
    const urls = routes.map((route) => app.replace("http", "ws") + route);
    const users = new Set();
    for (const url of urls) users.add(await page.evaluate(open, url));
    return [...users];
  }

  it("has the session only on the app's own pages and those of allowed origins", async () => {
    const [frontEnd, sibling] = [await serve(), await serve()];
    const app = await serve({ SESSION_ORIGINS: frontEnd });
    const routes = [...ROUTES, "/with-visitor"];
    const { page } = await signIn(app);
    expect(await greeted(page, app, routes)).toEqual(["ann"]);
    await page.goto(frontEnd);
    expect(await greeted(page, app, routes)).toEqual(["ann"]);
    await page.goto(sibling);
    expect(await greeted(page, app, routes)).toEqual(["rejected"]);
    await page.context().clearCookies();
    expect(await greeted(page, app, ["/optional", "/with-session"])).toEqual(["nobody"]);
  });

  it("needs no setting behind a TLS proxy that preserves the host", async () => {
    const app = await serve({ https: true });
    const { page, seen } = await signIn(app);
    expect(seen).toBe(app.replace("https:", "http:"));
    expect(await greeted(page, app)).toEqual(["ann"]);
    await page.goto(await serve({ https: true }));
    expect(await greeted(page, app)).toEqual(["rejected"]);
    expect(await greeted(page, app, [`/with-origins?origin=${page.url()}`])).toEqual(["ann"]);
  });

  it("works behind a TLS proxy that changes the host, if the app lists its own origin", async () => {
    const app = await serve({ https: true, HOST: "app.test" });
    const { page, seen } = await signIn(app);
    expect(seen).toBe("http://app.test");
    expect(await greeted(page, app, [`/with-origins?origin=${app}`])).toEqual(["ann"]);
  });
});
