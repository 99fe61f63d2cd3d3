/**
 * @module
 * A map whose keys start with `<tenant>/`, for the bounded lists behind the alert.
 *
 * It never evicts, because the entry that changed least recently is the stopped consumer that the alert is for. Instead,
 * a tenant may add an entry only while it has fewer entries than there are free slots. One tenant therefore fills at
 * most half of the map, while many small ones can fill all of it.
 */
export class TenantMap<Value> extends Map<string, Value> {
  readonly #counts = new Map<string, number>();

  constructor(entries: Iterable<readonly [string, Value]> = []) {
    super();
    for (const [key, value] of entries) this.set(key, value);
  }

  hasRoomFor(key: string, sizeMax: number): boolean {
    return (this.#counts.get(tenantOf(key)) ?? 0) < sizeMax - this.size;
  }

  /** Sets the entry and moves it to the end. Returns false if the key is new and there is no room for it. */
  admit(key: string, value: Value, sizeMax: number): boolean {
    const isAdmitted = this.delete(key) || this.hasRoomFor(key, sizeMax);
    if (isAdmitted) this.set(key, value);
    return isAdmitted;
  }

  override set(key: string, value: Value): this {
    if (!this.has(key)) this.#count(key, 1);
    return super.set(key, value);
  }

  override delete(key: string): boolean {
    if (this.has(key)) this.#count(key, -1);
    return super.delete(key);
  }

  override clear(): void {
    this.#counts.clear();
    super.clear();
  }

  #count(key: string, change: number): void {
    const tenant = tenantOf(key);
    const count = (this.#counts.get(tenant) ?? 0) + change;
    if (count === 0) this.#counts.delete(tenant);
    else this.#counts.set(tenant, count);
  }
}

function tenantOf(key: string): string {
  return key.slice(0, key.indexOf("/"));
}
