/** Splits a list into runs of neighbors that belong together. */
export function groupAdjacent<Item>(
  items: readonly Item[],
  belongTogether: (first: Item, next: Item) => boolean,
): [Item, ...Item[]][] {
  const runs: [Item, ...Item[]][] = [];
  for (const item of items) {
    const run = runs.at(-1);
    if (run && belongTogether(run[0], item)) run.push(item);
    else runs.push([item]);
  }
  return runs;
}
