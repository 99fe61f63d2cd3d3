import { type Context, Hono } from "hono";
import { beforeEach, describe, inject, it } from "vitest";
import { ignoreStalls } from "../../../../local/testing/faults/ignore-stalls.ts";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { type CurrentSession, session, signInOrThrow } from "../../index.ts";
import { FRONT_END, ORIGIN, ownApp } from "../own-app.ts";

beforeEach(() => ignoreStalls({ aheadMs: 30_000 }));

const EVIL = "https://evil.test";
const redis = inject("redis");

let log: string[] = [];
beforeEach(() => {
  log = [];
  for (const level of ["error", "warn"] as const) {
    spyOnLog(level).mockImplementation((line) => void log.push(String(line)));
  }
});

const nested = (depth: number): unknown => JSON.parse("[".repeat(depth) + "]".repeat(depth));

describe("a rejected sign-in", () => {
  const fields = Object.fromEntries(Array.from({ length: 1_025 }, (_, i) => [`f${i}`, 1]));
  const REJECTED = [
    ["bad_origin", 403, { adopt: true }],
    ["too_large", 413, { data: { text: "x".repeat(17_000) } }],
    ["too_many_fields", 409, { data: fields }],
  ] as const;

  for (const [code, status, options] of REJECTED) {
    it(`is ${status} ${code}`, async ({ expect }) => {
      const { send, signedIn } = ownApp(redis);
      const sent = {
        body: { userId: "ann", ...options },
        cookie: await signedIn({ userId: "bob" }),
        origin: code === "bad_origin" ? EVIL : ORIGIN,
      };
      expect(await send("POST /or-throw", sent)).toMatchObject({
        status,
        json: { code },
        cookie: "",
      });
      expect(log).toEqual([]);
    });
  }
});

describe("a request without an Origin header", () => {
  it.for([
    "POST /me",
    "POST /or-throw",
    "DELETE /session-store/session",
    "POST /session-store/sessions",
  ])("is told what to send by %s", async (route, { expect }) => {
    const { send, signedIn } = ownApp(redis);
    const sent = {
      cookie: await signedIn({ userId: "ann" }),
      body: { userId: "ann", adopt: true },
    };
    const { status, json } = await send(route, { ...sent, origin: null });
    const origin = /"Origin: (.*?)"/.exec(json.detail)?.[1] ?? "";
    expect([status, origin]).toEqual([403, ORIGIN]);
    expect((await send(route, { ...sent, origin })).status).toBeLessThan(300);
  });
});

describe("a failure of Redis", () => {
  const STEPS: Record<string, (c: Context, current: CurrentSession) => unknown> = {
    "reading a session": () => {},
    "saving a session": (_, current) => current.set("theme", "dark"),
    "a sign-in": (c) => signInOrThrow(c, { userId: "bob" }),
    "a sign-out": (_, current) => current.endOrThrow(),
    "a rotation": (_, current) => current.rotateOrThrow("login"),
    "a cart change": (_, current) => current.cart.add("pen"),
  };

  it.for(Object.entries(STEPS))(
    "during %s is logged with its cause",
    async ([action, step], { expect }) => {
      const { env, signedIn } = ownApp(redis);
      const headers = { Cookie: await signedIn({ userId: "ann" }) };
      const warn = spyOnLog("warn");
      const wrongEnv = { ...env, UPSTASH_REDIS_REST_TOKEN: "wrong" };
      const app = new Hono().get("/", session(), async (c) => {
        c.env = wrongEnv;
        await step(c, c.get("session"));
        return c.text("done");
      });
      const isRead = action === "reading a session";
      expect((await app.request(ORIGIN, { headers }, isRead ? wrongEnv : env)).status).toBe(503);
      expect(warn).toHaveBeenCalledWith(
        `session-store: ${action} failed (redis: refused WRONGPASS)`,
      );
    },
  );

  it("during save() leaves the changes for the next one", async ({ expect }) => {
    const { env, send, signedIn } = ownApp(redis);
    const cookie = await signedIn({ userId: "ann" });
    const app = new Hono().get("/", session(), async (c) => {
      const current = c.get("session");
      current.set("theme", "dark");
      c.env = { ...env, UPSTASH_REDIS_REST_TOKEN: "wrong" };
      const first = await current.save().catch(() => "failed");
      c.env = env;
      return c.json([first, await current.save()]);
    });
    const response = await app.request(ORIGIN, { headers: { Cookie: cookie } }, env);
    expect(await response.json()).toEqual(["failed", null]);
    const { data } = (await send("GET /session-store/session", { cookie })).json;
    expect(data).toEqual({ theme: "dark" });
  });
});

