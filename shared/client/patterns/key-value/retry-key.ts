/**
 * @module
 * A key remembers its writes for a minute at most. That covers a retry, but not an event that is redelivered later.
 */
import { asRecord } from "../../../kernel/as-record.ts";
import { isOwnKey } from "../../../kernel/idempotency.ts";
import { badHeader } from "../../call/header-check.ts";
import { KvError } from "../../problem.ts";

/** @throws KvError if the options have an `idempotencyKey` that the caller chose */
export function rejectOwnKey(method: string, options: unknown): void {
  if (!isOwnKey(asRecord(options)["idempotencyKey"])) return;
  const message = `must be the error.idempotencyKey of a failed call, because ${method} remembers it for only a minute. To apply an event once, pass your own key to a store's batch or increment`;
  throw new KvError(badHeader({ at: "header.Idempotency-Key", message }));
}
