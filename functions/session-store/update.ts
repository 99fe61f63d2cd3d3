/**
 * @module
 * Changes the fields and the cart of a session.
 *
 * Invariants:
 *
 * 1. A write changes only the fields and cart items that it names, so concurrent writes to different ones all survive.
 * 2. A write changes only an active session. A late write never brings back a session that has ended.
 * 3. A write takes effect at most once, however often and however late the network delivers it. Every copy gets the
 * first result, even if that was a rejection.
 */
import { attemptWrite } from "../../shared/kernel/attempts.ts";
import { shortHash } from "../../shared/kernel/encoding/short-hash.ts";
import { type CallerOperation, createOperation } from "../../shared/kernel/idempotency.ts";
import { roundedJson } from "../../shared/kernel/json/lossless-numbers.ts";
import type { Change } from "./changes.ts";
import {
  type NoSession,
  type SessionAccess,
  type SuccessorCookie,
  successorCookie,
} from "./context.ts";
import type { SessionCookie } from "./cookie.ts";
import { sendUpdate, type UpdateResult } from "./redis/update-script.ts";
import { endReplaced } from "./replaced.ts";

export interface UpdateOptions {
  readonly changes: readonly Change[];
  /** The version that the session must have for the write to apply, or null for any. */
  readonly version?: string | null;
  readonly needsCart?: boolean;
  readonly caller?: CallerOperation | null;
}

export type UpdateSessionResult =
  /** `isReplay` is true if this is the stored result of an earlier request with the same idempotency key. */
  | (UpdateResult & { readonly isReplay: boolean } & SuccessorCookie)
  | { readonly kind: "idempotency_mismatch" }
  | NoSession;

/** Applies all changes or none, in one round trip. */
export async function updateSession(
  context: SessionAccess,
  cookie: SessionCookie,
  { changes, version = null, needsCart = false, caller = null }: UpdateOptions,
): Promise<UpdateSessionResult> {
  const operation = createOperation(context.newId(), caller, () =>
    shortHash(JSON.stringify(changes.map(toFingerprintForm))),
  );
  const { reply } = await attemptWrite("redis", context.attempts, (attempt) =>
    sendUpdate(context, cookie, { changes, operation, version, needsCart, attempt }),
  );
  switch (reply.kind) {
    case "result": {
      await endReplaced(context, cookie, reply);
      const { result, isReplay } = reply;
      return { ...result, isReplay, ...successorCookie(context, cookie, reply) };
    }
    case "mismatch":
      return { kind: "idempotency_mismatch" };
    case "no_session":
      return reply;
  }
}

/** Normalizes a change to the form that earlier versions stored, so that fingerprints match: see `roundedJson`. */
function toFingerprintForm(change: Change): Change {
  return change.kind === "set" ? { ...change, value: roundedJson(change.value) } : change;
}
