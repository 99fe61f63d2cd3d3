/**
 * @module
 * The per-request context of every session operation: the stores, the signing secrets and the policy. Also defines the
 * results that several operations share: no session, and the successor of a rotated cookie.
 */
import type { SessionSecret } from "../../shared/config/session-settings.ts";
import { findSecret } from "../../shared/config/signatures.ts";
import type { Attempts, WriteReply } from "../../shared/kernel/attempts.ts";
import type { TripCount } from "../../shared/kernel/trace-hook.ts";
import type { RedisPort } from "../../shared/redis/port.ts";
import { encodeSignedCookie, type SessionCookie } from "./cookie.ts";
import type { SessionPolicy } from "./lifetime-policy.ts";
import { type SessionKeys, sessionKeys } from "./redis/keys.ts";
import { getLinkedTenant, type LegacyOwner } from "./tenants.ts";
import { deriveSuccessor } from "./tokens.ts";

export interface SessionStores {
  readonly redis: RedisPort;
  readonly attempts: Attempts;
  /** Counts the round trips of `redis`, for traces. */
  readonly traffic?: TripCount | undefined;
}

export interface SessionAccess extends SessionStores {
  /** Identifies the deployment. Other instances neither accept its cookies nor see its sessions. */
  readonly instance: string;
  /**
   * Any object that all calls to this database share, and no calls to another. The offset of the database's clock is
   * cached under it. Without it, every read takes one more Redis command.
   */
  readonly cacheKey?: object | undefined;
  readonly policy: SessionPolicy;
  /** The tenant that owns the sessions that are stored under `app`. Default: `main`. */
  readonly legacyOwner?: LegacyOwner;
  /** One or more secrets. The first signs new cookies. Cookies signed with the others stay valid. */
  readonly secrets: readonly [SessionSecret, ...SessionSecret[]];
  /** Whether the session comes from a sign-in in this request that can still fail, so that its predecessor must stay. */
  readonly isSignInPending?: boolean | undefined;
  /** Returns 22 random characters of base64url. */
  readonly newId: () => string;
  /**
   * Runs work after the response is sent, with its own deadline, since the request's may have passed. In a Worker it calls
   * `executionCtx.waitUntil(work(stores))`, in Node `work(stores)`.
   */
  readonly afterReply: (work: (stores: SessionStores) => Promise<unknown>) => void;
}

/** The context of an operation that only reads. */
export interface ReadAccess extends SessionAccess {
  /** Whether the read postpones the idle timeout. Default: true. */
  readonly renew?: boolean | undefined;
}

/** There is no such session, it has ended, or the token is no longer valid for it. */
export interface NoSession {
  readonly kind: "no_session";
  /** True when an earlier attempt of the same call got no response and may have taken effect. */
  readonly isAmbiguous?: boolean;
}

/** The new cookie needs a signing secret that this Worker does not have. */
export interface UnknownSecret {
  readonly kind: "unknown_secret";
  /** True if the secret has been removed, as opposed to still being rolled out by a deployment. */
  readonly isRemoved?: boolean;
}

export function cookieKeys({ instance }: SessionAccess, cookie: SessionCookie): SessionKeys {
  return sessionKeys({ instance, tenant: cookie.tenant }, cookie);
}

/**
 * Returns the cookie's Redis keys in the linked tenant, where the same user can have further sessions (see
 * `tenants.ts`). Returns null if there is no linked tenant.
 */
export function linkedCookieKeys(
  context: SessionAccess,
  cookie: SessionCookie,
): SessionKeys | null {
  const tenant = getLinkedTenant(cookie.tenant, context.legacyOwner);
  return tenant === null ? null : cookieKeys(context, { ...cookie, tenant });
}

/** A random token of 256 bits. */
export function newToken({ newId }: SessionAccess): string {
  return (newId() + newId()).slice(0, 43);
}

/** Signs a cookie, and returns the value that the caller must send from now on. */
export function signCookie(
  context: SessionAccess,
  cookie: SessionCookie,
  secret: SessionSecret,
): string {
  return encodeSignedCookie(cookie, context.instance, secret);
}

/** The cookie to use from now on, when the one that was sent has been rotated. */
export type SuccessorCookie =
  | { readonly cookie: null }
  /** `lifeMs` is the cookie's lifetime in the browser (`Max-Age`). */
  | { readonly cookie: string; readonly lifeMs: number };

/** The information about a token's successor that a script returns. */
export interface SuccessorTokenInfo {
  /** The id of the secret from which the successor is derived. Empty for the current token, which has no successor. */
  readonly kid: string;
  readonly lifeMs: number;
}

/**
 * Builds the new cookie for a caller whose token has been rotated. The same old token always yields the same cookie.
 * `cookie` is null if the token is the current one, or if this Worker does not have the secret.
 */
export function successorCookie(
  context: SessionAccess,
  cookie: SessionCookie,
  { kid, lifeMs }: SuccessorTokenInfo,
): SuccessorCookie {
  const secret = kid === "" ? null : findSecret(context.secrets, kid);
  if (secret === null) return { cookie: null };
  const token = deriveSuccessor(cookie.token, secret);
  return { cookie: signCookie(context, { ...cookie, token }, { kid, secret }), lifeMs };
}

/**
 * Marks `no_session` as ambiguous if an earlier attempt got no reply. For writes whose results are not stored, a retry
 * may find the session gone only because that earlier attempt took effect.
 */
export function markAmbiguous<Reply extends { readonly kind: string }>({
  reply,
  mayHaveApplied,
}: WriteReply<Reply>): Reply {
  return mayHaveApplied && reply.kind === "no_session" ? { ...reply, isAmbiguous: true } : reply;
}
