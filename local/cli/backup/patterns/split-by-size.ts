/** Splits a list into consecutive batches, none of them empty. An item above `bytesMax` gets a batch of its own. */
export function* splitBySize<Item>(
  items: readonly Item[],
  sizeOf: (item: Item) => number,
  { bytesMax, itemsMax = Infinity }: { readonly bytesMax: number; readonly itemsMax?: number },
): Generator<readonly Item[]> {
  let [start, bytes] = [0, 0];
  for (const [at, itemBytes] of items.map(sizeOf).entries()) {
    if (at > start && (bytes + itemBytes > bytesMax || at - start === itemsMax)) {
      yield items.slice(start, at);
      [start, bytes] = [at, 0];
    }
    bytes += itemBytes;
  }
  if (start < items.length) yield items.slice(start);
}
