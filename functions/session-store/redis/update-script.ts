import type { Expired, WriteAttempt } from "../../../shared/kernel/attempts.ts";
import { type Operation, RESULT_MARGIN_MS } from "../../../shared/kernel/idempotency.ts";
import { withClock } from "../../../shared/redis/clock.ts";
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
import { keysOf, type NoSession, type SessionAccess, type SuccessorInfo } from "../context.ts";
import type { SessionCookie } from "../cookie.ts";
import { FIELDS_MAX, QUANTITY_MAX, SESSION_BYTES_MAX, SKUS_MAX } from "../lifetime-policy.ts";
import { type CartLine, cartOf } from "../record.ts";
import { tokenHash } from "../tokens.ts";
import updateSource from "./update.lua";

/** The result of a write, as stored for replays. */
export type UpdateAnswer =
  | { readonly kind: "done"; readonly version: string; readonly cart: readonly CartLine[] }
  /** The session's version differs from the one that the caller expected. */
  | { readonly kind: "version"; readonly version: string }
  | { readonly kind: UpdateRefusal };

/** The limit that the write would exceed. */
export type UpdateRefusal = "too_large" | "too_many_fields" | "cart_full" | "quantity_range";

const REFUSALS = ["too_large", "too_many_fields", "cart_full", "quantity_range"] as const;

export interface Update {
  readonly changes: readonly Change[];
  readonly operation: Operation;
  /** The version that the session must have for the write to apply, or null for any. */
  readonly version: string | null;
  readonly needsCart: boolean;
  readonly attempt: WriteAttempt;
}

export type UpdateReply =
  | (SuccessorInfo & {
      readonly kind: "answer";
      readonly answer: UpdateAnswer;
      readonly isReplay: boolean;
    })
  | { readonly kind: "mismatch" }
  | NoSession
  | Expired;

/** Sends one attempt to update a session. */
export function sendUpdate(
  access: SessionAccess,
  cookie: SessionCookie,
  { changes, operation, version, needsCart, attempt }: Update,
): Promise<UpdateReply> {
  const keys = keysOf(access, cookie);
  const { timeoutMs, expiresAtMs } = attempt;
  return runUpdate(
    access.redis,
    [keys.operation(operation.id), keys.session, keys.user],
    [
      tokenHash(cookie.token),
      expiresAtMs,
      expiresAtMs + operation.resultTtlMs,
      expiresAtMs + RESULT_MARGIN_MS,
      operation.fingerprint,
      operation.nonce,
      version ?? "",
      access.policy.idleMs,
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
>(withClock(updateSource), (reply) => {
  const [kind, fact, isReplay, kid, lifeMs] = list(reply);
  switch (kind) {
    case "answer":
      return {
        kind,
        answer: answerOf(text(fact)),
        isReplay: integer(isReplay) === 1,
        kid: text(kid),
        lifeMs: nullable(lifeMs, integer) ?? 0,
      };
    case "mismatch":
    case "no_session":
      return { kind };
    default:
      return expired(reply);
  }
});

function answerOf(answer: string): UpdateAnswer {
  const [kind, version, ...lines] = answer.split(" ");
  const refusal = REFUSALS.find((refusal) => refusal === kind);
  if (refusal !== undefined) return { kind: refusal };
  if (kind === "version") return { kind, version: text(version) };
  if (kind !== "done") throw new MalformedReply();
  return { kind, version: text(version), cart: cartOf(lines.map((line) => line.split("="))) };
}
