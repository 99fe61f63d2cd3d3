import type { TargetClient } from "../target-client.ts";

interface BatchLimits {
  readonly bytesMax: number;
  readonly itemsMax?: number;
  /** The client that sends the batches. Each is also limited to what its link takes when that batch is pulled. */
  readonly client: TargetClient;
}

/** Splits a list into consecutive batches, none of them empty. An item above the limit gets a batch of its own. */
export function* splitBySize<Item>(
  items: readonly Item[],
  sizeOf: (item: Item) => number,
  { bytesMax, itemsMax = Infinity, client }: BatchLimits,
): Generator<readonly Item[]> {
  let [start, bytes] = [0, 0];
  for (const [at, itemBytes] of items.map(sizeOf).entries()) {
    const limit = Math.min(bytesMax, client.uploadBytesMax?.() ?? Infinity);
    if (at > start && (bytes + itemBytes > limit || at - start === itemsMax)) {
      yield items.slice(start, at);
      [start, bytes] = [at, 0];
    }
    bytes += itemBytes;
  }
  if (start < items.length) yield items.slice(start);
}
