/**
 * The manual's recipes for a cart and for another site's forms, as they stand, in a real browser. The shop is on
 * 127.0.0.1 and the provider on localhost, which are different sites.
 */
import { transform } from "esbuild";
import type { Miniflare } from "miniflare";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, inject, it, onTestFinished } from "vitest";
import { parseExamples } from "../../../../local/testing/pages/page-examples.ts";
import { launchBrowser } from "../../../../local/testing/processes/browser.ts";
import { bundleSource } from "../../../../local/testing/processes/bundle-source.ts";
import {
  moduleWorker,
  QUIET,
  startMiniflare,
} from "../../../../local/testing/processes/miniflare.ts";
import { readRepositoryFile } from "../../../../local/testing/rules/repository-files.ts";

const readExamples = (page: string) =>
  parseExamples(readRepositoryFile(page)).map(({ code }) => code);

async function bundleShop(): Promise<string> {
  const [signIn, payment] = readExamples("docs/recipes/cross-site-forms.md");
  const [cart] = readExamples("docs/recipes/cart.md");
  const [, reference] =
    /`onNoSession`:\n\n```ts fragment\n(.*?)```/s.exec(
      readRepositoryFile("docs/api/sessions.md"),
    ) ?? [];
  const withoutImports = (code = "") => code.replace(/^import .*/gm, "");
  const source = `import { sign, verify } from "hono/jwt";
    import { withPatientSessions } from "../patient-sessions.ts";
    ${signIn?.replace("export default", "const signIn =")}
    ${withoutImports(payment).replace("export default", "const payment =")}
    ${withoutImports(cart).replace("export default", "const cart =")}
    const app = new Hono();
    { ${reference} }
    app.post("/return", (c) => c.redirect("/", 303));

    let port;
    const providerUrl = (state) => "https://localhost:" + port + "/provider?state=" + state;
    const verifyResponse = ({ token }) => verify(token, "provider", "HS256").catch(() => null);
    const shop = new Hono()
      .get("/provider", async (c) => {
        const { action = "/sso/callback", secret = "provider", state } = c.req.query();
        const token = await sign({ userId: "ann", state }, secret);
        return c.html(\`<form method="post" action="https://127.0.0.1:\${port}\${action}"><button name="token" value="\${token}">Continue</button></form>\`);
      })
      .get("/finish-twice", async (c) => {
        const finish = async () => (await signIn.request(new URL("/sso/finish", c.req.url), { headers: c.req.header() }, c.env, c.executionCtx)).status;
        return c.json((await Promise.all([finish(), finish()])).sort());
      })
      .route("/", signIn)
      .route("/", payment)
      .route("/reference", app)
      .use(session({ optional: true, guests: true }))
      .route("/", cart)
      .on("GET", ["/", "/orders"], (c) => {
        const { isGuest, userId = "nobody", cart } = c.get("session") ?? {};
        return c.text([isGuest ? "guest" : userId, ...(cart?.skus ?? [])].join(" with "));
      });
    export default {
      fetch(request, env, ctx) {
        const url = new URL(request.url);
        port = url.port;
        const SESSION_ORIGINS = url.searchParams.has("listed") ? "https://localhost:" + port : "";
        return shop.fetch(request, withPatientSessions({ ...env, SESSION_ORIGINS }), ctx);
      },
    };`;
  const { code } = await transform(source, { loader: "ts" });
  return await bundleSource(code, { dir: import.meta.dirname });
}

const FAILED = "The sign-in failed. Please try again.";

