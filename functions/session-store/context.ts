/**
 * @module
 * What every operation needs for one request: the stores, the signing secrets and the policy. Also the results that
 * several operations share: no session, and the successor of a rotated cookie.
 */
import type { SessionSecret } from "../../shared/config/session-settings.ts";
import { findSecret } from "../../shared/config/signatures.ts";
import type { Attempts, Written } from "../../shared/kernel/attempts.ts";
import type { TripCount } from "../../shared/kernel/trace-hook.ts";
import type { RedisPort } from "../../shared/redis/port.ts";
import { type SessionCookie, sealCookie } from "./cookie.ts";
import type { SessionPolicy } from "./lifetime-policy.ts";
import { type SessionKeys, sessionKeys } from "./redis/keys.ts";
import { type LegacyOwner, linkedTenantOf } from "./tenants.ts";
import { successorOf } from "./tokens.ts";

export interface SessionStores {
  readonly redis: RedisPort;
  readonly attempts: Attempts;
  /** Counts the round trips of `redis`, for traces. */
  readonly traffic?: TripCount | undefined;
}

export interface SessionAccess extends SessionStores {
  /** Identifies the deployment. Other instances neither accept its cookies nor see its sessions. */
  readonly instance: string;
  readonly policy: SessionPolicy;
  /** The first one signs new cookies; cookies of the others stay valid. */
  readonly secrets: readonly [SessionSecret, ...SessionSecret[]];
  /** Returns 22 random characters of base64url. */
  readonly newId: () => string;
  /**
   * Runs work after the response is sent, with its own deadline, since the request's may have passed. In a Worker it calls
   * `executionCtx.waitUntil(work(stores))`, in Node `work(stores)`.
   */
  readonly afterReply: (work: (stores: SessionStores) => Promise<unknown>) => void;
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
  /** True when no deployment is under way that could bring the secret: it has been removed. */
  readonly isRemoved?: boolean;
}

export function keysOf({ instance }: SessionAccess, cookie: SessionCookie): SessionKeys {
  return sessionKeys({ instance, tenant: cookie.tenant }, cookie);
}

/** The same keys in the linked tenant, where the user can have more sessions; null if there is none. */
export function linkedKeysOf(
  access: SessionAccess,
  cookie: SessionCookie,
  owner: LegacyOwner | undefined,
): SessionKeys | null {
  const tenant = linkedTenantOf(cookie.tenant, owner);
  return tenant === null ? null : keysOf(access, { ...cookie, tenant });
}

/** A random token of 256 bits. */
export function newToken({ newId }: SessionAccess): string {
  return (newId() + newId()).slice(0, 43);
}

/** The text of the cookie, as the caller sends it from now on. */
export function sealed(
  access: SessionAccess,
  cookie: SessionCookie,
  secret: SessionSecret,
): string {
  return sealCookie(cookie, access.instance, secret);
}

/** The cookie to use from now on, when the one that was sent has been rotated. */
export type Successor =
  | { readonly cookie: null }
  /** `lifeMs`: for how long the browser must keep it. */
  | { readonly cookie: string; readonly lifeMs: number };

/** What a script says of the successor of a token. */
export interface SuccessorInfo {
  /** Names the secret that the successor is derived from; "" for the current token, which has none. */
  readonly kid: string;
  readonly lifeMs: number;
}

/**
 * The new cookie for a caller whose token has been rotated; always the same one for the same old token. Null when
 * the token is the current one, or when this Worker does not have the secret.
 */
export function successorCookie(
  access: SessionAccess,
  cookie: SessionCookie,
  { kid, lifeMs }: SuccessorInfo,
): Successor {
  const secret = kid === "" ? null : findSecret(access.secrets, kid);
  if (secret === null) return { cookie: null };
  const token = successorOf(cookie.token, secret);
  return { cookie: sealed(access, { ...cookie, token }, { kid, secret }), lifeMs };
}

/**
 * The reply of a write whose answers the store does not keep. A repeat of such a write can find the session gone
 * because the attempt before it took effect, so the reply says when that is possible.
 */
export function markAmbiguous<Reply extends { readonly kind: string }>({
  reply,
  wasAmbiguous,
}: Written<Reply>): Reply {
  return wasAmbiguous && reply.kind === "no_session" ? { ...reply, isAmbiguous: true } : reply;
}
