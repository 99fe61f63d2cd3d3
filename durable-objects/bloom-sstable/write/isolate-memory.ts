/**
 * @module
 * Tracks the combined memory of all stores in an isolate. The platform may run several Durable Objects in one isolate,
 * and terminates all of them if the isolate exceeds 128 MB.
 *
 * An evicted object stops counting once it has been garbage-collected. Workers with a compatibility date before
 * 2025-05-05 have no `WeakRef`, so there a store stops counting while it is idle.
 */
export const STORES_MEMORY_BYTES_MAX: number = 48 * 1_024 * 1_024;

/**
 * Fractions of the maximum: caches shrink at `CACHE_SHRINK_THRESHOLD`, writes are throttled at `THROTTLE_THRESHOLD`, and writes are rejected at 1.
 */
const CACHE_SHRINK_THRESHOLD = 0.7;
const THROTTLE_THRESHOLD = 0.8;
/**
 * The fraction of the maximum that is allotted to memtables. It is divided equally among the stores. When memory is
 * scarce, a store that exceeds its share is flushed.
 */
const MEMTABLE_SHARE = 0.25;
/** How long to wait for a flush before another store is flushed. */
const FLUSH_WAIT_MS = 1_000;
/** The platform may evict an object that has been idle for this long. */
const IDLE_MS = 10_000;

export class IsolateMemory {
  readonly #accounts = new Set<WeakRef<MemoryAccount>>();
  /** When each account last changed. Used instead of `#accounts` if `WeakRef` is unavailable. */
  readonly #changedAtMs = typeof WeakRef === "undefined" ? new Map<MemoryAccount, number>() : null;
  /**
   * The total memory use. It still includes the accounts that were garbage-collected since the last call of
   * `#liveAccounts`.
   */
  #bytes = 0;
  #flushes = 0;
  #flushUntilMs = 0;

