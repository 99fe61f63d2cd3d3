/**
 * @module
 * Re-exports `withLock`, which runs work while holding a lock, for callers of the lock service.
 */
export {
  type HeldLock,
  LockLost,
  LockRefused,
  type LockService,
  type WithLockOptions,
  withLock,
} from "../../shared/client/with-lock.ts";
