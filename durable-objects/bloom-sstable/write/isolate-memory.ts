/**
 * @module
 * Tracks the combined memory of all stores in an isolate. The platform may run several Durable Objects in one isolate,
 * and terminates all of them if the isolate exceeds 128 MB.
 *
 * An evicted object stops counting once it has been garbage-collected. Workers with a compatibility date before
 * 2025-05-05 have no `WeakRef`, so there a store stops counting while it is idle.
 */
export const LEDGER_BYTES_MAX: number = 48 * 1_024 * 1_024;

/**
 * Fractions of the maximum: caches shrink at `SCARCE`, writes are throttled at `SLOW`, and writes are rejected at 1.
 */
const SCARCE = 0.7;
const SLOW = 0.8;
/**
 * The fraction of the maximum that is allotted to memtables. It is divided equally among the stores. When memory is
 * scarce, a store that exceeds its share is flushed.
 */
const UNSORTED = 0.25;
/** How long to wait for a flush before another store is flushed. */
const FLUSH_MS = 1_000;
/** The platform may evict an object that has been idle for this long. */
const IDLE_MS = 10_000;

export class IsolateMemory {
  readonly #accounts = new Set<WeakRef<Account>>();
  /** When each account last changed. Used instead of `#accounts` if `WeakRef` is unavailable. */
  readonly #changedAtMs = typeof WeakRef === "undefined" ? new Map<Account, number>() : null;
  /**
   * The total memory use. It still includes the accounts that were garbage-collected since the last call of
   * `#liveAccounts`.
   */
  #bytes = 0;
  #flushes = 0;
  #flushUntilMs = 0;

  /** @param flush flushes this store's memtable. Called when any store in the isolate needs memory */
  open(flush: () => Promise<unknown>): Account {
    const account = new Account(this, flush);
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
    if (this.#bytes > SCARCE * LEDGER_BYTES_MAX) this.#liveAccounts();
    return this.#bytes;
  }

  /** Adds `bytes` to the total. Called only by `Account`. */
  add(account: Account, bytes: number): void {
    const wasIdle = this.#changedAtMs?.has(account) === false;
    this.#bytes += wasIdle ? account.bytes : bytes;
    this.#changedAtMs?.set(account, Date.now());
  }

  /** Frees memory in all stores, because idle stores never free any on their own. */
  reclaim(nowMs: number): void {
    const open = this.#liveAccounts();
    for (const account of open) account.release(nowMs);
    if (nowMs >= this.#flushUntilMs) this.#flushNext(open, nowMs);
  }

  /**
   * Flushes one store at a time, because a flush itself needs memory. Stores are chosen round-robin, because a flush
   * may free nothing.
   */
  #flushNext(open: readonly Account[], nowMs: number): void {
    const shareBytes = (UNSORTED * LEDGER_BYTES_MAX) / open.length;
    const large = open.filter(({ unsortedBytes }) => unsortedBytes > shareBytes);
    const next = large[this.#flushes % large.length];
    if (next === undefined) return;
    this.#flushes += 1;
    this.#flushUntilMs = nowMs + FLUSH_MS;
    const done = () => {
      this.#flushUntilMs = 0;
    };
    next.flush().then(done, () => undefined);
  }

  #liveAccounts(): readonly Account[] {
    const open: Account[] = [];
    for (const reference of this.#accounts) {
      const account = reference.deref();
      if (account === undefined) this.#accounts.delete(reference);
      else open.push(account);
    }
    for (const [account, changedAtMs] of this.#changedAtMs ?? []) {
      if (Date.now() - changedAtMs > IDLE_MS) this.#changedAtMs?.delete(account);
      else open.push(account);
    }
    this.#bytes = open.reduce((sum, { bytes }) => sum + bytes, 0);
    return open;
  }
}

/** An owner of memory that can be reclaimed, such as cached or expired data. */
export interface Holder {
  release(nowMs: number): void;
}

/** Tracks the memory of one store. */
export class Account {
  readonly flush: () => Promise<unknown>;
  readonly #ledger: IsolateMemory;
  readonly #holders: Holder[] = [];
  #bytes = 0;
  #unsortedBytes = 0;

  constructor(ledger: IsolateMemory, flush: () => Promise<unknown>) {
    this.#ledger = ledger;
    this.flush = flush;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get unsortedBytes(): number {
    return this.#unsortedBytes;
  }

  get ledgerBytes(): number {
    return this.#ledger.bytes;
  }

  /** `bytes` is negative when memory is freed. */
  add(bytes: number): void {
    this.#bytes += bytes;
    this.#ledger.add(this, bytes);
  }

  /** Like `add`, for memtable memory, which a flush frees. */
  addUnsorted(bytes: number): void {
    this.#unsortedBytes += bytes;
    this.add(bytes);
  }

  addHolder(holder: Holder): void {
    this.#holders.push(holder);
  }

  release(nowMs: number): void {
    for (const holder of this.#holders) holder.release(nowMs);
  }

  /** Frees memory in all stores of the isolate. */
  reclaim(nowMs: number): void {
    this.#ledger.reclaim(nowMs);
  }

  isScarce(): boolean {
    return this.ledgerBytes > SCARCE * LEDGER_BYTES_MAX;
  }

  /** Returns the memory pressure: 0 while there is enough memory, rising to 1 when it is exhausted. */
  pressure(): number {
    const part = this.ledgerBytes / LEDGER_BYTES_MAX;
    return Math.min(1, Math.max(0, (part - SLOW) / (1 - SLOW)));
  }
}
