/**
 * @module
 * Begins a session in a route of any Hono app.
 */
import type { Context } from "hono";
import { beginWithMiddleware } from "../../http/any-app/first-middleware.ts";
import { joinHeaders } from "../../http/any-app/own-response.ts";
import { watched } from "../../http/any-app/watched.ts";
import { APP_TENANT } from "../../runtime/app-redis.ts";
import type { SessionAccess } from "../access.ts";
import { openCookie, setCookie } from "../cookie.ts";
import { type Created, createSession, type SessionWish } from "../create.ts";
import { CurrentSession } from "../current-session.ts";
import { fieldJson } from "../fields.ts";
import { type ChosenLife, lifeFault } from "../policy.ts";
import { readSession } from "../read.ts";
import { lifeMsOf } from "../record.ts";
import { envAccess } from "./env-access.ts";
import { answeringFailures } from "./middleware-refusals.ts";
import {
  begunSessions,
  cookieContextOf,
  currentSessions,
  isFromPageOf,
  keepFromCaches,
  presentedCookie,
  sendCookie,
  setCurrent,
  withoutLateErrors,
} from "./request-session.ts";

beginWithMiddleware();

const TENANT = /^[A-Za-z0-9._~:@-]{1,128}$/;

/** What becomes of the session that the visitor had before. */
export interface Adoption {
  /**
   * Continues the cart and the fields of the request's session under the new id, and ends that session. It must be a guest's,
   * or of the same user. Without one, or if somebody else is still signed in, the new session begins empty.
   *
   * In a GET route, such as the one that an identity provider redirects to, check its `state` first: browsers send no `Origin`
   * there, so another site could send a visitor of yours into its own account, with the cart.
   */
  readonly adopt?: boolean | undefined;
  /** As in `SessionOptions`: for `adopt` in other routes. */
  readonly origins?: readonly string[] | undefined;
}

/** Who signs in, where the stores are those of the Worker's `env`. */
export interface SignIn extends ChosenLife, Adoption {
  readonly userId: string;
  /** Whether it is a visitor who has not signed in; `userId` is then an id that no other visitor has. */
  readonly guest?: boolean | undefined;
  /** The first fields of the session, as JSON values. One that is `undefined` is left out. */
  readonly data?: Readonly<Record<string, unknown>> | undefined;
  /** A name for the device, shown in the list of the user's sessions. */
  readonly device?: string | undefined;
  /** Whose user it is. Only callers of this tenant can list and end the user's sessions. Default `main`, as for API keys. */
  readonly tenant?: string | undefined;
}

/**
 * Begins a session and sends its cookie with the reply, whatever the route returns. Call it after you have checked who the
 * user is. The new session takes over nothing from an earlier one, unless you say `adopt`. `bad_origin` says that the page that
 * sent the request may not do that; then no session begins. Behind `session()`, `c.get("session")` is the new session from here on.
 *
 * An app in CommonJS has another copy of Hono than this package. There a route that returns a `Response` of its own needs a
 * middleware in front, such as `logger()`, or the cookie does not arrive.
 *
 * @throws NotConfigured when `env` lacks a binding; TypeError when a field is not JSON, when `idleMs` or `absoluteMs` is not
 * 1 minute to 400 days, or when the tenant is not 1 to 128 characters of `A-Z a-z 0-9 . _ ~ : @ -`: it is part of the cookie
 * @example
 * await signIn(c, { userId: "ann", data: { theme: "dark" } });
 * @example
 * // "Stay signed in": until nobody has used the session for 30 days, and for a year at most.
 * const dayMs = 86_400_000;
 * await signIn(c, { userId: "ann", idleMs: 30 * dayMs, absoluteMs: 365 * dayMs });
 * @example
 * // A guest fills a cart, and still has it after the sign-in.
 * await signIn(c, { userId: crypto.randomUUID(), guest: true });
 * await signIn(c, { userId: "ann", adopt: true });
 */
export function signIn(c: Context, user: SignIn): Promise<SignedIn>;
/** The same with stores, secrets and a policy of your own. */
export function signIn(
  c: Context,
  access: SessionAccess,
  wish: SessionWish & Adoption,
): Promise<SignedIn>;
export async function signIn(
  c: Context,
  ...given: readonly [SignIn] | readonly [SessionAccess, SessionWish & Adoption]
): Promise<SignedIn> {
  const accessOf = () => withoutLateErrors(given.length === 2 ? given[0] : envAccess(c));
  const [access, asked] = [accessOf(), given.length === 2 ? given[1] : wishOf(given[0])];
  const { adopt = false, origins = [], ...wish } = asked;
  // Of whoever has no tenant, so that they do not all share one called "null".
  if (wish.tenant === null || !TENANT.test(wish.tenant)) {
    throw new TypeError(
      `the tenant "${wish.tenant}" must be 1 to 128 characters of A-Z a-z 0-9 . _ ~ : @ -`,
    );
  }
  // Ids of a database are often numbers, and whoever has none would share the sessions of all others without one.
  if (typeof wish.userId !== "string" || wish.userId === "") {
    throw new TypeError(`\`userId\` must be a text, and not ${JSON.stringify(wish.userId)}`);
  }
  const fault = lifeFault(wish, access.policy);
  if (fault !== null) throw new TypeError(fault);
  // Browsers send no cookie with the form of an identity provider, and then there is nothing to adopt.
  const isRisky = adopt && presentedCookie(c, access) !== null;
  if (isRisky && !isFromPageOf(c, origins)) return { kind: "bad_origin" };
  const what = { operation: "session-store.middleware-sign-in", trips: 1 };
  return await answeringFailures(() => watched(c, what, () => begin(c, accessOf, wish, adopt)));
}

async function begin(
  c: Context,
  accessOf: () => SessionAccess,
  wish: SessionWish,
  isAdopting: boolean,
): Promise<Created> {
  const access = accessOf();
  const current = currentSessions.get(c);
  // What the route has changed belongs to the session until now, and may be adopted with it.
  const refused = (await current?.save()) ?? null;
  if (refused === "too_large" || refused === "too_many_fields") return { kind: refused };
  const adopts = isAdopting ? { adopts: presentedCookie(c, access) } : {};
  let created = await createSession(access, { ...wish, ...adopts });
  // Somebody else is still signed in at this browser. Their cart stays theirs.
  if (created.kind === "other_user") created = await createSession(access, wish);
  if (created.kind !== "created") return created;
  joinHeaders(c);
  sendCookie(c, setCookie(cookieContextOf(c), created.cookie, lifeMsOf(created)));
  keepFromCaches(c);
  const cookie = openCookie(created.cookie, access);
  if (cookie === null) return created;
  begunSessions.set(c, created.cookie);
  // Without `session()` around the route nobody would store its changes.
  const found = current === undefined ? null : await readSession(access, cookie);
  if (found?.kind !== "session") return created;
  const next = new CurrentSession(accessOf, cookie, found);
  if (current) current.become(next);
  else setCurrent(c, next);
  return created;
}

export type SignedIn = Created | { readonly kind: "bad_origin" };

function wishOf({
  data = {},
  device,
  tenant = APP_TENANT,
  guest: isGuest,
  ...user
}: SignIn): SessionWish & Adoption {
  const fields = Object.entries(data)
    .filter(([, value]) => value !== undefined)
    .map(([field, value]) => [field, fieldJson(field, value)] as const);
  const wish = { ...user, tenant, data: fields, isGuest, idempotencyKey: null };
  return { ...wish, device: device ?? null };
}
