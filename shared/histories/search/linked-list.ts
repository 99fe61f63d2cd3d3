/**
 * The numbers 0 to n - 1 as a linked list. Removing one and putting it back takes constant time. They must be put back in
 * the reverse order of their removal.
 */
export class Unplaced {
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #end: number;

  constructor(length: number) {
    this.#end = length;
    // One extra sentinel entry links the last number to the first.
    this.#next = Int32Array.from({ length: length + 1 }, (_, place) => (place + 1) % (length + 1));
    this.#previous = Int32Array.from(
      { length: length + 1 },
      (_, place) => (place + length) % (length + 1),
    );
  }

  /** Returns the first remaining number, or `length` if there is none. */
  first(): number {
    return this.after(this.#end);
  }

  after(place: number): number {
    return this.#next[place] ?? this.#end;
  }

  remove(place: number): void {
    const [previous, next] = [this.#previous[place] ?? this.#end, this.after(place)];
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  putBack(place: number): void {
    this.#next[this.#previous[place] ?? this.#end] = place;
    this.#previous[this.after(place)] = place;
  }

  /** Serializes the remaining numbers below `place`. */
  before(place: number): string {
    let text = "";
    for (let at = this.first(); at < place; at = this.after(at)) text += `${at},`;
    return text;
  }
}
