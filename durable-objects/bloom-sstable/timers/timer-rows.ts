/**
 * @module
 * The index of the keys that have a timer, by topic and by when each is sent next. The timers themselves are in the keys'
 * entries, so snapshots and backups have them, and the index can be rebuilt (`index-check.ts`). The first timer creates
 * the tables.
 *
 * 1. A row changes in the transaction that logs its key, so a timer is either canceled or sent, never half of each.
 * 2. Sending changes no key. The row only moves on to its next repeat, which makes up for a message that Redis loses.
 * 3. A checksum covers the whole row. A damaged row is never sent.
 */
import { checksummedText, parseChecksummedText } from "../rows/checksummed-text.ts";
import { hasTable, type Sql, type SqlValue } from "../rows/sql.ts";
import { blobOfKey, keyOfBlob } from "../table/byte-key.ts";
import { crc32c } from "../table/checksum.ts";
import type { EntryContent, KeyTimer } from "../table/entry.ts";

/** Keys and topics are blobs, because damaged text would not read back as it is stored. */
const SCHEMA = `
  CREATE TABLE IF NOT EXISTS timers (
    key BLOB PRIMARY KEY, topic BLOB NOT NULL, at_ms INTEGER NOT NULL, until_ms INTEGER NOT NULL,
    next_ms INTEGER NOT NULL, sends INTEGER NOT NULL, checksum INTEGER NOT NULL
  ) WITHOUT ROWID;
  CREATE INDEX IF NOT EXISTS timers_by_time ON timers (topic, next_ms);
  CREATE INDEX IF NOT EXISTS timers_by_sends ON timers (sends) WHERE sends > 0;
  CREATE TABLE IF NOT EXISTS timer_owner (one INTEGER PRIMARY KEY CHECK (one = 1), owner TEXT NOT NULL);
`;

/** Waking a store reads one row for each topic. */
export const TIMER_TOPICS_MAX = 100;
const NEVER = Number.MAX_SAFE_INTEGER;
const ENCODER = new TextEncoder();

/** Whose timers they are. It is stored, because an object that an alarm has woken may not know its name. */
export interface TimerOwner {
  readonly instance: string;
  readonly tenant: string;
  /** The name that `kv.store` takes. */
  readonly store: string;
}

export interface IndexedTimer extends KeyTimer {
  /** A byte string (`byte-key.ts`). */
  readonly key: string;
  /** When the key expires. */
  readonly untilMs: number;
  /** When the timer is sent next or, if its key expires first, removed. */
  readonly nextMs: number;
  readonly sends: number;
}

export interface TimerRow extends IndexedTimer {
  readonly isIntact: boolean;
}

export interface TimerChange {
  readonly key: string;
  /** Null deletes the row. */
  readonly timer: IndexedTimer | null;
}

interface StoredRow {
  readonly key: ArrayBuffer;
  readonly topic: ArrayBuffer;
  readonly at_ms: number;
  readonly until_ms: number;
  readonly next_ms: number;
  readonly sends: number;
  readonly checksum: number;
}

/**
 * Returns what the index must hold for a key. If its timer is unchanged, it keeps its repeats, and if its expiry is too,
 * the result is `before` itself.
 */
export function indexedTimer(
  key: string,
  content: Pick<EntryContent, "timer" | "untilMs"> | null,
  before: IndexedTimer | null,
): IndexedTimer | null {
  if (content?.timer === undefined) return null;
  const { timer, untilMs = NEVER } = content;
  const { topic, atMs } = timer;
  const kept = before?.topic === topic && before.atMs === atMs ? before : null;
  if (kept?.untilMs === untilMs) return kept;
  const nextMs = Math.min(untilMs, Math.max(atMs, kept?.nextMs ?? 0));
  return { key, topic, atMs, untilMs, nextMs, sends: kept?.sends ?? 0 };
}

export class TimerRows {
  readonly #sql: Sql;
  #exists: boolean;
  #savedOwner: string | undefined;
  /** Has every topic of the index, and perhaps some whose timers are gone. Loaded by the first write of a timer. */
  #knownTopics: ReadonlySet<string> | undefined;

  constructor(sql: Sql) {
    this.#sql = sql;
    this.#exists = hasTable(sql, "timers");
  }

  /** Whether the store has ever had a timer. The other methods need that, apart from `create` and `admit`. */
  get exists(): boolean {
    return this.#exists;
  }

