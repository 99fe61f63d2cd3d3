const VALUE_BYTES = 1_000;
export const PAGE_KEYS = 20;

/** Multiplying by an odd number scatters the keys, and keeps them distinct. */
export function record(number: number): { key: string; value: string } {
  const key = (Math.imul(number, 0x85ebca6b) >>> 0).toString(16);
  return { key, value: key.padEnd(VALUE_BYTES, ".") };
}

/** Each write needs a new value, because SQLite does not write a row that is unchanged. */
export function newValue(): string {
  return `${Math.random()}`.padEnd(VALUE_BYTES, ".");
}
