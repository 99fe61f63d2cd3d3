/**
 * @module
 * Re-exports `withLock`, which runs work while holding a lock, for callers of the lock service.
 */
export {
  LockLost,
  LockRefused,
} from "../../shared/client/patterns/distributed-lock/lock-errors.ts";
export {
  type HeldLock,
  type LockService,
  type WithLockOptions,
  withLock,
} from "../../shared/client/patterns/distributed-lock/with-lock.ts";
