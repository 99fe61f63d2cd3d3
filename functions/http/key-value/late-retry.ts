/**
 * @module
 * Late retries: writes that are sent again after the deadline of an attempt that may have been applied. A busy key may
 * have forgotten that attempt, so the write is preceded by a probe: the same operation, with a condition that cannot hold.
 *
 * - If the store remembers an applied attempt, the probe gets its result.
 * - If the store has evicted nothing in the last minute, no attempt was applied, and the write goes ahead.
 * - Otherwise the outcome is unknown, and nothing is written.
 */
import * as z from "zod";
import type { RecordWrite } from "../../../shared/protocols/records/write-types.ts";
import type { Call } from "../endpoint.ts";
import { badHeader } from "../problems/common-problems.ts";
import type { ErrorReply } from "../problems/problem.ts";
import { rejectKey } from "./problems.ts";

export const LateRetryQuery = z.strictObject({
  lateRetry: z.literal("true").optional().meta({
    description:
      "Marks a retry that is sent after the deadline of an attempt with an unknown outcome, and within a minute of that attempt. Needs the same Idempotency-Key. If a busy key may have forgotten the attempt, nothing is written, and the outcome stays `unknown`. The library sets this on its own retries",
  }),
});

export type RetriedCall<Params = unknown> = Call<Params, z.output<typeof LateRetryQuery>>;

type Write = Pick<RecordWrite, "op" | "condition">;

interface WriteResult {
  readonly kind: string;
  readonly mayHaveForgotten?: boolean;
  /** With `ambiguous`: the rejection that followed a lost response. */
  readonly rejection?: WriteResult;
}

/** No store issues this version. It sorts after all others, so the quorum never takes it for an outdated one. */
const IMPOSSIBLE_VERSION = "~";

/** Sends a write. If it is a late retry, sends its probe first. */
export async function writeUnlessForgotten<Result extends WriteResult>(
  call: RetriedCall,
  write: Write,
  send: (write: Write, isProbe: boolean) => Promise<Result>,
): Promise<Result | ErrorReply> {
  if (!call.query.lateRetry) return await send(write, false);
  if (write.op.body === "") return missingIdempotencyKey();
  const probed = await send(buildProbe(call, write), true);
  // A probe cannot be applied, so its rejection is never ambiguous.
  const { kind, mayHaveForgotten } = probed.rejection ?? probed;
  if (kind !== "refused") return probed;
  return mayHaveForgotten ? rejectKey("retry_too_late") : await send(write, false);
}

export function buildProbe({ deps }: Call, { op }: Pick<Write, "op">): Write {
  // Each probe needs its own condition suffix. Otherwise it would get the stored rejection of an earlier probe, and
  // overlook a write that was applied in between.
  const nonce = `.${deps.newId()}`;
  return { op: { ...op, nonce }, condition: { kind: "version", version: IMPOSSIBLE_VERSION } };
}

export function missingIdempotencyKey(): ErrorReply {
  return badHeader({ at: "header.Idempotency-Key", message: "is required with lateRetry" });
}
