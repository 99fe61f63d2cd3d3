/**
 * @module
 * The orders that the demo writes. Each run changes all of them, so that a stale read is detected.
 */

export const ORDER_COUNT = 10_000;
const ORDER_BYTES = 1_000;

export interface StoredOrder {
  readonly key: string;
  readonly valueBase64: string;
}

export const orderKey = (index: number) => `order-${String(index).padStart(5, "0")}`;

/** Builds the key and value of an order for the given run. */
export function buildOrder(index: number, run: number): StoredOrder {
  const text = `order ${index}, changed by run ${run} `;
  return {
    key: orderKey(index),
    valueBase64: btoa(text.padEnd(ORDER_BYTES, ".")),
  };
}

/** How many orders of `run` are stored exactly as they were written. */
export function countIntact(stored: Iterable<StoredOrder>, run: number): number {
  const values = new Map(Array.from(stored, ({ key, valueBase64 }) => [key, valueBase64]));
  let intact = 0;
  for (let index = 0; index < ORDER_COUNT; index += 1) {
    const { key, valueBase64 } = buildOrder(index, run);
    if (values.get(key) === valueBase64) intact += 1;
  }
  return intact;
}