  /**
   * Creates the tables if they are missing, and saves the owner unless it is stored intact.
   *
   * @param onCreated runs in the same transaction
   */
  create(owner: TimerOwner, onCreated: () => void): void {
    const text = checksummedText(owner);
    if (this.#exists) this.#savedOwner ??= this.#ownerText();
    if (text === this.#savedOwner) return;
    const existed = this.#exists;
    try {
      this.#sql.atomically(() => {
        this.#sql.run(SCHEMA);
        this.#sql.run("INSERT OR REPLACE INTO timer_owner VALUES (1, ?)", text);
        this.#exists = true;
        if (!existed) onCreated();
      });
    } catch (error) {
      this.#exists = existed;
      throw error;
    }
    this.#savedOwner = text;
  }

  /** Returns null if both copies are damaged. */
  owner(): TimerOwner | null {
    return parseChecksummedText(this.#ownerText() ?? "");
  }

  /** Makes room for these topics and returns null, or returns one that would exceed the limit. */
  admit(wanted: ReadonlySet<string>): string | null {
    if (this.#knownTopics?.isSupersetOf(wanted)) return null;
    const stored = this.#exists ? this.earliest().map(({ topic }) => topic) : [];
    const topics = new Set([...stored, ...wanted]);
    if (topics.size > Math.max(TIMER_TOPICS_MAX, stored.length)) return [...topics].at(-1) ?? "";
    this.#knownTopics = topics;
    return null;
  }

  /** Call it in the transaction that logs the keys. */
  keep(changes: readonly TimerChange[]): void {
    for (const { key, timer } of changes) {
      if (timer === null) this.#sql.run("DELETE FROM timers WHERE key = ?", blobOfKey(key));
      else {
        const { topic, atMs, untilMs, nextMs, sends } = timer;
        this.#sql.run(
          "INSERT OR REPLACE INTO timers VALUES (?, ?, ?, ?, ?, ?, ?)",
          ...[blobOfKey(key), blobOfKey(topic), atMs, untilMs, nextMs, sends, checksumOf(timer)],
        );
      }
    }
  }

  /** Moves a damaged row out of the way of the others. It stays damaged. */
  postpone({ key }: TimerRow, nextMs: number): void {
    const statement = "UPDATE timers SET next_ms = ?, checksum = -1 WHERE key = ?";
    this.#sql.run(statement, nextMs, blobOfKey(key));
  }

  find(key: string): TimerRow | null {
    return this.#select("WHERE key = ?", blobOfKey(key))[0] ?? null;
  }

  /** Returns the next timer of each topic, and reads no other row. */
  earliest(): readonly TimerRow[] {
    const rows: TimerRow[] = [];
    for (;;) {
      const after = blobOfKey(rows.at(-1)?.topic ?? "\0");
      const [row] = this.#select("WHERE topic > ? ORDER BY topic, next_ms LIMIT 1", after);
      if (row === undefined) return rows;
      rows.push(row);
    }
  }

  /** Lists a topic's timers that are due at `atMs`, earliest first. `isUnsent` lists those that have yet to be sent. */
  due(
    topic: string,
    atMs: number,
    limit: number,
    { isUnsent = false }: { readonly isUnsent?: boolean } = {},
  ): readonly TimerRow[] {
    const filter = isUnsent ? "AND sends = 0 AND until_ms > at_ms" : "";
    const clause = `WHERE topic = ? AND next_ms <= ? ${filter} ORDER BY next_ms LIMIT ?`;
    return this.#select(clause, blobOfKey(topic), atMs, limit);
  }

  /** Lists the timers that were sent, most often first. */
  mostSent(limit: number): readonly TimerRow[] {
    return this.#select("WHERE sends > 0 ORDER BY sends DESC LIMIT ?", limit);
  }

  /** Lists rows in the order of their keys. */
  from(key: string, limit: number): readonly TimerRow[] {
    // An empty blob may be bound as NULL, and no key is empty.
    return this.#select("WHERE key >= ? ORDER BY key LIMIT ?", blobOfKey(key || "\0"), limit);
  }

  #ownerText(): string | undefined {
    return this.#sql.all<{ owner: string }>("SELECT owner FROM timer_owner")[0]?.owner;
  }

  #select(clause: string, ...bindings: readonly SqlValue[]): readonly TimerRow[] {
    return this.#sql.all<StoredRow>(`SELECT * FROM timers ${clause}`, ...bindings).map((row) => {
      const timer = {
        key: keyOfBlob(row.key),
        topic: keyOfBlob(row.topic),
        atMs: row.at_ms,
        untilMs: row.until_ms,
        nextMs: row.next_ms,
        sends: row.sends,
      };
      return { ...timer, isIntact: checksumOf(timer) === row.checksum };
    });
  }
}

function checksumOf({ key, topic, atMs, untilMs, nextMs, sends }: IndexedTimer): number {
  return crc32c(ENCODER.encode(`${topic} ${atMs} ${untilMs} ${nextMs} ${sends} ${key}`));
}
