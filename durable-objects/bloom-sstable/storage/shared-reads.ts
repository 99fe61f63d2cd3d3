/**
 * @module
 * Lets concurrent reads of the same bytes share one request to R2. The lookups of a `getMany` would otherwise each fetch
 * the same indexes, filters and blocks. Tables never change, so a shared result is never stale.
 */
import type { After } from "../../../shared/kernel/time.ts";
import type { TableStorage } from "./table-storage.ts";

/**
 * A request that takes longer may be hanging, so another is sent for those who have joined it. This is less than the
 * timeout of a Worker's first attempt.
 */
export const HEDGE_AFTER_MS = 400;

type Read = () => ReturnType<TableStorage["read"]>;

export function withSharedReads(tables: TableStorage, after: After): TableStorage {
  const pending = new Map<string, Read>();
  return {
    ...tables,
    read(table, offset, sizeBytes, bypassCache = false) {
      const name = `${table} ${offset} ${sizeBytes} ${bypassCache}`;
      const joinPending = pending.get(name);
      if (joinPending !== undefined) return joinPending();
      const join = hedgedRead(() => tables.read(table, offset, sizeBytes, bypassCache), after);
      pending.set(name, join);
      return join().finally(() => pending.delete(name));
    },
  };
}

/** Gives all callers the first response. Sends at most one request per caller, and one per `HEDGE_AFTER_MS`. */
function hedgedRead(send: Read, after: After): Read {
  let unsent = 0;
  let timer: ReturnType<After> | null = null;
  const { promise, resolve, reject } = Promise.withResolvers<Uint8Array<ArrayBuffer>>();
  const result = promise.finally(() => timer?.cancel());
  const sendNext = () => {
    timer = null;
    if (unsent === 0) return;
    unsent -= 1;
    timer = after(HEDGE_AFTER_MS, sendNext);
    send().then(resolve, reject);
  };
  return () => {
    unsent += 1;
    if (timer === null) sendNext();
    return result;
  };
}
