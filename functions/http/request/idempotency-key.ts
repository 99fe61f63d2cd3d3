import { hash32 } from "../../../shared/kernel/encoding/hash32.ts";
import { shortHash } from "../../../shared/kernel/encoding/short-hash.ts";
import type { Op } from "../../../shared/protocols/records/write-types.ts";

export interface WriteRequest {
  readonly method: "PUT" | "DELETE" | "POST";
  /** The caller's `Idempotency-Key`. */
  readonly idempotencyKey: string | undefined;
  /** As it was sent, as text; empty for a deletion. */
  readonly body: string;
  /** As text. A refused write may be sent again with another condition. Default: none. */
  readonly condition?: string;
}

/**
 * The operation id of a write. An idempotency key counts for one tenant, method and path; the record belongs to one tenant
 * and path, so only the method is part of the id. Without an idempotency key the id is random, and shorter than any id made
 * from one.
 */
export function opOf(
  { method, idempotencyKey, body, condition = "" }: WriteRequest,
  newId: () => string,
): Op {
  if (idempotencyKey === undefined) return { id: newId(), body: "", nonce: "" };
  const mark = condition === "" ? "" : `.${hash32(condition).toString(36)}`;
  const id = shortHash(`${method} ${idempotencyKey}`);
  return { id, body: shortHash(body), nonce: `${newId()}${mark}` };
}
