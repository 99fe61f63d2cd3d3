/**
 * @module
 * Increments a counter with one call to the store's Durable Object.
 */
import type * as z from "zod";
import type { StoreIncrement } from "../../../durable-objects/bloom-sstable/write-types.ts";
import { shortHash } from "../../../shared/kernel/encoding/short-hash.ts";
import type { Call } from "../../http/endpoint.ts";
import { rejectKey } from "../../http/key-value/problems.ts";
import { idempotencyMismatch, staleFence } from "../../http/problems/common-problems.ts";
import { ErrorReply } from "../../http/problems/problem.ts";
import { json } from "../../http/reply.ts";
import { buildOp } from "../../http/request/idempotency-key.ts";
import { parseFence } from "../../http/request/precondition.ts";
import { isMissingMethod } from "../../runtime/durable-object-call.ts";
import type { SstableStoreStub } from "../store-calls.ts";
import { writeUntilKnown } from "./call-store.ts";
import { reject } from "./problems.ts";
import type { INCREMENT } from "./schema.ts";

export async function incrementKey(
  call: Call<z.output<typeof INCREMENT.params>>,
  { by, ttlMs }: z.output<typeof INCREMENT.body>,
) {
  const { key } = call.params;
  const idempotencyKey = call.header("Idempotency-Key");
  // The fingerprint omits `ttlMs`, because a caller that computes it from the end of a window sends a smaller value on
  // retry.
  const op = buildOp({ method: "POST", idempotencyKey, body: String(by) }, call.deps.newId);
  // An Idempotency-Key is scoped to one key, but the store's operation IDs are shared by all its keys.
  const id = idempotencyKey === undefined ? op.id : shortHash(`${op.id} ${key}`);
  const fence = parseFence(call);
  const condition = { kind: "none", ...(fence !== null && { fence }) } as const;
  const written = await writeUntilKnown(call, (stub, expiresAtMs) =>
    send(stub, { key, by, ttlMs, op: { ...op, id }, condition, expiresAtMs }),
  );
  if (written instanceof ErrorReply) return written;
  if ("isReplayed" in written && written.isReplayed) call.setHeader("Idempotency-Replayed", "true");
  switch (written.kind) {
    case "written":
      return json({ value: Number(written.version) }, 200);
    // The store remembers applied increments, so a rejection means that no earlier attempt took effect either.
    case "refused":
    case "ambiguous":
    case "deleted":
      return reject("not_a_number");
    case "mismatch":
      return idempotencyMismatch();
    case "stale_fence":
      return staleFence(written.highest);
    case "too_many_fences":
    case "too_many_ops":
      return rejectKey(written.kind);
  }
}

async function send(stub: SstableStoreStub, increment: StoreIncrement) {
  try {
    return await stub.increment(increment);
  } catch (error) {
    if (!isMissingMethod(error)) throw error;
    return { kind: "answered", answer: { kind: "outdated" } } as const;
  }
}
