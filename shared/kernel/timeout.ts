import type { After } from "./time.ts";

/** Thrown by `within`. Its name matches the error of `AbortSignal.timeout`. */
export class TimedOut extends Error {
  override readonly name = "TimeoutError";
}

/** Settles like `work`, or rejects with `TimedOut` after `ms`. A later result of `work` is ignored. */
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
