import type { After, Sleep } from "../../../shared/kernel/time.ts";
import type { Precondition } from "../../../shared/protocols/records/write-types.ts";
import { GroupCommitWindow } from "../../group-commit-window.ts";
import { LsmStore } from "../lsm-store.ts";
import type { Sql } from "../rows/sql.ts";
import { DEFAULT_SIZES, type SizeSettings } from "../size-settings.ts";
import { sqliteTables } from "../storage/sqlite-tables.ts";
import type { TableStorage } from "../storage/table-storage.ts";
import { byteKey, textOfKey } from "../table/byte-key.ts";
import type { VerifyResult } from "../verify.ts";
import { IsolateMemory } from "../write/isolate-memory.ts";
import type { NewContent, StoreWritten } from "../write-types.ts";

const DEADLINE_MS = 10_000;
const ENCODER = new TextEncoder();
const DECODER = new TextDecoder();

export interface TestStoreOptions {
  readonly sql: Sql;
  readonly storage?: TableStorage;
  /** Default: a new instance. */
  readonly ledger?: IsolateMemory;
  readonly settings?: SizeSettings;
  readonly clock?: () => number;
  readonly sleep?: Sleep;
  /** Default: timers never fire, so that results do not depend on the machine's speed. */
  readonly after?: After;
  readonly onWork?: () => void;
  readonly sequenceFloor?: () => number;
  readonly commitWindow?: GroupCommitWindow;
}

interface TestWrite {
  readonly key: string;
  readonly text: string | null;
  readonly ttlMs?: number | undefined;
  readonly timer?: NewContent["timer"];
  readonly condition?: Precondition;
}

/** A store with text instead of bytes for its keys and values. */
export class TestStore {
  readonly lsm: LsmStore;
  readonly sql: Sql;
  readonly storage: TableStorage;
  readonly #options: TestStoreOptions;
  readonly #clock: () => number;
  #isDead = false;

  constructor(options: TestStoreOptions) {
    const { sql, settings = DEFAULT_SIZES, clock = Date.now, onWork = () => {} } = options;
    const { ledger = new IsolateMemory() } = options;
    this.#options = options;
    this.sql = sql;
    this.storage = options.storage ?? sqliteTables(sql);
    this.#clock = clock;
    this.lsm = new LsmStore({
      commitWindow: options.commitWindow ?? new GroupCommitWindow(),
      sql: this.#mortal(sql),
      storage: this.storage,
      account: ledger.open(() => this.lsm.flush()),
      settings,
      clock,
      sleep: options.sleep ?? (() => new Promise((resolve) => setImmediate(resolve))),
      after: options.after ?? (() => ({ cancel() {} })),
      newId: () => crypto.randomUUID(),
      onWork,
      sequenceFloor: options.sequenceFloor ?? (() => 0),
    });
  }

  /** Opens the same data in a new process. Unfinished work of the old process is lost. */
  restarted(changed: Partial<TestStoreOptions> = {}): TestStore {
    this.#isDead = true;
    return new TestStore({ ...this.#options, ...changed });
  }

  #mortal(sql: Sql): Sql {
    const alive = () => {
      if (this.#isDead) throw new Error("This process is dead.");
      return sql;
    };
    return {
      run: (...statement) => alive().run(...statement),
      all: (...query) => alive().all(...query),
      atomically: (work) => alive().atomically(work),
      sizeBytes: () => alive().sizeBytes(),
    };
  }

  put(key: string, text: string | null): Promise<StoreWritten> {
    return this.write({ key, text });
  }

  write({
    key,
    text,
    ttlMs,
    timer,
    condition = { kind: "none" },
  }: TestWrite): Promise<StoreWritten> {
    const value = new Uint8Array(ENCODER.encode(text ?? ""));
    return this.lsm.write({
      key: byteKey(key),
      content: text === null ? null : { type: "text/plain", value, ttlMs, timer },
      op: { id: `${crypto.randomUUID()}`, body: "", nonce: "" },
      condition,
      expiresAtMs: this.#clock() + DEADLINE_MS,
    });
  }

  async get(key: string): Promise<string | null> {
    const entry = await this.lsm.get(byteKey(key));
    return entry?.content ? DECODER.decode(entry.content.value) : null;
  }

  /** Verifies the whole store, even if a call runs out of time. */
  async verify(after = ""): Promise<VerifyResult> {
    const page = await this.lsm.verify(after);
    if (page.after === null) return page;
    const { blocks, corrupt } = await this.verify(page.after);
    return { blocks: page.blocks + blocks, corrupt: [...page.corrupt, ...corrupt], after: null };
  }

  async list(
    from: string,
    end: string | null,
    entriesMax: number,
    isReversed = false,
  ): Promise<[string, string][]> {
    const found: [string, string][] = [];
    const range = { from: byteKey(from), end: end === null ? null : byteKey(end) };
    for (;;) {
      const left = { entriesMax: entriesMax - found.length, bytesMax: 2 ** 30 };
      const { entries, after } = await this.lsm.scan({ ...range, ...left, isReversed });
      for (const { key, content } of entries) {
        found.push([textOfKey(key), DECODER.decode(content?.value)]);
      }
      if (after === null || found.length === entriesMax) return found;
      if (isReversed) range.end = after;
      else range.from = `${after}\0`;
    }
  }

  /** Runs the background work until nothing is left to do. */
  async runUntilIdle(): Promise<void> {
    while (await this.lsm.work()) {}
  }
}
