import type { After } from "./time.ts";

/** Raised by `within`. It has the name of what an `AbortSignal.timeout` raises. */
export class TimedOut extends Error {
  override readonly name = "TimeoutError";
}

/** Settles as `work` does, or fails with `TimedOut` after `ms`. What `work` does then is dropped. */
export function within<Reply>(after: After, ms: number, work: Promise<Reply>): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const timer = after(ms, () => reject(new TimedOut()));
    work.then(
      (reply) => {
        timer.cancel();
        resolve(reply);
      },
      (error) => {
        timer.cancel();
        reject(error);
      },
    );
  });
}