describe("signInOrThrow in a route without middleware", () => {
  it("throws", async ({ expect }) => {
    const app = new Hono().get("/", async (c) => c.json(await signInOrThrow(c, { userId: "ann" })));
    expect((await app.request(ORIGIN, {}, ownApp(redis).env)).status).toBe(500);
    expect(log).toEqual([expect.stringContaining("needs a middleware")]);
  });
});

describe("a front end on another origin", () => {
  async function adoption(route: string, origin: string, bindings: object) {
    const { send, signedIn } = ownApp(redis, bindings);
    const guest = await signedIn({ userId: "visitor", guest: true, data: { n: 7 } });
    const { cookie } = await send(route, {
      body: { userId: "ann", adopt: true },
      cookie: guest,
      origin,
    });
    return (await send("GET /session-store/session", { cookie })).json.data?.n ?? "rejected";
  }

  it("adopts if SESSION_ORIGINS or the session() in front lists it", async ({ expect }) => {
    const listed = { SESSION_ORIGINS: "https://other.test", SESSION_ORIGINS_2: FRONT_END };
    expect(await adoption("POST /or-throw", FRONT_END, listed)).toBe(7);
    expect(await adoption("POST /or-throw", EVIL, listed)).toBe("rejected");
    expect(await adoption("POST /or-throw", FRONT_END, {})).toBe("rejected");
    expect(await adoption("POST /behind-session", FRONT_END, {})).toBe(7);
    expect(await adoption("POST /behind-session", EVIL, { SESSION_ORIGINS: EVIL })).toBe(
      "rejected",
    );
  });

  it("signs in if SESSION_ORIGINS lists it and is well-formed", async ({ expect }) => {
    for (const [SESSION_ORIGINS, status] of [
      [FRONT_END, 200],
      [`${FRONT_END} *`, 503],
    ] as const) {
      const { send } = ownApp(redis, { SESSION_ORIGINS });
      const sent = { body: { userId: "ann" }, origin: FRONT_END };
      expect((await send("POST /or-throw", sent)).status).toBe(status);
    }
    expect(log).toContainEqual(expect.stringContaining("SESSION_ORIGINS must be"));
  });

  it.for(["DELETE /session-store/session", "POST /session-store/sessions"])(
    "is told by %s that SESSION_ORIGINS is malformed",
    async (route, { expect }) => {
      const { send } = ownApp(redis, { SESSION_ORIGINS: `${FRONT_END} https://*.shop.test` });
      const body = { userId: "ann", adopt: true };
      expect((await send(route, { body, origin: FRONT_END })).json).toMatchObject({
        status: 503,
        detail: expect.stringContaining("SESSION_ORIGINS"),
      });
    },
  );
});

