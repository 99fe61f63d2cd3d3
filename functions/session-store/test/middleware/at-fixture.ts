/**
 * @module
 * Runs the middleware on a fixture's stores, clock and faults, in the tenant of `../calls.ts`.
 */
import type { Context, MiddlewareHandler } from "hono";
import { inOtherIsolate } from "../../../../shared/testing/other-isolate.ts";
import type { AnyEnv } from "../../../http/hono/callbacks.ts";
import { appRedis } from "../../../runtime/main-redis.ts";
import {
  type SessionOptions,
  type SessionVariables,
  type SignIn,
  session,
  signInOrThrow,
} from "../../index.ts";
import { type Fixture, OLD_SECRET } from "../fixture.ts";

const TENANT = "test";

function envOf(fixture: Fixture): object {
  const env = inOtherIsolate({
    INSTANCE: fixture.instance,
    MULTI_TENANT: "true",
    UPSTASH_REDIS_REST_URL: "http://127.0.0.1:1",
    UPSTASH_REDIS_REST_TOKEN: "unused",
    SESSION_SECRETS: JSON.stringify({ [OLD_SECRET.kid]: OLD_SECRET.secret }),
  });
  Object.assign(appRedis(env), { forWork: () => fixture.request() });
  return env;
}

const envs = new WeakMap<Fixture, object>();

function enter(c: Context, fixture: Fixture): void {
  c.env = envs.get(fixture) ?? envOf(fixture);
  envs.set(fixture, c.env);
}

export function sessionAt(
  fixture: Fixture,
  options: SessionOptions<AnyEnv> & { readonly optional?: boolean } = {},
): MiddlewareHandler<{ Variables: SessionVariables }> {
  const middleware: MiddlewareHandler = session({ tenant: () => TENANT, ...options });
  return (c, next) => {
    enter(c, fixture);
    return middleware(c, next);
  };
}

export function signInAt(c: Context, fixture: Fixture, user: SignIn) {
  enter(c, fixture);
  return signInOrThrow(c, { tenant: TENANT, ...user });
}

/** The middleware that a sign-in needs in front of its route. */
export const passOn: MiddlewareHandler = (_, next) => next();
