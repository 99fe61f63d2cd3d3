/**
 * @module
 * An app with the middleware and the mounted routes, on an instance of its own. Both have the longest deadline, unless
 * the store has an injected fault.
 */
import { Hono } from "hono";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { list, text } from "../../../shared/redis/reply.ts";
import { hasFaults, type TestAddress } from "../../../shared/testing/patient-redis.ts";
import { withLongDeadline } from "../../http/test/long-deadline.ts";
import { encodeSignedCookie } from "../cookie.ts";
import { type CreateSessionOptions, createSession } from "../create.ts";
import { session, sessionStore, signInOrThrow } from "../index.ts";
import { sessionKeys } from "../redis/keys.ts";
import { createCalls } from "./calls.ts";
import { createFixture, OLD_SECRET } from "./fixture.ts";
import { withPatientSessions } from "./patient-sessions.ts";

export const ORIGIN = "https://shop.test";
export const FRONT_END = "https://app.shop.test";

const app = new Hono()
  .post(
    "/or-throw",
    (_, next) => next(),
    async (c) => c.text((await signInOrThrow(c, await c.req.json())).kind),
  )
  .post("/behind-session", session({ optional: true, origins: [FRONT_END] }), async (c) =>
    c.text((await signInOrThrow(c, await c.req.json())).kind),
  )
  .on(["GET", "POST"], "/me", session({ guests: true }), (c) => c.text(c.get("session").userId))
  .route(
    "/session-store",
    sessionStore({
      caller: (c) => ({ tenant: c.req.header("Tenant") ?? "main", scopes: ["read", "write"] }),
    }),
  );

export interface SendOptions {
  readonly body?: object;
  readonly cookie?: string;
  /** Null omits the header. */
  readonly origin?: string | null;
  readonly tenant?: string;
}

export function ownApp(redis: TestAddress, bindings: object = {}) {
  const fixture = createFixture(redis);
  const env = withPatientSessions(
    {
      INSTANCE: fixture.instance,
      UPSTASH_REDIS_REST_URL: redis.url,
      UPSTASH_REDIS_REST_TOKEN: redis.token,
      SESSION_SECRETS: JSON.stringify({ [OLD_SECRET.kid]: OLD_SECRET.secret }),
      ...bindings,
    },
    () => hasFaults(redis),
  );
  async function send(
    route: string,
    { body, cookie = "", origin = ORIGIN, tenant = "main" }: SendOptions = {},
  ) {
    const [method = "", path] = route.split(" ");
    const headers = {
      Cookie: cookie,
      ...(origin === null ? {} : { Origin: origin }),
      Tenant: tenant,
      "Content-Type": "application/json",
    };
    const init = {
      method,
      headers: hasFaults(redis) ? headers : withLongDeadline(headers),
      body: body === undefined ? null : JSON.stringify(body),
    };
    const background: Promise<unknown>[] = [];
    const ctx = { waitUntil: (work: Promise<unknown>) => background.push(work) };
    const reply = await app.request(ORIGIN + path, init, env, ctx as never);
    await Promise.all(background);
    const reported = await reply.text();
    return {
      status: reply.status,
      text: reported,
      json: reported.startsWith("{") ? JSON.parse(reported) : null,
      cookie: reply.headers.getSetCookie()[0]?.split(";")[0] ?? "",
    };
  }
  return {
    env,
    send,
    /** The cookie of a new session. */
    signedIn: async (body: object, cookie = "") =>
      (await send("POST /or-throw", { body, cookie })).cookie,
    /** Whether the cookie's session is open, in whichever tenant. */
    isOpen: async (cookie: string) =>
      (await send("GET /session-store/sessions", { cookie })).status === 200,
    /** The cookie of a session that is stored unchecked, under the tenant `app`. */
    async legacy(
      user: Pick<CreateSessionOptions, "userId"> & Partial<CreateSessionOptions>,
    ): Promise<string> {
      const access = fixture.request();
      const options = { tenant: "draft", data: [], device: null, idempotencyKey: null, ...user };
      const created = await createSession(access, options);
      if (created.kind !== "created") throw new Error(created.kind);
      const cookie = createCalls(fixture).opened(created.cookie);
      const { instance } = fixture;
      const from = sessionKeys({ instance, tenant: "draft" }, cookie);
      const to = sessionKeys({ instance, tenant: "app" }, cookie);
      await fixture.inspect().command(["RENAME", from.session, to.session]);
      await moveFields(fixture.inspect(), { from: from.user, to: to.user });
      return `__Host-sid=${encodeSignedCookie({ ...cookie, tenant: "app" }, instance, OLD_SECRET)}`;
    },
  };
}

async function moveFields(redis: RedisPort, { from, to }: Readonly<Record<"from" | "to", string>>) {
  const fields = list(await redis.command(["HGETALL", from])).map(text);
  await redis.command(["HSET", to, ...fields]);
  await redis.command(["DEL", from]);
}
