/** @module One colour for each node, customer or partition of a panel. */

const COLOUR_COUNT = 6;

/** Returns the colour of `name` by its index in `names`, or grey if it is not in the list. */
export function colourOf(names: readonly string[], name: string | null): string {
  const index = name === null ? -1 : names.indexOf(name);
  return index === -1 ? "var(--soft)" : `var(--c${(index % COLOUR_COUNT) + 1})`;
}
