/**
 * @module
 * `kv.lock`: mutual exclusion. `./with-lock.ts` acquires, renews and releases the lease.
 */

import { withChecks } from "../../methods/signature.ts";
import { LOCK_SIGNATURE } from "./signatures.ts";
import { type HeldLock, type LockOptions, type LockService, withLock } from "./with-lock.ts";

export interface DistributedLockApi {
  /**
   * Waits for a lock, runs `work` while renewing the lease, releases the lock, and returns the result of `work`. A name can be
   * any string. With a list of up to 8 names, it acquires all of them or none. Inside `work`, take further locks with `held.lock`.
   *
   * If the lease is lost during `work`, `held.signal` is aborted, and `lock` throws `LockLost` instead of returning. If `work`
   * returns an event stream, the lock is held until that ends: see `holdUntilBodyEnds`.
   *
   * With an empty list, `work` runs without a lock.
   *
   * An empty name throws `bad_name`. A space allows 100,000 locks held in the last 30 s (`too_many_locks`), and 1,000,000
   * calls finished in the last 5 minutes (`too_many_finished_requests`).
   *
   * When a holder dies and `ttlMs` is a second or more, the next caller waits an extra tenth of `ttlMs` after the lease
   * has expired, at most 5 s.
   *
   * A call that waits for several locks reserves nothing at first, so that one long-held lock does not block the rest,
   * and other callers can overtake it. Once it has seen each of its locks become free, it reserves them in turn until
   * it has them all. Allow a `waitMs` of several times the usual hold time.
   *
   * @example
   * await kv.lock(
   *   `checkout:${user.id}`,
   *   async (held) => {
   *     await charge(cart, { signal: held.signal });
   *   },
   *   { waitMs: 5_000 },
   * );
   */
  lock<Result>(
    name: string | readonly string[],
    work: (held: HeldLock) => Result | Promise<Result>,
    options?: LockOptions,
  ): Promise<Result>;
}

export function distributedLockApi(service: LockService): DistributedLockApi {
  return withChecks<DistributedLockApi>(
    { lock: LOCK_SIGNATURE },
    {
      lock(name, work, { space = "main", ...options } = {}) {
        return withLock(service, { ...options, space, name }, work);
      },
    },
  );
}