describe("a form from another site", { tags: ["browser"] }, () => {
  let server: Miniflare;
  let browser: Browser;
  let shop: string;

  beforeAll(async () => {
    const bindings = { ...inject("workerBindings"), INSTANCE: `forms-${crypto.randomUUID()}` };
    const durableObjects = { SSTABLE_STORE: { className: "SstableStore", useSQLite: true } };
    const worker = { ...moduleWorker(await bundleShop()), bindings, durableObjects };
    server = startMiniflare([worker], { ...QUIET, https: true });
    shop = (await server.ready).origin;
    browser = await launchBrowser();
  });

  afterAll(() => Promise.all([browser?.close(), server?.dispose()]));

  /** Returns a page with its own cookies, and a pen in its cart. */
  async function openGuest(cartPath = "/cart/pen") {
    const page = await browser.newPage({ ignoreHTTPSErrors: true, baseURL: shop });
    onTestFinished(() => page.close());
    await page.goto("/");
    await page.evaluate(async (path) => (await fetch(path, { method: "POST" })).text(), cartPath);
    expect(await show(page, "/")).toBe("guest with pen");
    return page;
  }

  const show = async (page: Page, path: string) => (await page.goto(path))?.text();

  /** Returns the state that the provider received. */
  async function start(page: Page) {
    await page.goto("/sso/start");
    return { state: `${new URL(page.url()).searchParams.get("state")}` };
  }

  const formUrl = (fields: Record<string, string>) =>
    `${shop.replace("127.0.0.1", "localhost")}/provider?${new URLSearchParams(fields)}`;

  /** Submits the provider's form, and returns the text of the page on which the visitor lands. */
  async function submit(page: Page, fields: Record<string, string>) {
    await page.goto(formUrl(fields));
    const [post] = await Promise.all([
      page.waitForRequest((request) => request.method() === "POST"),
      page.waitForURL(({ origin }) => origin === shop),
      page.click("button"),
    ]);
    const { cookie, "sec-fetch-site": site } = await post.allHeaders();
    expect([cookie, site]).toEqual([undefined, "cross-site"]);
    return await page.innerText("pre");
  }

  it("keeps the cart through a sign-in, and the session through a payment", async () => {
    const page = await openGuest();
    expect(await submit(page, await start(page))).toBe("ann with pen");
    expect(await submit(page, { action: "/payment/return" })).toBe("ann with pen");
    expect((await page.context().cookies()).map(({ name }) => name)).toEqual(["__Host-sid"]);
  });

  it("does not replace a user with a guest in the reference's example", async () => {
    const page = await openGuest("/reference/cart/pen");
    await submit(page, await start(page));
    expect(await submit(page, { action: "/reference/return?listed" })).toBe("ann with pen");
  });

  it("is rejected behind session(), with advice against listing its origin", async () => {
    const page = await openGuest();
    expect(await submit(page, { action: "/cart/ink" })).toContain("only your own front ends");
    expect(await show(page, "/")).toBe("guest with pen");
  });

  it.for<[string, (page: Page) => Promise<Record<string, string>>]>([
    ["a forged signature", async (page) => ({ ...(await start(page)), secret: "guessed" })],
    ["a forged state", (page) => start(page).then(() => ({ state: crypto.randomUUID() }))],
    ["a missing state", (page) => start(page).then(() => ({}))],
    ["no state on either side", async () => ({})],
    ["another browser's state", async () => start(await openGuest())],
    [
      "another browser's state during a sign-in",
      (page) => start(page).then(async () => start(await openGuest())),
    ],
  ])("signs nobody in with %s", async ([, prepare]) => {
    const page = await openGuest();
    expect(await submit(page, await prepare(page))).toBe(FAILED);
    expect(await show(page, "/sso/finish")).toBe(FAILED);
    expect(await show(page, "/")).toBe("guest with pen");
  });

  it("signs nobody in with a replayed state, even with the first browser's handle", async () => {
    const [page, other] = [await openGuest(), await openGuest()];
    const fields = await start(page);
    const handles = (await page.context().cookies()).filter(({ name }) => name.includes("sso"));
    expect(handles).toMatchObject([{ httpOnly: true, secure: true, sameSite: "Lax" }]);
    expect(await submit(page, fields)).toBe("ann with pen");
    expect(await submit(page, fields)).toBe(FAILED);
    await other.context().addCookies(handles);
    expect(await submit(other, fields)).toBe(FAILED);
    expect(await show(other, "/")).toBe("guest with pen");
  });

  it("lets one of two concurrent requests finish a sign-in", async () => {
    const page = await openGuest();
    await start(page);
    const form = { token: `${await page.getAttribute("button", "value")}` };
    await page.request.post("/sso/callback", { form, maxRedirects: 0 });
    expect(await show(page, "/finish-twice")).toBe("[303,401]");
  });
});