  /** @param flush flushes this store's memtable. Called when any store in the isolate needs memory */
  open(flush: () => Promise<unknown>): MemoryAccount {
    const account = new MemoryAccount(this, flush);
    if (this.#changedAtMs === null) this.#accounts.add(new WeakRef(account));
    // Drops references to evicted stores, even if memory never becomes scarce.
    else this.#liveAccounts();
    return account;
  }

  /**
   * Every write reads this, so the total is recomputed from the individual stores only when memory appears to be
   * scarce.
   */
  get bytes(): number {
    if (this.#bytes > CACHE_SHRINK_THRESHOLD * STORES_MEMORY_BYTES_MAX) this.#liveAccounts();
    return this.#bytes;
  }

  /** Adds `bytes` to the total. Called only by `MemoryAccount`. */
  add(account: MemoryAccount, bytes: number): void {
    const wasIdle = this.#changedAtMs?.has(account) === false;
    this.#bytes += wasIdle ? account.bytes : bytes;
    this.#changedAtMs?.set(account, Date.now());
  }

  /** Frees memory in all stores, because idle stores never free any on their own. */
  reclaim(nowMs: number): void {
    const accounts = this.#liveAccounts();
    for (const account of accounts) account.release(nowMs);
    if (nowMs >= this.#flushUntilMs) this.#flushNext(accounts, nowMs);
  }

  /**
   * Makes room for a memtable that `loaded` has just read from its log. Many stores can wake at once, and a read neither
   * waits nor writes, so this drops the memtables of other stores, which their logs can restore. The stores that were
   * opened last go first, because a store that has been awake for long is probably busy.
   */
  makeRoom(loaded: MemoryAccount, nowMs: number): void {
    if (loaded.pressure() === 0) return;
    const accounts = this.#liveAccounts();
    for (const account of accounts) account.release(nowMs);
    for (const account of accounts.toReversed()) {
      if (this.#bytes <= CACHE_SHRINK_THRESHOLD * STORES_MEMORY_BYTES_MAX) return;
      if (account !== loaded) account.unload();
    }
  }

  /**
   * Flushes one store at a time, because a flush itself needs memory. Stores are chosen round-robin, because a flush
   * may free nothing.
   */
  #flushNext(accounts: readonly MemoryAccount[], nowMs: number): void {
    const shareBytes = (MEMTABLE_SHARE * STORES_MEMORY_BYTES_MAX) / accounts.length;
    const oversizedAccounts = accounts.filter(({ unsortedBytes }) => unsortedBytes > shareBytes);
    const next = oversizedAccounts[this.#flushes % oversizedAccounts.length];
    if (next === undefined) return;
    this.#flushes += 1;
    this.#flushUntilMs = nowMs + FLUSH_WAIT_MS;
    const done = () => {
      this.#flushUntilMs = 0;
    };
    next.flush().then(done, () => undefined);
  }

  #liveAccounts(): readonly MemoryAccount[] {
    const accounts: MemoryAccount[] = [];
    for (const reference of this.#accounts) {
      const account = reference.deref();
      if (account === undefined) this.#accounts.delete(reference);
      else accounts.push(account);
    }
    for (const [account, changedAtMs] of this.#changedAtMs ?? []) {
      if (Date.now() - changedAtMs > IDLE_MS) this.#changedAtMs?.delete(account);
      else accounts.push(account);
    }
    this.#bytes = accounts.reduce((sum, { bytes }) => sum + bytes, 0);
    return accounts;
  }
}

/** An owner of memory that can be reclaimed, such as cached or expired data. */
export interface MemoryHolder {
  release(nowMs: number): void;
}

/** Tracks the memory of one store. */
export class MemoryAccount {
  readonly flush: () => Promise<unknown>;
  /** Drops the store's memtable. Any store in the isolate may call it, so it must not touch storage. */
  unload: () => void = () => {};
  readonly #isolateMemory: IsolateMemory;
  readonly #holders: MemoryHolder[] = [];
  #bytes = 0;
  #unsortedBytes = 0;
  #isClosed = false;

  constructor(isolateMemory: IsolateMemory, flush: () => Promise<unknown>) {
    this.#isolateMemory = isolateMemory;
    this.flush = flush;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get unsortedBytes(): number {
    return this.#isClosed ? 0 : this.#unsortedBytes;
  }

  get ledgerBytes(): number {
    return this.#isolateMemory.bytes;
  }

  /** `bytes` is negative when memory is freed. */
  add(bytes: number): void {
    if (this.#isClosed) return;
    this.#bytes += bytes;
    this.#isolateMemory.add(this, bytes);
  }

  /** Like `add`, for memtable memory, which a flush frees. */
  addUnsorted(bytes: number): void {
    this.#unsortedBytes += bytes;
    this.add(bytes);
  }

  /** Stops counting the store's memory, including whatever its unfinished calls add or free later. */
  close(): void {
    this.add(-this.#bytes);
    this.#isClosed = true;
  }

  addHolder(holder: MemoryHolder): void {
    this.#holders.push(holder);
  }

  release(nowMs: number): void {
    for (const holder of this.#holders) holder.release(nowMs);
  }

  /** Frees memory in all stores of the isolate. */
  reclaim(nowMs: number): void {
    this.#isolateMemory.reclaim(nowMs);
  }

  /** Call this after loading a memtable. */
  makeRoom(nowMs: number): void {
    this.#isolateMemory.makeRoom(this, nowMs);
  }

  isScarce(): boolean {
    return this.ledgerBytes > CACHE_SHRINK_THRESHOLD * STORES_MEMORY_BYTES_MAX;
  }

  /** Returns the memory pressure: 0 while there is enough memory, rising to 1 when it is exhausted. */
  pressure(): number {
    const usedFraction = this.ledgerBytes / STORES_MEMORY_BYTES_MAX;
    return Math.min(1, Math.max(0, (usedFraction - THROTTLE_THRESHOLD) / (1 - THROTTLE_THRESHOLD)));
  }
}
