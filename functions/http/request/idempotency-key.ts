import { hash32 } from "../../../shared/kernel/encoding/hash32.ts";
import { shortHash, shortHashAsync } from "../../../shared/kernel/encoding/short-hash.ts";
import type { Op } from "../../../shared/protocols/records/write-types.ts";

export interface WriteRequest {
  readonly method: "PUT" | "DELETE" | "POST";
  /** The caller's `Idempotency-Key`. */
  readonly idempotencyKey: string | undefined;
  /** The request body as text. Empty for a deletion. */
  readonly body: string;
  /** The precondition as text. A rejected write may be retried with a different one. Default: none. */
  readonly condition?: string;
}

/**
 * Builds the operation ID of a write. An idempotency key is scoped to one tenant, method and path. The record already
 * belongs to one tenant and path, so only the method goes into the ID. Without an idempotency key the ID is random, and
 * shorter than any derived ID.
 */
export function buildOp(
  { method, idempotencyKey, body, condition = "" }: WriteRequest,
  newId: () => string,
  bodyHash?: string,
): Op {
  if (idempotencyKey === undefined) return { id: newId(), body: "", nonce: "" };
  const conditionSuffix = condition === "" ? "" : `.${hash32(condition).toString(36)}`;
  const id = shortHash(`${method} ${idempotencyKey}`);
  return { id, body: bodyHash ?? shortHash(body), nonce: `${newId()}${conditionSuffix}` };
}

/** Equal to `buildOp`, but faster for a long body. */
export async function buildOpAsync(request: WriteRequest, newId: () => string): Promise<Op> {
  const bodyHash = request.idempotencyKey === undefined ? "" : await shortHashAsync(request.body);
  return buildOp(request, newId, bodyHash);
}
