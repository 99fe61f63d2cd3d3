/**
 * Checks that these options are functions, so that a JavaScript app fails at start-up instead of on every request.
 *
 * @throws TypeError
 */
export function checkCallbacks<Name extends string>(
  options: Readonly<Partial<Record<Name, unknown>>>,
  names: readonly Name[],
): void {
  for (const name of names) {
    const type = typeof options[name];
    if (type === "function" || type === "undefined") continue;
    throw new TypeError(
      `\`${name}\` must be a function that takes the context, not a value of the type ${type}`,
    );
  }
}
