/**
 * @module
 * An LRU cache with a maximum size in bytes.
 */
import type { MemoryAccount, MemoryHolder } from "../write/isolate-memory.ts";

export interface CacheCounts {
  readonly hits: number;
  readonly misses: number;
  readonly bytes: number;
}

export class ByteCache<Value> implements MemoryHolder {
  readonly #entries = new Map<string, { readonly value: Value; readonly bytes: number }>();
  readonly #account: MemoryAccount;
  readonly #bytesMax: number;
  #counts = { hits: 0, misses: 0, bytes: 0 };

  constructor(account: MemoryAccount, bytesMax: number) {
    this.#account = account;
    this.#bytesMax = bytesMax;
    account.addHolder(this);
  }

  get counts(): CacheCounts {
    return this.#counts;
  }

  get(key: string): Value | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) {
      this.#counts.misses += 1;
      return undefined;
    }
    this.#counts.hits += 1;
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    return entry.value;
  }

  set(key: string, value: Value, bytes: number): void {
    this.delete(key);
    this.#entries.set(key, { value, bytes });
    this.#adjustBytes(bytes);
    for (const oldest of this.#entries.keys()) {
      if (this.#counts.bytes <= this.#bytesMax && !this.#account.isScarce()) break;
      this.delete(oldest);
    }
  }

  delete(key: string): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#entries.delete(key);
    this.#adjustBytes(-entry.bytes);
  }

  release(): void {
    for (const key of this.#entries.keys()) this.delete(key);
  }

  #adjustBytes(bytes: number): void {
    this.#counts.bytes += bytes;
    this.#account.add(bytes);
  }
}
