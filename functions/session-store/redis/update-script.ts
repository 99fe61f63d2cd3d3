import type { Expired, WriteAttempt } from "../../../shared/kernel/attempts.ts";
import { type Operation, RESULT_MARGIN_MS } from "../../../shared/kernel/idempotency.ts";
import {
  expired,
  integer,
  list,
  MalformedReply,
  nullable,
  text,
} from "../../../shared/redis/reply.ts";
import { defineScript } from "../../../shared/redis/script.ts";
import { type Change, changeArguments } from "../changes.ts";
import {
  cookieKeys,
  type NoSession,
  type SessionAccess,
  type SuccessorTokenInfo,
} from "../context.ts";
import type { SessionCookie } from "../cookie.ts";
import { FIELDS_MAX, QUANTITY_MAX, SESSION_BYTES_MAX, SKUS_MAX } from "../lifetime-policy.ts";
import { type CartLine, decodeCart } from "../record.ts";
import { decodeSessionRef, type Replacement } from "../replaced.ts";
import { tokenHash } from "../tokens.ts";
import { withAuthentication } from "./authenticate.ts";
import updateSource from "./update.lua";

/** The result of a write, as stored for replays. */
export type UpdateResult =
  | { readonly kind: "done"; readonly version: string; readonly cart: readonly CartLine[] }
  /** The session's version differs from the one that the caller expected. */
  | { readonly kind: "version"; readonly version: string }
  | { readonly kind: UpdateRejection };

/** The limit that the write would exceed. */
export type UpdateRejection = "too_large" | "too_many_fields" | "cart_full" | "quantity_range";

const REJECTIONS = ["too_large", "too_many_fields", "cart_full", "quantity_range"] as const;

export interface UpdateRequest {
  readonly changes: readonly Change[];
  readonly operation: Operation;
  /** The version that the session must have for the write to apply, or null for any. */
  readonly version: string | null;
  readonly needsCart: boolean;
  readonly attempt: WriteAttempt;
}

export type UpdateReply =
  | (SuccessorTokenInfo &
      Replacement & {
        readonly kind: "result";
        readonly result: UpdateResult;
        readonly isReplay: boolean;
      })
  | { readonly kind: "mismatch" }
  | NoSession
  | Expired;

/** Sends one attempt to update a session. */
export function sendUpdate(
  context: SessionAccess,
  cookie: SessionCookie,
  { changes, operation, version, needsCart, attempt }: UpdateRequest,
): Promise<UpdateReply> {
  const keys = cookieKeys(context, cookie);
  const { timeoutMs, expiresAtMs } = attempt;
  return runUpdate(
    context.redis,
    [keys.operation(operation.id), keys.session, keys.user],
    [
      tokenHash(cookie.token),
      expiresAtMs,
      expiresAtMs + operation.resultTtlMs,
      expiresAtMs + RESULT_MARGIN_MS,
      operation.fingerprint,
      operation.nonce,
      version ?? "",
      context.policy.idleMs,
      SESSION_BYTES_MAX,
      FIELDS_MAX,
      SKUS_MAX,
      QUANTITY_MAX,
      needsCart ? "cart" : "",
      ...changeArguments(changes),
    ],
    { timeoutMs },
  );
}

const runUpdate = defineScript<
  [operation: string, session: string, user: string],
  [
    tokenHash: string,
    expiresAtMs: number,
    answerUntilMs: number,
    refusalUntilMs: number,
    fingerprint: string,
    nonce: string,
    version: string,
    idleMs: number,
    bytesMax: number,
    fieldsMax: number,
    skusMax: number,
    quantityMax: number,
    needsCart: string,
    ...changes: (string | number)[],
  ],
  UpdateReply
>(withAuthentication(updateSource), (reply) => {
  const [kind, storedResult, isReplay, kid, replaced, lifeMs] = list(reply);
  switch (kind) {
    case "result":
      return {
        kind,
        result: parseResult(text(storedResult)),
        isReplay: integer(isReplay) === 1,
        kid: text(kid),
        replaced: decodeSessionRef(replaced),
        lifeMs: nullable(lifeMs, integer) ?? 0,
      };
    case "mismatch":
    case "no_session":
      return { kind };
    default:
      return expired(reply);
  }
});

function parseResult(storedResult: string): UpdateResult {
  const [kind, version, ...lines] = storedResult.split(" ");
  const rejection = REJECTIONS.find((rejection) => rejection === kind);
  if (rejection !== undefined) return { kind: rejection };
  if (kind === "version") return { kind, version: text(version) };
  if (kind !== "done") throw new MalformedReply();
  return { kind, version: text(version), cart: decodeCart(lines.map((line) => line.split("="))) };
}
