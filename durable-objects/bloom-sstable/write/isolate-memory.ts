/**
 * @module
 * Counts the memory of all stores in an isolate together. The platform may run several objects in one isolate,
 * and stops all of them when the isolate needs more than 128 MB.
 *
 * An object that the platform has evicted no longer counts once its memory was garbage-collected. Workers with a
 * compatibility date before 2025-05-05 have no `WeakRef`. There, a store stops counting while it is idle.
 */
export const LEDGER_BYTES_MAX: number = 48 * 1_024 * 1_024;

/** At this part of the maximum caches shrink; at `SLOW` writes are slowed down, and at 1 they are rejected. */
const SCARCE = 0.7;
const SLOW = 0.8;
/** The part of the maximum for memtables. When memory is scarce, a store with more than its share of it is flushed. */
const UNSORTED = 0.25;
/** How long to wait for a flush before another store is flushed. */
const FLUSH_MS = 1_000;
/** The platform may evict an object that has been idle for this long. */
const IDLE_MS = 10_000;

export class IsolateMemory {
  readonly #accounts = new Set<WeakRef<Account>>();
  /** Replaces `#accounts` where there is no `WeakRef`: when each account last changed. */
  readonly #changedAtMs = typeof WeakRef === "undefined" ? new Map<Account, number>() : null;
  /** Includes accounts that were garbage-collected since the last call of `#open`. */
  #bytes = 0;
  #flushes = 0;
  #flushUntilMs = 0;

  /** @param flush writes the memtable of this store into a table; called when any store of the isolate needs memory */
  open(flush: () => Promise<unknown>): Account {
    const account = new Account(this, flush);
    if (this.#changedAtMs === null) this.#accounts.add(new WeakRef(account));
    // Lets go of evicted stores, even if memory never becomes scarce.
    else this.#open();
    return account;
  }

  /** Every write reads this, so it looks at the single stores only when memory seems to be scarce. */
  get bytes(): number {
    if (this.#bytes > SCARCE * LEDGER_BYTES_MAX) this.#open();
    return this.#bytes;
  }

  /** Only accounts call this. */
  add(account: Account, bytes: number): void {
    const wasIdle = this.#changedAtMs?.has(account) === false;
    this.#bytes += wasIdle ? account.bytes : bytes;
    this.#changedAtMs?.set(account, Date.now());
  }

  /** Frees memory in all stores. Idle stores would never free any by themselves. */
  reclaim(nowMs: number): void {
    const open = this.#open();
    for (const account of open) account.release(nowMs);
    if (nowMs >= this.#flushUntilMs) this.#flushNext(open, nowMs);
  }

  /**
   * Flushes one store at a time, because a flush needs memory itself. Takes turns, because a flush may free nothing.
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

  #open(): readonly Account[] {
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

/** Holds memory that it can give back: cached data, or data that has expired. */
export interface Holder {
  release(nowMs: number): void;
}

/** Counts the memory of one store. */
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

  /** Like `add`, for memtables: a flush frees this memory. */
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

  /** 0 while there is enough memory, 1 when nothing is left. */
  pressure(): number {
    const part = this.ledgerBytes / LEDGER_BYTES_MAX;
    return Math.min(1, Math.max(0, (part - SLOW) / (1 - SLOW)));
  }
}
