/**
 * @module
 * Idempotent writes. Each stored result has its own row, because a busy key has many of them.
 */
import type { Expired } from "../../shared/kernel/attempts.ts";
import type {
  IdempotentWrite,
  Settle,
  SettleReply,
} from "../../shared/protocols/rate-limiting/store-operations.ts";
import type { Rows } from "./rows.ts";

export interface StepContext {
  readonly rows: Rows;
  /** The current time by the Durable Object's clock. */
  readonly nowMs: number;
}

/** Performs a write, unless it was already applied or has expired. A retry gets the first result. */
export function idempotent<Reply>(
  context: StepContext,
  call: IdempotentWrite,
  write: () => Reply,
): Reply | Expired {
  const row = context.rows.named(call.operation);
  const storedReply = row.get<Reply>("answer");
  if (storedReply !== undefined) return storedReply;
  if (context.nowMs > call.expiresAtMs) return { kind: "expired", storeNowMs: context.nowMs };
  const reply = write();
  row.set("answer", reply, call.answerUntilMs - context.nowMs);
  return reply;
}

/**
 * The counterpart of settle.lua. Reusing an idempotency key with another `key` may reach another object, so it always
 * counts as a separate operation.
 */
export function settleOnce<State>(
  context: StepContext,
  call: Settle,
  settle: () => { readonly units: number; readonly facts: State },
): SettleReply<State> | Expired {
  const { fingerprint, nonce } = call;
  const firstResult = idempotent(
    context,
    { ...call, operation: `${call.operation} ${call.key}` },
    () => {
      return { kind: "settled", ...settle(), fingerprint, nonce } as const;
    },
  );
  if (firstResult.kind === "expired") return firstResult;
  if (firstResult.fingerprint !== fingerprint) return { kind: "idempotency_mismatch" };
  const { kind, units, facts } = firstResult;
  return { kind, units, facts, isReplay: firstResult.nonce !== nonce };
}

/**
 * Returns the part of `units` that takes effect. A refund never exceeds the usage, and a charge never raises the usage
 * above `usedMax`.
 */
export function effectiveUnits(units: number, { used, usedMax }: Usage): number {
  return units < 0 ? Math.max(units, 0 - used) : Math.max(0, Math.min(units, usedMax - used));
}

type Usage = Readonly<Record<"used" | "usedMax", number>>;
