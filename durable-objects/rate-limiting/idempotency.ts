/**
 * @module
 * Idempotent writes. Each stored result has its own row, because a busy key has many of them.
 */
import type { Expired } from "../../shared/kernel/attempts.ts";
import type {
  Once,
  Settle,
  SettleReply,
} from "../../shared/protocols/rate-limiting/store-operations.ts";
import type { Rows } from "./rows.ts";

/** One step in the object. */
export interface Work {
  readonly rows: Rows;
  /** By the clock of the object. */
  readonly nowMs: number;
}

/** Does a write, unless it was done before or comes too late. A repeat gets the first answer. */
export function idempotent<Reply>(work: Work, call: Once, write: () => Reply): Reply | Expired {
  const row = work.rows.named(call.operation);
  const known = row.get<Reply>("answer");
  if (known !== undefined) return known;
  if (work.nowMs > call.expiresAtMs) return { kind: "expired", storeNowMs: work.nowMs };
  const reply = write();
  row.set("answer", reply, call.answerUntilMs - work.nowMs);
  return reply;
}

/** As settle.lua. The same idempotency key with another `key` may be in another object, so it is another operation everywhere. */
export function settleOnce<State>(
  work: Work,
  call: Settle,
  settle: () => { readonly units: number; readonly facts: State },
): SettleReply<State> | Expired {
  const { fingerprint, nonce } = call;
  const first = idempotent(work, { ...call, operation: `${call.operation} ${call.key}` }, () => {
    return { kind: "settled", ...settle(), fingerprint, nonce } as const;
  });
  if (first.kind === "expired") return first;
  if (first.fingerprint !== fingerprint) return { kind: "idempotency_mismatch" };
  const { kind, units, facts } = first;
  return { kind, units, facts, isReplay: first.nonce !== nonce };
}

/** The part of `units` that takes effect. Nobody gets back more than is used, and what is used never rises above `usedMax`. */
export function effective(units: number, { used, usedMax }: Usage): number {
  return units < 0 ? Math.max(units, 0 - used) : Math.max(0, Math.min(units, usedMax - used));
}

type Usage = Readonly<Record<"used" | "usedMax", number>>;
