/**
 * @module
 * Creates a session.
 *
 * A retry with the same idempotency key gets the same cookie. The token is never stored: it is derived from the key, a
 * signing secret, and a nonce that the store keeps with the result.
 *
 * A browser holds one session cookie, so a sign-in that succeeds ends its previous session (`replaced.ts`). Otherwise
 * that would stay valid after the user signs out.
 *
 * At sign-in, the new session can adopt the guest's. The cart and fields get a new id and token, which prevents session
 * fixation. Signing in again with the guest's cookie, after a lost response or a double click, returns the same new
 * session, with or without an idempotency key.
 */
import { findSecret } from "../../shared/config/signatures.ts";
import { attemptWrite } from "../../shared/kernel/attempts.ts";
import { shortHash } from "../../shared/kernel/encoding/short-hash.ts";
import {
  CALLER_RESULT_TTL_MS,
  type CallerOperation,
  createOperation,
  isOwnKey,
} from "../../shared/kernel/idempotency.ts";
import { exceededLimit, type Fields } from "./changes.ts";
import { newToken, type SessionAccess, signCookie, type UnknownSecret } from "./context.ts";
import type { SessionCookie } from "./cookie.ts";
import { roundedFields } from "./fields.ts";
import { deviceLabel, type SessionTimeouts } from "./lifetime-policy.ts";
import type { Lifetime } from "./record.ts";
import { sendCreation } from "./redis/create-script.ts";
import { hashUserId } from "./redis/keys.ts";
import { completeSignIn, type Replacement } from "./replaced.ts";
import { removeAfterReply } from "./revoke.ts";
import { toStoredTenant, visibleTenants } from "./tenants.ts";
import { deriveInitialToken } from "./tokens.ts";

/** Maximum time that a deployment takes to roll out a new signing secret to every Worker. */
const SECRET_ROLLOUT_MS = 10 * 60_000;

/**
 * How long a repeated sign-in with an adopted session's cookie returns the session that adopted it. The caller's own
 * idempotency key extends this to a day.
 */
const ADOPTION_REPLAY_MS = 10 * 60_000;

export interface CreateSessionOptions extends SessionTimeouts {
  /** The tenant that can list and revoke the session. */
  readonly tenant: string;
  /** The ID given at sign-in. */
  readonly userId: string;
  /** The initial fields. */
  readonly data: Fields;
  /** The label given at sign-in, or `null`. */
  readonly device: string | null;
  /** Whether the session belongs to a visitor who has not signed in. A later sign-in by any user may adopt it. */
  readonly isGuest?: boolean | undefined;
  readonly endsWithBrowser?: boolean | undefined;
  /**
   * The cookie of the session to adopt, which must belong to a guest or to the same user. If it is null or its session
   * has ended, nothing is adopted.
   */
  readonly adopts?: SessionCookie | null | undefined;
  /** The cookie that the new one replaces in the browser. Its session ends, whichever user it belongs to. */
  readonly replaces?: SessionCookie | null | undefined;
  /** A retry with the same key returns the same session. With null, every call creates a new session. */
  readonly idempotencyKey: string | null;
}

export type CreateSessionResult =
  | (Lifetime &
      Replacement & {
        readonly kind: "created";
        readonly cookie: string;
        readonly isAdopted: boolean;
        readonly isReplay: boolean;
      })
  | { readonly kind: "too_many_sessions"; readonly isReplay: boolean }
  | { readonly kind: "too_large" | "too_many_fields"; readonly isReplay?: boolean }
  /** The session to adopt belongs to another signed-in user. */
  | { readonly kind: "other_user"; readonly isReplay: boolean }
  | { readonly kind: "idempotency_mismatch" }
  /** An earlier request with the same idempotency key created a session, which has since ended. */
  | { readonly kind: "session_ended" }
  | UnknownSecret;

/**
 * Creates a session in one round trip, and returns its cookie. If the user then has more than `SESSIONS_MAX`, the least
 * recently renewed session ends. With `isSignInPending`, the caller must call `completeSignIn`.
 */
