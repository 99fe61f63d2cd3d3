/** Thrown by `raceTimeout`. Its name matches the error of `AbortSignal.timeout`. */
export class TimedOut extends Error {
  override readonly name = "TimeoutError";
}

/** Settles like `work`, or rejects with `TimedOut` after `ms`. A later result of `work` is ignored. */
export function raceTimeout<Reply>(after: After, ms: number, work: Promise<Reply>): Promise<Reply> {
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

/** Returns milliseconds since the Unix epoch. Always injected, so that tests can replay any race. */
export type Clock = () => number;

/** Returns a uniform number in [0, 1). Always injected, so that any run can be seeded. */
export type Random = () => number;

/** Resolves after `ms` milliseconds. Injected, like the clock. */
export type Sleep = (ms: number) => Promise<void>;

/** The platform's own timer. */
export const sleep: Sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

export interface Timer {
  cancel(): void;
}

/** Runs `work` once after `ms` milliseconds, unless the timer is cancelled first. */
export type After = (ms: number, work: () => void) => Timer;

/** The platform's own timer. */
export const after: After = (ms, work) => {
  const id = setTimeout(work, ms);
  return { cancel: () => clearTimeout(id) };
};