describe("the options of a sign-in", () => {
  it("are accepted exactly where POST /sessions accepts them", async ({ expect }) => {
    const { send } = ownApp(redis);
    const accepted = [
      { userId: "é".repeat(128) },
      { device: "📱".repeat(129) },
      { data: { deep: nested(126) } },
    ];
    const rejected = [
      ...["mallory\n", ".", "..", "x".repeat(257), "é".repeat(129), "a\ud800"].map((userId) => ({
        userId,
      })),
      ...["", "a\nb", 7].map((device) => ({ device })),
      ...["text", [1], { deep: nested(127) }, { "a b": 1 }].map((data) => ({ data })),
      { guest: "false" },
      { adopt: "false" },
    ];
    for (const options of [...accepted, ...rejected]) {
      const body = { userId: "ann", ...options };
      const isAccepted = async (route: string) => (await send(route, { body })).cookie !== "";
      const expected = accepted.some((one) => one === options);
      const doors = [
        await isAccepted("POST /session-store/sessions"),
        await isAccepted("POST /or-throw"),
      ];
      expect(doors, JSON.stringify(options)).toEqual([expected, expected]);
    }
    expect(await send("POST /or-throw", { body: { userId: ".." } })).toMatchObject({
      status: 400,
      json: { code: "bad_name" },
    });
  });
});

describe("the session of a request", () => {
  /** Runs `work` in a route, after another request has replaced the cookie. */
  async function overtaken(work: (current: CurrentSession) => Promise<unknown>) {
    const { env, send, signedIn } = ownApp(redis);
    const cookie = await signedIn({ userId: "ann" });
    const app = new Hono().get("/", session(), async (c) => {
      await send("POST /session-store/session/rotate", { cookie, body: { reason: "login" } });
      return c.text(String(await work(c.get("session"))));
    });
    const reply = await app.request(ORIGIN, { headers: { Cookie: cookie } }, env);
    return reply.ok ? await reply.text() : reply.status;
  }

  it("throws from endOrThrow and rotateOrThrow when they fail", async ({ expect }) => {
    expect(await overtaken((current) => current.endOrThrow())).toBe(401);
    expect(await overtaken((current) => current.rotateOrThrow("login"))).toBe(401);
  });

  it("logs the failure that save returns", async ({ expect }) => {
    const save = (current: CurrentSession) => {
      current.set("n", 1);
      return current.save();
    };
    expect(await overtaken(save)).toBe("no_session");
    expect(log.map((line) => line.split(" ")[1])).toEqual(["save()"]);
  });

  it("rejects a misspelled reason for a rotation", async ({ expect }) => {
    expect(await overtaken((current) => current.rotateOrThrow("Login" as never))).toBe(500);
    expect(log).toEqual([expect.stringContaining('must be "login" or "periodic"')]);
  });

  it("is rotated and ended", async ({ expect }) => {
    const { isOpen, env } = ownApp(redis);
    const app = new Hono()
      .get("/new", session({ optional: true }), async (c) => {
        await signInOrThrow(c, { userId: "ann", guest: true, data: { n: 7 } });
        const current = c.get("session");
        return c.json([
          current?.userId,
          current?.isGuest,
          current?.get("n"),
          await current?.cart.add("pen"),
          current?.cart.items,
        ]);
      })
      .get("/rotate", session({ guests: true }), async (c) =>
        c.json((await c.get("session").rotateOrThrow("login")) ?? null),
      )
      .get("/end", session({ guests: true }), async (c) =>
        c.json((await c.get("session").endOrThrow()) ?? null),
      );
    const get = async (path: string, Cookie = "") =>
      await app.request(ORIGIN + path, { headers: { Cookie } }, env);
    const cookieOf = ({ headers }: Response) => headers.getSetCookie()[0]?.split(";")[0] ?? "";
    const created = await get("/new");
    expect(await created.json()).toEqual(["ann", true, 7, { pen: 1 }, { pen: 1 }]);
    const rotated = cookieOf(await get("/rotate", cookieOf(created)));
    expect([await isOpen(cookieOf(created)), await isOpen(rotated)]).toEqual([false, true]);
    expect(cookieOf(await get("/end", rotated))).toBe("__Host-sid=");
    expect(await isOpen(rotated)).toBe(false);
  });
});
