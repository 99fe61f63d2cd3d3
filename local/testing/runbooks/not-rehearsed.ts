/** @module The parts of the runbooks that no test follows, each with the reason. `coverage.test.ts` checks this list. */

export interface Omissions {
  /** Reasons by heading. */
  readonly sections: Readonly<Record<string, string>>;
  /** Reasons by the command as the page prints it. */
  readonly commands: Readonly<Record<string, string>>;
}

export const NOT_REHEARSED: Readonly<Record<string, Omissions>> = {};
