/**
 * @module
 * Checks read-your-writes and monotonic reads for one caller, which must never read a value that it has already seen
 * replaced. Every write has a unique number, but the order of the writes need not be known.
 */
export class SessionGuarantees {
  readonly #latest = new Map<number, number>();
  readonly #replaced = new Map<number, Set<number>>();

  /** Records an acknowledged write. It replaces what the caller had seen before. */
  wrote(key: number, write: number): void {
    this.#replace(key, write);
  }

  /** Records a read. Returns the violation, or `null`. */
  saw(key: number, write: number): string | null {
    if (this.#replaced.get(key)?.has(write)) {
      return `went_back: key ${key} returned write ${write}, which this caller had already seen replaced`;
    }
    this.#replace(key, write);
    return null;
  }

  #replace(key: number, write: number): void {
    const before = this.#latest.get(key);
    this.#latest.set(key, write);
    if (before === undefined || before === write) return;
    const replaced = this.#replaced.get(key) ?? new Set();
    this.#replaced.set(key, replaced.add(before));
  }
}
