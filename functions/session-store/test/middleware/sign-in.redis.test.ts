import { Hono } from "hono";
import { HTTPException } from "hono/http-exception";
import { describe, inject, it } from "vitest";
import { type SessionVariables, session } from "../../index.ts";
import { createFixture } from "../fixture.ts";
import { passOn, sessionAt, signInAt } from "./at-fixture.ts";

const ORIGIN = "https://shop.test";
const DAY_MS = 86_400_000;
const fixture = createFixture(inject("redis"));

const options = { userId: "ann" };

const app = new Hono<{ Variables: SessionVariables }>()
  .use(passOn)
  .post("/stay/:days", async (c) => {
    const lifeMs = Number(c.req.param("days")) * DAY_MS;
    const life = { idleMs: lifeMs, absoluteMs: lifeMs };
    return c.text((await signInAt(c, fixture, { ...options, ...life })).kind);
  })
  .on(["GET", "POST"], "/adopt/:userId", async (c) => {
    const adoption = { adopt: true, origins: ["https://app.shop.test"] };
    const { userId } = c.req.param();
    return c.text((await signInAt(c, fixture, { ...options, userId, ...adoption })).kind);
  })
  .post("/visit", async (c) => {
    const visitor = { ...options, userId: crypto.randomUUID(), guest: true };
    return c.text((await signInAt(c, fixture, visitor)).kind);
  })
  .use("/my/*", sessionAt(fixture, { guests: true }))
  .post("/my/n/:n", (c) => {
    c.get("session").set("n", c.req.param("n"));
    return c.text("stored");
  })
  .get("/my/page", (c) => {
    const { userId, isGuest } = c.get("session");
    return c.json({ userId, isGuest, n: c.get("session").get("n") });
  })
  .post("/my/rotate", async (c) => c.json((await c.get("session").rotateOrThrow("login")) ?? null));
app.onError((error, c) =>
  c.text(error instanceof HTTPException ? `${error.status}` : error.message, 500),
);

const post = (path: string, cookie = "", origin = ORIGIN) =>
  app.request(ORIGIN + path, { method: "POST", headers: { Origin: origin, Cookie: cookie } });
const get = (path: string, cookie: string) =>
  app.request(ORIGIN + path, { headers: { Cookie: cookie } });
const cookieOf = ({ headers }: Response) => headers.getSetCookie()[0]?.split(";")[0] ?? "";

async function visitor(): Promise<string> {
  const cookie = cookieOf(await post("/visit"));
  await post("/my/n/7", cookie);
  return cookie;
}

describe("a sign-in", () => {
  it("creates a session and a cookie with the lifetime that the app sets", async ({ expect }) => {
    const [begun = ""] = (await post("/stay/30")).headers.getSetCookie();
    expect(begun).toContain("; Max-Age=2592000;");
    const rotated = await post("/my/rotate", begun.split(";")[0]);
    expect(rotated.headers.getSetCookie()[0]).toContain("; Max-Age=2592000;");
    const tooLong = await post("/stay/401");
    expect(await tooLong.text()).toBe("idleMs must be between 60000 and 34560000000");
    expect(tooLong.headers.getSetCookie()).toEqual([]);
  });

  it("rejects an invalid user id from a JavaScript caller", async ({ expect }) => {
    for (const userId of [undefined, null, 7, ""] as never[]) {
      const own = new Hono().get("/", passOn, async (c) =>
        c.text((await signInAt(c, fixture, { ...options, userId })).kind),
      );
      own.onError((error, c) => c.text(error.message, 500));
      const reported = await (await own.request(ORIGIN)).text();
      expect(reported).toBe(`\`userId\` must be a non-empty string, not ${JSON.stringify(userId)}`);
    }
    expect(() => session({ onNoSession: "/sign-in" as never })).toThrow("must be a function");
  });

  it("continues the session of a guest, also after the redirect of an identity provider", async ({
    expect,
  }) => {
    const ways = [
      (cookie: string) => post("/adopt/ann", cookie),
      (cookie: string) => post("/adopt/ann", cookie, "https://app.shop.test"),
      (cookie: string) => get("/adopt/ann", cookie),
    ];
    for (const way of ways) {
      const guest = await visitor();
      const before = await (await get("/my/page", guest)).json();
      expect(before).toMatchObject({ isGuest: true, n: "7" });
      const signedIn = cookieOf(await way(guest));
      const page = await (await get("/my/page", signedIn)).json();
      expect(page).toEqual({ userId: "ann", isGuest: false, n: "7" });
      expect((await get("/my/page", guest)).status).toBe(401);
    }
  });

  it("rejects another site's form behind any middleware", async ({ expect }) => {
    const rejected = await post("/stay/1", "", "https://other.test");
    expect([await rejected.text(), cookieOf(rejected)]).toEqual(["403", ""]);
  });

  it("does not give the session of a guest to a page of another origin", async ({ expect }) => {
    const guest = await visitor();
    const rejected = await post("/adopt/mallory", guest, "https://evil.test");
    expect([await rejected.text(), cookieOf(rejected)]).toEqual(["403", ""]);
    expect((await get("/my/page", guest)).status).toBe(200);
  });
});
