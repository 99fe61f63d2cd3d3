/** The apps of docs/frameworks/, built by the real frameworks and served in workerd. */
import { once } from "node:events";
import { globSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { dirname, resolve } from "node:path";
import type { Browser } from "playwright-core";
import { beforeAll, beforeEach, describe, inject, it, vi } from "vitest";
import { launchBrowser } from "../../../testing/processes/browser.ts";
import { useTestStores } from "../../../testing/stores/use-test-stores.ts";
import { useTempDir } from "../../../testing/temp-dir.ts";
import { appId, PRIVATE_TEXT } from "./apps/app.ts";
import { astro, astroWithWrangler } from "./apps/astro.ts";
import { next } from "./apps/next.ts";
import { nuxt } from "./apps/nuxt.ts";
import { reactRouter } from "./apps/react-router.ts";
import { sveltekit, sveltekit2 } from "./apps/sveltekit.ts";
import { vinext } from "./apps/vinext.ts";
import { buildApp } from "./build-app.ts";
import { type AppServer, serveBuild, serveNuxtDev } from "./serve-app.ts";

const APPS = [
  sveltekit,
  sveltekit2,
  next({ cacheComponents: true }),
  next({ cacheComponents: false }),
  vinext,
  astro,
  astroWithWrangler,
  reactRouter,
  nuxt,
];
const BUILD_TIMEOUT_MS = 30 * 60_000;
const SIBLING = { Origin: "https://blog.shop.test", "Sec-Fetch-Site": "same-site" };
const COOKIE = "__Host-sid";
const ERROR_PAGE = /503|error/i;
const WELCOME = /Welcome back.*user-ann/s;

function summarize(problem: { status: number; text: string; headers: Pick<Headers, "get"> }) {
  return [problem.status, JSON.parse(problem.text).code, problem.headers.get("Location")];
}

const { FRAMEWORKS = "all", FRAMEWORK_APPS } = process.env;
const selected = APPS.filter(({ name, variant }) =>
  FRAMEWORKS.split(",").some((one) => ["all", name, variant].includes(one)),
);
const runs = selected.flatMap((app) => {
  const id = appId(app);
  const built = { app, id, title: id, isDev: false };
  return app.name === "nuxt" ? [built, { ...built, title: "nuxt dev", isDev: true }] : built;
});
const scratch = useTempDir();
const { redis } = useTestStores("redis");

describe.for(runs)("$title", ({ app, id, isDev }) => {
  const root = resolve(FRAMEWORK_APPS ?? scratch, `edge-kv-${id}`);
  let server: AppServer;
  const log = () => server.log();

  beforeAll(async () => {
    await buildApp(app, root);
    const secrets = {
      ...inject("workerBindings"),
      INSTANCE: crypto.randomUUID(),
      UPSTASH_REDIS_REST_URL: redis.url,
      UPSTASH_REDIS_REST_TOKEN: redis.token,
    };
    server = await (isDev ? serveNuxtDev(root, secrets) : serveBuild(root, secrets, app));
    return () => server.close();
  }, BUILD_TIMEOUT_MS);
  beforeEach(({ onTestFailed }) => {
    server.clearLog();
    onTestFailed(() => console.error(log()));
  });

  /** A browser without JavaScript, which follows no redirect. */
  function newClient(jar = new Map<string, string>()) {
    async function send(path: string, form?: FormData, more: Record<string, string> = {}) {
      const Cookie = [...jar].map((pair) => pair.join("=")).join("; ");
      const encoded = new Response(form);
      const response = await server.fetch(server.origin + path, {
        ...(form && { method: "POST", body: await encoded.text() }),
        headers: {
          Accept: "text/html",
          Cookie,
          ...(form && { Origin: server.origin, "Sec-Fetch-Site": "same-origin" }),
          ...Object.fromEntries(encoded.headers),
          ...more,
        },
        redirect: "manual",
      });
      const { status, headers } = response;
      const cookies = headers.getSetCookie();
      for (const cookie of cookies) {
        const [name = "", value = ""] = cookie.split(/[=;]/);
        if (value === "") jar.delete(name);
        else jar.set(name, value);
      }
      return { status, headers, cookies, text: await response.text() };
    }
    async function submit(action: "signIn" | "signOut", headers?: Record<string, string>) {
      const form = new FormData();
      form.set(action === "signIn" ? "password" : "signOut", "secret");
      // Next.js names a server action in a hidden field.
      const [actionField] = /\$ACTION_ID_[\w#$]+/.exec((await send("/")).text) ?? [];
      if (actionField) form.set(actionField, "");
      return await send(app.actions?.[action] ?? "/", form, headers);
    }
    return { jar, send, submit };
  }

  it("signs in, redirects, and shows the user and a flash message once", async ({ expect }) => {
    const { send, submit } = newClient();
    const signIn = await submit("signIn");
    const location = signIn.headers.get("Location")?.replace(server.origin, "");
    expect([signIn.status, location]).toEqual([303, "/"]);
    expect(signIn.cookies).toHaveLength(1);
    for (const part of [
      isDev ? /^sid=/ : /^__Host-sid=.*; Secure/,
      /; HttpOnly/,
      /; SameSite=Lax/i,
    ])
      expect(signIn.cookies[0]).toMatch(part);
    const [first, second] = [await send("/"), await send("/")];
    expect(first.text).toMatch(WELCOME);
    expect(second.text).toContain("user-ann");
    expect(second.text).not.toContain("Welcome back");
    // vinext sets no Cache-Control on the 303 of a form action, which is not cacheable by default.
    for (const { headers } of app === vinext ? [first] : [signIn, first])
      expect(headers.get("Cache-Control")).toContain("no-store");
    expect((await newClient().send("/")).text).not.toContain("user-ann");
    expect(log()).not.toContain("session-store");
  });

  it("rejects a POST from another origin", async ({ expect }) => {
    const { send, submit } = newClient();
    await submit("signIn");
    expect((await submit("signOut", SIBLING)).status).toBeGreaterThanOrEqual(400);
    expect((await send("/")).text).toContain("user-ann");
    // Most frameworks check forms themselves, so also send a request that only the library checks.
    const { text, cookies } = await send(app.endpoint, new FormData(), {
      ...SIBLING,
      "content-type": "application/json",
    });
    expect(cookies).toEqual([]);
    await expect
      .poll(() => text + log())
      .toContain("needs an Origin header with this app's origin");
  });

  it("signs out, and ends the session of a copied cookie", async ({ expect }) => {
    const { jar, submit } = newClient();
    await submit("signIn");
    const copy = newClient(new Map(jar));
    expect((await copy.send("/")).text).toContain("user-ann");
    for (const { status, text } of [await submit("signOut"), await copy.send("/")]) {
      expect(status).toBeLessThan(400);
      expect(text).not.toContain("user-ann");
    }
    expect(jar.size).toBe(0);
  });

  const guarded = app.name === "next" ? ["/private", "/streamed"] : ["/private"];
  /** Whether the status is sent before the guard has run, as it always is with `cacheComponents`. */
  const isStreamed = (path: string) => path === "/streamed" || id === "next";

  it.for(guarded)("signs a banned user out of %s, and redirects", async (path, { expect }) => {
    const { jar, send, submit } = newClient();
    await submit("signIn");
    const copy = newClient(new Map(jar));
    expect((await send(path)).text).toContain(PRIVATE_TEXT);
    for (const { headers, text } of [await send(`${path}?banned`), await copy.send(path)]) {
      expect(text).not.toContain(PRIVATE_TEXT);
      if (isStreamed(path))
        expect(text).toContain(app === vinext ? "NEXT_REDIRECT;;%2F" : "NEXT_REDIRECT;replace;/;");
      else expect(headers.get("Location")).toBe("/");
    }
  });

  /** Runs `work` while Redis fails every request after the first `skip`, and waits until the app has recovered. */
  async function duringOutage<Result>(skip: number, work: () => Promise<Result>) {
    const witness = newClient();
    await witness.submit("signIn");
    redis.faults.add({ target: "main", kind: "error", status: 503, skip });
    const result = await work().finally(() => redis.faults.clear());
    await vi.waitUntil(async () => (await witness.send("/")).text.includes("user-ann"), 30_000);
    return result;
  }

  describe.for([
    ["the read", 0],
    ["the sign-out", 1],
  ] as const)("if Redis fails at %s", ([, skip]) => {
    it.for(guarded)("never shows %s", async (path, { expect }) => {
      const { send, submit } = newClient();
      await submit("signIn");
      const { status, text } = await duringOutage(skip, () => send(`${path}?banned`));
      expect(text).not.toContain(PRIVATE_TEXT);
      if (!isStreamed(path)) expect(status).toBeGreaterThanOrEqual(500);
      // The session is still open, so only the failure has hidden the page.
      expect((await send(path)).text).toContain(PRIVATE_TEXT);
    });
  });

  if (!isDev) {
    it("keeps the private content out of its public files", ({ expect }) => {
      const config = resolve(root, app.builtConfig ?? "wrangler.json");
      const cwd = resolve(
        dirname(config),
        JSON.parse(readFileSync(config, "utf8")).assets.directory,
      );
      const files = globSync("**/*.{html,js,json}", { cwd });
      expect(files).not.toEqual([]);
      expect(
        files.filter((file) => readFileSync(resolve(cwd, file)).includes(PRIVATE_TEXT)),
      ).toEqual([]);
    });
  }

  describe("when Chromium follows a link to /private", { tags: ["browser"] }, () => {
    let browser: Browser;
    beforeAll(async () => {
      browser = await launchBrowser();
      return () => browser.close();
    });

    /** Opens `/links` with the session in `jar`, and returns a function that follows one of its links. */
    async function openLinks(jar: Map<string, string>) {
      const page = await browser.newPage();
      const url = server.url.href;
      await page
        .context()
        .addCookies([...jar.values()].map((value) => ({ name: "sid", value, url })));
      await page.goto(`${url}links`);
      await page.waitForSelector(".hydrated");
      return async (name: "Member" | "Banned") => {
        const link = page.getByRole("link", { name });
        await link.click();
        await link.waitFor({ state: "hidden" });
        return page;
      };
    }

    it("shows the page to a member", async ({ expect }) => {
      const { jar, submit } = newClient();
      await submit("signIn");
      const page = await (await openLinks(jar))("Member");
      await expect.poll(() => page.innerText("body")).toContain(PRIVATE_TEXT);
      // Only Astro loads a new document.
      const loaded = await page.evaluate("performance.getEntriesByType('navigation')[0].name");
      expect(loaded).toMatch(app.name === "astro" ? /private$/ : /links$/);
    });

    it("signs a banned user out, and redirects both of their tabs", async ({ expect }) => {
      const { jar, submit } = newClient();
      await submit("signIn");
      const [first, second] = [await openLinks(jar), await openLinks(jar)];
      for (const follow of [() => first("Banned"), () => second("Member")]) {
        const page = await follow();
        await expect.poll(() => page.url()).toBe(server.url.href);
        expect(await page.content()).not.toContain(PRIVATE_TEXT);
      }
    });

    it("shows an error if Redis is down", async ({ expect }) => {
      const { jar, submit } = newClient();
      await submit("signIn");
      const follow = await openLinks(jar);
      await duringOutage(0, async () => {
        const page = await follow("Member");
        await expect.poll(() => page.innerText("body")).toMatch(ERROR_PAGE);
        expect(await page.content()).not.toContain(PRIVATE_TEXT);
      });
    });
  });

  if (["sveltekit", "astro"].includes(app.name)) {
    it("gives concurrent guests one session each, across a fetch or rewrite", async ({
      expect,
    }) => {
      const replies = await Promise.all([newClient().send("/guest"), newClient().send("/guest")]);
      const [first, second] = replies.map(({ text }) => JSON.parse(text));
      expect([first[1], second[1]]).toEqual([first[0], second[0]]);
      expect(first[0]).not.toBe(second[0]);
      expect(replies.map(({ cookies }) => cookies.length)).toEqual([1, 1]);
    });
  }

  if (app.name === "sveltekit") {
    it("sends a hook's redirect to an enhanced form, with all cookies", async ({ expect }) => {
      const { jar, send, submit } = newClient();
      await submit("signIn");
      const { text } = await send("/?/signOut&banned", new FormData(), {
        Accept: "application/json",
      });
      expect(JSON.parse(text)).toMatchObject({ type: "redirect", location: "/" });
      expect([...jar.keys()]).toEqual(["reason"]);
    });

    it("signs out through an internal fetch", async ({ expect }) => {
      const { jar, send, submit } = newClient();
      await submit("signIn");
      expect([(await send("/leave", new FormData())).text, jar.size]).toEqual(["nobody", 0]);
    });
  }

  if (app.name === "nuxt") {
    describe.for([
      ["sendRedirect", 302],
      ["object", 200],
      ["Response", 201],
      ["null", 204],
      ["sendNoContent", 204],
      ["createError", 409],
    ] as const)("with a handler that ends in %s", ([reply, status]) => {
      async function signedIn() {
        const { jar, send, submit } = newClient();
        await submit("signIn");
        const change = (step: string) =>
          send(`/api/change?step=${step}&reply=${reply}`, new FormData());
        return { jar, send, change };
      }

      it("rotates and signs out", async ({ expect }) => {
        const { jar, send, change } = await signedIn();
        const copy = newClient(new Map(jar));
        const rotated = await change("rotate");
        expect(rotated.status).toBe(status);
        // sendNoContent has sent its headers before the wrapper saves.
        if (reply !== "sendNoContent") {
          expect(rotated.headers.get("Cache-Control")).not.toContain("public");
          expect((await send("/")).text).toMatch(/Changed.*user-ann/);
        }
        expect((await copy.send("/")).text).not.toContain("user-ann");
        expect([(await change("end")).status, jar.size]).toEqual([status, 0]);
        expect(log()).not.toContain("after they are sent");
      });

      if (!(isDev && reply === "sendNoContent")) {
        it("responds with the error of a failed save", async ({ expect }) => {
          const { change } = await signedIn();
          const failures = [await change("overfill"), await duringOutage(1, () => change("set"))];
          expect(failures.map(summarize)).toEqual([
            [413, "too_large", null],
            [503, "store_unavailable", null],
          ]);
        });
      }
    });

    it("responds to a rejected sign-in with 403 or 503", async ({ expect }) => {
      const { jar, submit } = newClient();
      const failures = [
        await submit("signIn", SIBLING),
        await duringOutage(0, () => submit("signIn")),
      ];
      expect(failures.map(summarize)).toEqual([
        [403, "bad_origin", null],
        [503, "store_unavailable", null],
      ]);
      expect(jar.size).toBe(0);
    });
  }

  if (app.name === "next") {
    it("fails a page that calls redirect() within withSession", async ({ expect }) => {
      const { text } = await newClient().send("/ignored-result");
      expect(text).not.toContain(PRIVATE_TEXT);
      await expect.poll(log).toContain("use withVisitor instead");
    });

    it("signs in from middleware", async ({ expect }) => {
      const { send } = newClient();
      expect((await send("/link")).status).toBe(307);
      expect((await send("/")).text).toContain("user-ann");
    });

    it.for(["withSession", "withVisitor"])(
      "signs in and redirects within %s",
      async (api, { expect }) => {
        const { jar, send } = newClient();
        expect((await send("/me")).status).toBe(307);
        expect((await send(`/callback?${api}`, new FormData())).status).toBe(303);
        expect([...jar.keys()].sort()).toEqual([COOKIE, "provider"]);
        expect((await send("/")).text).toMatch(WELCOME);
        expect((await send("/me")).text).toContain("user-ann");
      },
    );
  }

  if (app.name === "astro") {
    it("saves a change by a component that renders late", async ({ expect }) => {
      const { send, submit } = newClient();
      await submit("signIn");
      await send("/streamed");
      // The home page would clear the message itself.
      await expect.poll(async () => (await send("/flash")).text).toBe("null");
    });
  }

  if (["sveltekit", "next", "react-router"].includes(app.name)) {
    it("works in Chromium, with forms that JavaScript submits", { tags: ["browser"] }, async ({
      expect,
      onTestFinished,
    }) => {
      const browser = await launchBrowser();
      onTestFinished(() => browser.close());
      const { url } = server;
      const page = await browser.newPage();
      const posts: string[] = [];
      page.on(
        "request",
        (request) => request.method() === "POST" && posts.push(request.resourceType()),
      );
      const shown = () => page.innerText("body");
      const load = () => page.goto(url.href).then(() => page.waitForSelector(".hydrated"));

      await load();
      await page.fill("[name=password]", "secret");
      await page.click("button");
      await expect.poll(shown).toMatch(WELCOME);
      expect(await page.context().cookies()).toMatchObject([{ name: "sid", httpOnly: true }]);
      await load();
      await expect.poll(shown).toMatch(/^\s*user-ann/);

      // Another port is another origin of the same site, so the browser sends the cookie.
      const form = (await page.locator("form").evaluate((element) => element.outerHTML)).replace(
        /action="\/?/,
        `action="${url}`,
      );
      const other = createServer((_, response) =>
        response.setHeader("Content-Type", "text/html").end(form),
      );
      onTestFinished(() => void other.close());
      await once(other.listen(0, url.hostname), "listening");
      await page.goto(`http://${url.hostname}:${(other.address() as AddressInfo).port}`);
      const [rejected] = await Promise.all([page.waitForNavigation(), page.click("button")]);
      expect(rejected?.status()).toBeGreaterThanOrEqual(400);
      await load();
      await expect.poll(shown).toContain("user-ann");

      await duringOutage(0, async () => {
        await page.click("button");
        await expect.poll(shown).toMatch(ERROR_PAGE);
      });
      await load();

      await page.click("button");
      await expect.poll(shown).toMatch(/^\s*Sign in/);
      expect(await page.context().cookies()).toEqual([]);
      expect(posts).toEqual(["fetch", "document", "fetch", "fetch"]);
    });
  }
});
