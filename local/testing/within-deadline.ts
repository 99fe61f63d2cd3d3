/** @module Holds code to a deadline without measuring how fast the machine is. */

/**
 * Rejects unless the timers that end `work` come before one of `ms`. A process that was held up runs its timers late, but in
 * their order.
 */
export function inTime<Result>(ms: number, work: Promise<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`did not end within ${ms} ms`)), ms);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
