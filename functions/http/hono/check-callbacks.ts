/**
 * For apps in JavaScript: whoever gives something else is told at the start, and not by each request.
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
