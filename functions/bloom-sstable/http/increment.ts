import type * as z from "zod";
import {
  decodeCounter,
  decodeIncrementFailure,
} from "../../../durable-objects/bloom-sstable/write-results.ts";
import { shortHash } from "../../../shared/kernel/encoding/short-hash.ts";
import { isOwnKey } from "../../../shared/kernel/idempotency.ts";
import type { RecordWrite } from "../../../shared/protocols/records/write-types.ts";
import { type RetriedCall, writeUnlessForgotten } from "../../http/key-value/late-retry.ts";
import { proofOfNoWrite, rejectKey } from "../../http/key-value/problems.ts";
import { idempotencyMismatch, staleFence } from "../../http/problems/common-problems.ts";
import { ErrorReply } from "../../http/problems/problem.ts";
import { json } from "../../http/reply.ts";
import { buildOpAsync } from "../../http/request/idempotency-key.ts";
import { parseFence } from "../../http/request/precondition.ts";
import { writeUntilKnown } from "./call-store.ts";
import { reject } from "./problems.ts";
import type { INCREMENT } from "./schema.ts";

export async function incrementKey(
  call: RetriedCall<z.output<typeof INCREMENT.params>>,
  { by, min, max, ttlMs }: z.output<typeof INCREMENT.body>,
) {
  const { key } = call.params;
  const idempotencyKey = call.header("Idempotency-Key");
  const isBounded = min !== undefined || max !== undefined;
  // The fingerprint omits `ttlMs`, because a caller that computes it from the end of a window sends a smaller value on
  // retry.
  const body = JSON.stringify(isBounded ? { by, min, max } : by);
  const op = await buildOpAsync({ method: "POST", idempotencyKey, body }, call.deps.newId);
  // An Idempotency-Key is scoped to one key, but the store's operation IDs are shared by all its keys.
  const id = idempotencyKey === undefined ? op.id : shortHash(`${op.id} ${key}`);
  const fence = parseFence(call);
  const condition = { kind: "none", ...(fence !== null && { fence }) } as const;
  const isLasting = isOwnKey(idempotencyKey);
  const send = (sent: Pick<RecordWrite, "op" | "condition">) =>
    writeUntilKnown(call, (stub, expiresAtMs) =>
      stub.applyIncrement({ key, by, min, max, ttlMs, ...sent, isLasting, expiresAtMs }),
    );
  const write = { op: { ...op, id }, condition };
  const reply = await (isLasting ? send(write) : writeUnlessForgotten(call, write, send));
  if (reply instanceof ErrorReply) return reply;
  // The store remembers applied increments, so a rejection means that no earlier attempt took effect either.
  const written = reply.kind === "ambiguous" ? reply.rejection : reply;
  if ("isReplayed" in written && written.isReplayed) call.setHeader("Idempotency-Replayed", "true");
  switch (written.kind) {
    case "written":
      return json({ value: decodeCounter(written) }, 200);
    case "refused":
      return reject(decodeIncrementFailure(written), {
        members: { key, ...proofOfNoWrite(call, written) },
      });
    case "deleted":
    case "mismatch":
      return idempotencyMismatch();
    case "stale_fence":
      return staleFence(written.highest);
    case "too_many_fences":
    case "too_many_ops":
      return rejectKey(written.kind);
  }
}
