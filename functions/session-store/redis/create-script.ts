import type { Expired, WriteAttempt } from "../../../shared/kernel/attempts.ts";
import { type Operation, RESULT_MARGIN_MS } from "../../../shared/kernel/idempotency.ts";
import { expired, integer, list, MalformedReply, text } from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import type { Fields } from "../changes.ts";
import type { SessionAccess } from "../context.ts";
import type { SessionCookie } from "../cookie.ts";
import {
  FIELDS_MAX,
  SESSION_BYTES_MAX,
  SESSIONS_MAX,
  type SessionTimeouts,
} from "../lifetime-policy.ts";
import type { Lifetime } from "../record.ts";
import { decodeSessionRef, encodeSessionRef, type Replacement } from "../replaced.ts";
import { tokenHash } from "../tokens.ts";
import { withAuthentication } from "./authenticate.ts";
import createSource from "./create.lua";
import { creationKey, hashUserId, sessionKeys } from "./keys.ts";
import { REPLACEMENT_PENDING_MS } from "./list-script.ts";

export interface CreateRequest extends SessionTimeouts {
  readonly tenant: string;
  readonly userId: string;
  readonly data: Fields;
  readonly device: string | null;
  readonly isGuest?: boolean | undefined;
  /** The session to adopt. It belongs to the same tenant, or is a legacy session that the tenant can see. */
  readonly adopts: SessionCookie | null;
  /** The session to replace, of any tenant. Ignored if `adopts` is set. */
  readonly replaces?: SessionCookie | null | undefined;
  readonly publicId: string;
  readonly token: string;
  /** The id of the secret that `token` is derived from. Unused for a random token. */
  readonly kid: string;
  readonly operation: Operation;
  readonly attempt: WriteAttempt;
}

export type CreationReply =
  | (Lifetime &
      Replacement & {
        readonly kind: "created";
        /** `nonce` and `kid` come from the request that created the session, which may be an earlier one. */
        readonly nonce: string;
        readonly kid: string;
        readonly isAdopted: boolean;
        readonly isReplay: boolean;
        /** Public ids of the sessions that ended because the user had too many. */
        readonly ended: readonly string[];
      })
  | { readonly kind: CreationRejection; readonly isReplay: boolean }
  /** An earlier request with the same idempotency key created a session, which has since ended. */
  | { readonly kind: "session_ended" }
  | { readonly kind: "idempotency_mismatch" };

type CreationRejection = (typeof REJECTIONS)[number];

/** `too_many_sessions` occurs only in a stored result, when it is replayed. */
const REJECTIONS = ["too_many_sessions", "other_user", "too_large", "too_many_fields"] as const;

/** Sends one attempt to create a session. */
export function sendCreation(
  { redis, instance, policy }: SessionAccess,
  request: CreateRequest,
): Promise<CreationReply | Expired> {
  const { tenant, userId, device, adopts, publicId, token, kid, operation, attempt } = request;
  const { idleMs = policy.idleMs, absoluteMs = policy.absoluteMs } = request;
  const space = { instance, tenant };
  const keys = sessionKeys(space, { userHash: hashUserId(userId), publicId });
  const previousCookie = adopts ?? request.replaces ?? null;
  const previousKeys =
    previousCookie && sessionKeys({ instance, tenant: previousCookie.tenant }, previousCookie);
  const { timeoutMs, expiresAtMs } = attempt;
  return runCreate(
    redis,
    [
      creationKey(space, operation.id),
      keys.session,
      keys.user,
      ...(previousKeys === null ? [] : [previousKeys.session, previousKeys.user]),
    ],
    [
      expiresAtMs,
      expiresAtMs + operation.resultTtlMs,
      expiresAtMs + RESULT_MARGIN_MS,
      operation.fingerprint,
      operation.nonce,
      kid,
      publicId,
      tokenHash(token),
      userId,
      JSON.stringify(device),
      idleMs,
      absoluteMs,
      SESSIONS_MAX,
      SESSION_BYTES_MAX,
      FIELDS_MAX,
      previousCookie === null ? "" : tokenHash(previousCookie.token),
      adopts === null ? "" : "adopt",
      previousCookie === null ? "" : encodeSessionRef(previousCookie),
      REPLACEMENT_PENDING_MS,
      ...optionalHashFields(request),
    ],
    { timeoutMs },
  );
}

/** Returns the optional fields of the session's hash, as a flat list of names and values. */
function optionalHashFields({ data, idleMs, isGuest = false }: CreateRequest): string[] {
  return [
    ...data.flatMap(([field, json]) => [`d:${field}`, json]),
    ...(idleMs === undefined ? [] : ["m:idle", String(idleMs)]),
    ...(isGuest ? ["m:guest", "1"] : []),
  ];
}

const runCreate = defineScript<
  [operation: string, session: string, user: string, ...replaced: string[]],
  [
    expiresAtMs: number,
    answerUntilMs: number,
    refusalUntilMs: number,
    fingerprint: string,
    nonce: string,
    kid: string,
    publicId: string,
    tokenHash: string,
    userId: string,
    device: string,
    idleMs: number,
    absoluteMs: number,
    sessionsMax: number,
    bytesMax: number,
    fieldsMax: number,
    replacedTokenHash: string,
    mode: string,
    replaced: string,
    pendingMs: number,
    ...facts: string[],
  ],
  CreationReply | Expired
>(withAuthentication(createSource), (reply) => {
  const [kind, nonce, result, isReplay, ended, replaced] = list(reply);
  if (kind === "mismatch") return { kind: "idempotency_mismatch" };
  if (kind === "session_ended") return { kind };
  if (kind !== "result") return expired(reply);
  const [resultKind, kid, publicId, createdAt, idleExpiresAt, absoluteExpiresAt, adopted] =
    text(result).split(" ");
  const rejection = REJECTIONS.find((rejection) => rejection === resultKind);
  if (rejection !== undefined) return { kind: rejection, isReplay: integer(isReplay) === 1 };
  if (resultKind !== "created") throw new MalformedReply();
  return {
    kind: resultKind,
    nonce: text(nonce),
    kid: text(kid),
    publicId: text(publicId),
    createdAtMs: integer(createdAt),
    idleExpiresAtMs: integer(idleExpiresAt),
    absoluteExpiresAtMs: integer(absoluteExpiresAt),
    isAdopted: adopted !== undefined,
    isReplay: integer(isReplay) === 1,
    ended: list(ended).map(text),
    replaced: decodeSessionRef(replaced),
  };
});
