/**
 * @module
 * Late retries: writes that may arrive after the deadline of an attempt that may have been applied. A busy key may
 * have forgotten that attempt, so the write is preceded by a probe: the same operation, with a condition that cannot hold.
 *
 * - If the store remembers an applied attempt, the probe gets its result.
 * - If it would remember every attempt, none was applied, and the write goes ahead.
 * - Otherwise the outcome is unknown, and nothing is written.
 *
 * A busy key needs to know when the attempts were made. The caller states that by the service's clock, which it learns
 * from `checkedAt`, because an age would leave out the retry's own time in transit (`shared/client/call/retry-window.ts`).
 */
import * as z from "zod";
import { RESULT_MARGIN_MS } from "../../../shared/kernel/idempotency.ts";
import { PROBE_VERSION } from "../../../shared/protocols/records/write-conditions.ts";
import type { RecordWrite, Retention } from "../../../shared/protocols/records/write-types.ts";
import type { Call } from "../endpoint.ts";
import { badHeader } from "../problems/common-problems.ts";
import type { ErrorReply } from "../problems/problem.ts";
import { DEADLINE_MS_MAX } from "../request/headers.ts";
import { proofOfNoWrite, rejectKey } from "./problems.ts";

export const LateRetryQuery = z.strictObject({
  lateRetry: z.literal("true").optional().meta({
    description:
      "Marks a retry that may arrive after the deadline of an attempt with an unknown outcome, and within a minute of that attempt. Needs the same Idempotency-Key. If a busy key may have forgotten the attempt, nothing is written, and the outcome stays `unknown`. The library sets this on its own retries",
  }),
  firstSentAt: z.coerce.number().int().optional().meta({
    description:
      "When the first attempt was sent, by the service's clock: a response's `checkedAt`, minus the time from sending that attempt to receiving that response. A busy key that remembers this far back takes the write. Implies `lateRetry`",
  }),
  firstEndsAt: z.coerce.number().int().optional().meta({
    description:
      "With `firstSentAt`: the earliest deadline of any attempt, by the same clock. Until then, every key remembers them. Both times are ignored if this is more than 11 seconds after `firstSentAt`",
  }),
});

export type RetriedCall<Params = unknown> = Call<Params, z.output<typeof LateRetryQuery>>;

type Write = Pick<RecordWrite, "op" | "condition">;

interface WriteResult extends Retention {
  readonly kind: string;
  /** With `ambiguous`: the rejection that followed a lost response. */
  readonly rejection?: WriteResult;
}

/** Sends a write. If it is a late retry, sends its probe first. */
export async function writeUnlessForgotten<Result extends WriteResult>(
  call: RetriedCall,
  write: Write,
  send: (write: Write, isProbe: boolean) => Promise<Result>,
): Promise<Result | ErrorReply> {
  if (!isLateRetry(call)) return await send(write, false);
  if (write.op.body === "") return missingIdempotencyKey();
  const probed = await send(buildProbe(call, write), true);
  // A probe cannot be applied, so its rejection is never ambiguous.
  const rejection = probed.rejection ?? probed;
  if (rejection.kind !== "refused") return probed;
  if (wouldRemember(call, rejection)) return await send(write, false);
  return rejectKey("retry_too_late", {
    members: { ...proofOfNoWrite(call, rejection), ...checkTime(call) },
  });
}

export function isLateRetry({ query }: RetriedCall): boolean {
  return (query.lateRetry ?? query.firstSentAt ?? query.firstEndsAt) !== undefined;
}

/** Whether a store that has just rejected the probe would remember every earlier attempt. */
export function wouldRemember(call: RetriedCall, retention: Retention): boolean {
  const { firstSentAt = 0, firstEndsAt = 0 } = call.query;
  const { neverApplied = false, remembersMs = 0 } = proofOfNoWrite(call, retention);
  const nowMs = call.deps.attempts.clock();
  // Times in the wrong unit or from another clock prove nothing.
  const isPlausible =
    firstSentAt <= nowMs + RESULT_MARGIN_MS &&
    firstEndsAt - firstSentAt <= DEADLINE_MS_MAX + RESULT_MARGIN_MS;
  return neverApplied || (isPlausible && nowMs < Math.max(firstSentAt + remembersMs, firstEndsAt));
}

export function checkTime({ deps }: Call): { readonly checkedAt: number } {
  return { checkedAt: Math.floor(deps.attempts.clock()) };
}

export function buildProbe({ deps }: Call, { op }: Pick<Write, "op">): Write {
  // Each probe needs its own condition suffix. Otherwise it would get the stored rejection of an earlier probe, and
  // overlook a write that was applied in between.
  const nonce = `.${deps.newId()}`;
  return { op: { ...op, nonce }, condition: { kind: "version", version: PROBE_VERSION } };
}

export function missingIdempotencyKey(): ErrorReply {
  return badHeader({ at: "header.Idempotency-Key", message: "is required with lateRetry" });
}
