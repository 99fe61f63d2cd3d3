/**
 * @module
 * Tests the middleware as apps use it: between other middleware and their routes. They run in Node and in workerd.
 */

import { Hono, type MiddlewareHandler } from "hono";
import { every } from "hono/combine";
import { cors } from "hono/cors";
import { HTTPException } from "hono/http-exception";
import { secureHeaders } from "hono/secure-headers";
import { describe, it } from "vitest";
import { sleep } from "../../../shared/kernel/time.ts";
import { CHECK_TIMEOUT_MS_MAX } from "../check.ts";
import type { InlinePolicy } from "../inline/inline-policies.ts";
import { createLimiter } from "../limiter.ts";
import { type RateLimitOptions, rateLimit } from "../middleware.ts";

const PAGE = "https://www.shop.example";

/** Allows one request per hour. */
const POLICY = {
  name: "api",
  algorithm: "gcra",
  limit: 1,
  windowMs: 3_600_000,
  burst: 1,
  onError: "closed",
} as const satisfies InlinePolicy;

interface Database {
  readonly url: string;
  readonly token: string;
}

type Options = Partial<RateLimitOptions<object>>;

function limiterOver({ url, token }: Database, options: Options = {}): MiddlewareHandler {
  const limiter = createLimiter({
    url,
    token,
    space: { instance: `beside-${crypto.randomUUID()}`, tenant: "app" },
    // With fractions of a millisecond.
    clock: () => performance.timeOrigin + performance.now(),
    random: Math.random,
    sleep,
    newId: () => crypto.randomUUID(),
  });
  return rateLimit({
    access: () => limiter.access(CHECK_TIMEOUT_MS_MAX),
    policies: [POLICY],
    ...options,
  });
}

function appAround(limiter: MiddlewareHandler) {
  const app = new Hono()
    .use(cors({ origin: PAGE, credentials: true }), secureHeaders())
    .use(async (c, next) => {
      c.header("X-Outer", "set before");
      await next();
    })
    .use(limiter)
    .get("/text", (c) => c.text("hello"))
    .get("/raw", () => new Response("hello", { headers: { "X-Route": "raw" } }))
    .get("/error", () => {
      throw new Error("a bug of the app");
    })
    .get("/refusal", () => {
      throw new HTTPException(403, { message: "not for you" });
    });
  app.onError((error, c) =>
    error instanceof HTTPException ? error.getResponse() : c.json({ error: error.message }, 500),
  );
  return async (path: string) => {
    const reply = await app.request(path, { headers: { Origin: PAGE } });
    const { headers } = reply;
    const outer = ["Access-Control-Allow-Origin", "X-Frame-Options", "X-Outer"];
    return {
      status: reply.status,
      outer: outer.map((name) => headers.get(name)),
      policy: headers.get("RateLimit-Policy"),
      limit: headers.get("RateLimit"),
      retryAfter: headers.get("Retry-After"),
    };
  };
}

/** The headers that the limiter adds to the app's own error response, without other middleware. */
async function policyAlone(limiter: MiddlewareHandler): Promise<string | null> {
  const app = new Hono().use(limiter).all((c) => c.text("never"));
  app.onError(() => Response.json({}, { status: 500 }));
  return (await app.request("/")).headers.get("RateLimit-Policy");
}

/** The possible `Retry-After` headers of a caller who has used up the limit at some time since `startMs`. */
function retryDelaysSince(startMs: number): string[] {
  const length = 1 + Math.ceil((Date.now() - startMs) / 1_000);
  return Array.from({ length }, (_, elapsedS) => String(3_600 - elapsedS));
}

export function describeWithOtherMiddleware(where: string, database: Database): void {
  const outer = [PAGE, "SAMEORIGIN", "set before"];
  const policy = '"api";q=1;w=3600';

  describe(`the middleware beside others, in ${where}`, () => {
    it("keeps their headers and adds its own, whatever the route does", async ({ expect }) => {
      for (const [path, status] of [
        ["/text", 200],
        ["/raw", 200],
        ["/error", 500],
        ["/refusal", 403],
        ["/nowhere", 404],
      ] as const) {
        const get = appAround(limiterOver(database));
        const startMs = Date.now();
        const limit = '"api";r=0;t=3600;a=0;w=3600';
        expect(await get(path), path).toEqual({ status, outer, policy, limit, retryAfter: null });
        const { retryAfter, ...rejected } = await get(path);
        expect(retryAfter, path).toBeOneOf(retryDelaysSince(startMs));
        const left = `"api";r=0;t=${retryAfter};a=0;w=${retryAfter}`;
        expect(rejected, path).toEqual({ status: 429, outer, policy, limit: left });
      }
    });

    it("keeps them on the app's own rejection", async ({ expect }) => {
      const replies = [
        () => new Response("wait", { status: 429 }),
        async () => new Response("wait", { status: 429 }),
      ];
      for (const onLimited of replies) {
        const get = appAround(limiterOver(database, { onLimited }));
        await get("/text");
        expect(await get("/text")).toMatchObject({ status: 429, outer, policy });
      }
    });

    it("keeps headers set with c.header, even on a response that Hono has not created", async ({
      expect,
    }) => {
      const onLimited = () => new Response("wait", { status: 429 });
      const app = new Hono()
        .use(async (c, next) => {
          c.header("X-Outer", "set before");
          await next();
        })
        .use(limiterOver(database, { onLimited }))
        .get("/", (c) => c.text("hello"));
      for (const status of [200, 429]) {
        const reply = await app.request("/");
        expect([reply.status, reply.headers.get("X-Outer")]).toEqual([status, "set before"]);
      }
    });

    it("keeps them when the store fails repeatedly", async ({ expect }) => {
      const get = appAround(limiterOver({ ...database, token: "wrong" }));
      for (let n = 0; n < 4; n += 1) {
        const failed = { status: 503, outer, policy, limit: null, retryAfter: "1" };
        expect(await get("/text")).toEqual(failed);
      }
    });

    it("adds its headers even when an error passes through it", async ({ expect }) => {
      const failing = async () => {
        throw new Error("a bug of the app");
      };
      const get = appAround(every(limiterOver(database), failing));
      expect(await get("/text")).toMatchObject({ status: 500, outer, policy });
      expect(await policyAlone(every(limiterOver(database), failing))).toBe(policy);
    });

    it("adds its policies to those of a limiter behind it", async ({ expect }) => {
      const wide = { ...POLICY, name: "all", limit: 10, burst: 10 };
      const get = appAround(
        every(limiterOver(database, { policies: [wide] }), limiterOver(database)),
      );
      const startMs = Date.now();
      const both = '"api";q=1;w=3600, "all";q=10;w=3600';
      expect(await get("/text")).toMatchObject({
        policy: both,
        limit: '"api";r=0;t=3600;a=0;w=3600, "all";r=9;t=360;a=9;w=360',
      });
      expect(await get("/text")).toMatchObject({
        status: 429,
        policy: both,
        retryAfter: expect.toBeOneOf(retryDelaysSince(startMs)),
      });
    });
  });
}