export async function createSession(
  context: SessionAccess,
  options: CreateSessionOptions,
): Promise<CreateSessionResult> {
  const { userId, data, adopts = null } = options;
  const tenant = toStoredTenant(options.tenant);
  const limit = exceededLimit(data);
  if (limit !== undefined) return { kind: limit };
  const [newestSecret] = context.secrets;
  const accessibleTenants = visibleTenants(options.tenant, context.legacyOwner);
  const adoptedCookie =
    adopts !== null && accessibleTenants.includes(adopts.tenant) ? adopts : null;
  const caller = toCallerOperation(options, adoptedCookie);
  const replayMs = isOwnKey(options.idempotencyKey ?? undefined)
    ? CALLER_RESULT_TTL_MS
    : ADOPTION_REPLAY_MS;
  const operation =
    adoptedCookie === null
      ? createOperation(context.newId(), caller, () => fingerprint(options))
      : { ...createOperation(context.newId(), caller, () => "-"), resultTtlMs: replayMs };
  const publicId = context.newId();
  const randomToken = newToken(context);
  const deriveToken = (secret: string, nonce: string) =>
    caller === null ? randomToken : deriveInitialToken(secret, { ...caller, nonce });
  const token = deriveToken(newestSecret.secret, operation.nonce);
  const { reply } = await attemptWrite("redis", context.attempts, (attempt) =>
    sendCreation(context, {
      ...options,
      tenant,
      device: options.device === null ? null : deviceLabel(options.device),
      adopts: adoptedCookie,
      publicId,
      token,
      kid: newestSecret.kid,
      operation,
      attempt,
    }),
  );
  if (reply.kind === "session_ended" && adoptedCookie !== null) {
    // The session that adopted this one has ended too, so there is nothing left to adopt.
    return await createSession(context, { ...options, adopts: null, replaces: null });
  }
  if (reply.kind !== "created") return reply;
  removeAfterReply(context, tenant, reply.ended);
  // An earlier request with this key may have created the session, with another secret and nonce.
  const { kid, nonce } = reply;
  const secret = findSecret(context.secrets, kid);
  if (secret === null) {
    const ageMs = context.attempts.clock() - reply.createdAtMs;
    return { kind: "unknown_secret", isRemoved: ageMs > SECRET_ROLLOUT_MS };
  }
  const cookie = {
    tenant,
    userHash: hashUserId(userId),
    publicId: reply.publicId,
    token: deriveToken(secret, nonce),
    endsWithBrowser: options.endsWithBrowser,
  };
  if (!context.isSignInPending) completeSignIn(context, cookie, reply);
  return { ...reply, cookie: signCookie(context, cookie, { kid, secret }) };
}

/** Returns the idempotency key and scope that identify a retry. */
function toCallerOperation(
  { userId, idempotencyKey }: CreateSessionOptions,
  adoptedCookie: SessionCookie | null,
): CallerOperation | null {
  if (adoptedCookie !== null) {
    return {
      idempotencyKey: `${adoptedCookie.publicId}-${hashUserId(userId)}`,
      scope: "adoptions",
    };
  }
  return idempotencyKey === null ? null : { idempotencyKey, scope: "sessions" };
}

/**
 * Distinguishes different requests that use the same idempotency key. The optional settings are left out when none is
 * set, so that the fingerprint matches the stored ones that lack them.
 */
function fingerprint({ userId, device, data, ...options }: CreateSessionOptions): string {
  const { idleMs, absoluteMs, isGuest, adopts } = options;
  const settings = [idleMs ?? 0, absoluteMs ?? 0, isGuest ? 1 : 0, adopts === undefined ? 0 : 1];
  const explicitSettings = settings.some((setting) => setting > 0) ? settings : [];
  return shortHash(JSON.stringify([userId, device, roundedFields(data), ...explicitSettings]));
}
