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
