/**
 * @module
 * Late retries: writes that may arrive after the deadline of an attempt that may have been applied. A busy key may
 * have forgotten that attempt, so the write is preceded by a probe: the same operation, with a condition that cannot hold.
 *
 * - If the store remembers an applied attempt, the probe gets its result.
 * - If the store has evicted nothing in the last minute, no attempt was applied, and the write goes ahead.
 * - Otherwise nothing is written, and the response says how far back the store remembers. Only the caller can compare
 *   that with its attempt's age, because only it sees how long the retry was in transit (`shared/client/retry-window.ts`).
 *   If that rules the attempt out, the caller resends the write with `clearedUntil`. This expires by the service's clock,
 *   so a request that is delayed in turn gets the probe again.
 */
import * as z from "zod";
import { PROBE_VERSION } from "../../../shared/protocols/records/write-conditions.ts";
import type { RecordWrite, Retention } from "../../../shared/protocols/records/write-types.ts";
import type { Call } from "../endpoint.ts";
import { badHeader } from "../problems/common-problems.ts";
import type { ErrorReply } from "../problems/problem.ts";
import { proofOfNoWrite, rejectKey } from "./problems.ts";

export const LateRetryQuery = z.strictObject({
  lateRetry: z.literal("true").optional().meta({
    description:
      "Marks a retry that may arrive after the deadline of an attempt with an unknown outcome, and within a minute of that attempt. Needs the same Idempotency-Key. If a busy key may have forgotten the attempt, nothing is written, and the outcome stays `unknown` unless `remembersMs` covers the attempt. The library sets this on its own retries",
  }),
  clearedUntil: z.coerce.number().int().optional().meta({
    description:
      "With `lateRetry`, once `remembersMs` has ruled out your earlier attempts: that response's `checkedAt` plus this request's deadline. If the request arrives by then, it writes even to a busy key",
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
  if (!call.query.lateRetry) return await send(write, false);
  if (write.op.body === "") return missingIdempotencyKey();
  if (isCleared(call)) return await send(write, false);
  const probed = await send(buildProbe(call, write), true);
  // A probe cannot be applied, so its rejection is never ambiguous.
  const rejection = probed.rejection ?? probed;
  if (rejection.kind !== "refused") return probed;
  if (!rejection.mayHaveForgotten) return await send(write, false);
  return rejectKey("retry_too_late", {
    members: { ...proofOfNoWrite(call, rejection), ...checkTime(call) },
  });
}

/** Whether the caller has ruled out its earlier attempts, and the store would still remember any later one. */
export function isCleared({ query, deps }: RetriedCall): boolean {
  return deps.attempts.clock() < (query.clearedUntil ?? 0);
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
