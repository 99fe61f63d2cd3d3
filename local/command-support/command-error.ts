/** @module The exit codes that all commands share, and the error that ends a command without a stack trace. */

/** The command could not finish, or found a fault. */
export const EXIT_FAILED = 1;
/** The arguments are invalid, or name something that cannot be used. */
export const EXIT_USAGE = 2;

/** An expected failure. Its message tells the user what to do. */
export class CommandError extends Error {
  readonly exitCode: number = EXIT_FAILED;
}

export class UsageError extends CommandError {
  override readonly exitCode: number = EXIT_USAGE;
}
