/** @module Writes 10,000 orders, and reads back each one that was acknowledged. Meanwhile the Worker may be killed. */
import { signal } from "@preact/signals";
import type { Operations } from "../../../../shared/client/index.ts";
import { newId } from "../../../../shared/client/platform/new-id.ts";
import type { DemoContext } from "../../demo-runtime/demo-context.ts";
import { unwrap } from "../../view/unwrap.ts";
import { countTableReads, MISSING_KEYS, PRESENT_KEYS, type TableReads } from "./lookups.ts";
import { buildOrder, countIntact, ORDER_COUNT, type StoredOrder } from "./orders.ts";

export type StoreStats = Operations["GET /bloom-sstable/stores/{store}/stats"]["data"];

export type Lookups = Readonly<
  Record<"present" | "missing", TableReads & { readonly found: number }>
>;

export const BATCH_SIZE = 100;
/** The orders also expire, in case the store cannot be erased, which needs the scope `admin`. */
const ORDER_TTL_MS = 10 * 60_000;
/** The Worker is killed while the number of acknowledged orders is in this range, so that it dies mid-run. */
const [KILL_RANGE_START, KILL_RANGE_END] = [2_000, 8_000];
/** The number of new tables that triggers a compaction. */
const COMPACTION_TABLES = 4;
const POLL_INTERVAL_MS = 25;

export class Orders {
  readonly phase = signal<"writing" | "checking" | "checked" | "stopped">("stopped");
  readonly acknowledged = signal(0);
  /** The number of acknowledged orders that were not read back intact. Null until all have been read. */
  readonly lost = signal<number | null>(null);
  readonly wasKilled = signal(false);
  /** The downtime: the time between the last acknowledgement before the Worker was killed and the first one after. */
  readonly silenceMs = signal<number | null>(null);
  readonly stats = signal<StoreStats | null>(null);
  /** The peak memory that all stores of the isolate had together. */
  readonly memoryBytesMax = signal(0);
  /** The result of `lookUp`, until the orders are rewritten. */
  readonly lookups = signal<Lookups | null>(null);
  readonly #context: DemoContext;
  readonly #path: { readonly store: string };
  #runs = 0;
  #writtenAtMs = 0;

  constructor(context: DemoContext) {
    this.#context = context;
    this.#path = { store: context.prefix };
    context.addCleanup("DELETE /bloom-sstable/stores/{store}", { path: this.#path });
    this.write();
    context.every(250, () => this.#pollStats());
  }

  get isBusy(): boolean {
    return this.phase.value === "writing" || this.phase.value === "checking";
  }

  /** Rewrites all orders and reads them back, unless a run is already in progress. */
  write(): void {
    if (this.isBusy) return;
    const [run, startMs] = [++this.#runs, performance.now()];
    [this.phase.value, this.acknowledged.value, this.wasKilled.value] = ["writing", 0, false];
    [this.lost.value, this.silenceMs.value, this.lookups.value] = [null, null, null];
    this.#writtenAtMs = Date.now();
    this.#context.run(async () => {
      try {
        await this.#context.runConcurrently(ORDER_COUNT / BATCH_SIZE, (batch) =>
          this.#writeBatch(batch, run),
        );
        this.phase.value = "checking";
        const intact = countIntact(await this.#readAll(), run);
        // The first orders may have expired while the page was hidden, so the count is meaningless.
        if (performance.now() - startMs > ORDER_TTL_MS) return;
        [this.lost.value, this.phase.value] = [ORDER_COUNT - intact, "checked"];
      } finally {
        if (this.isBusy) this.phase.value = "stopped";
      }
    });
  }

  async killWhileWriting(): Promise<void> {
    const { faults, pause, trace } = this.#context;
    while (this.isBusy && this.acknowledged.value >= KILL_RANGE_END) await pause(POLL_INTERVAL_MS);
    this.write();
    while (this.isBusy && this.acknowledged.value < KILL_RANGE_START) await pause(POLL_INTERVAL_MS);
    trace.mark("Worker killed", "bad");
    await faults?.harm("worker", "crash");
    [this.wasKilled.value, this.silenceMs.value] = [true, null];
  }

  /** Looks up present and missing keys. It first rewrites the orders if they are incomplete or will soon expire. */
  async lookUp(): Promise<void> {
    const isOld = Date.now() - this.#writtenAtMs > ORDER_TTL_MS / 2;
    if (isOld || this.phase.value === "stopped") this.write();
    while (this.isBusy) await this.#context.pause(POLL_INTERVAL_MS);
    const present = await this.#lookUpKeys(PRESENT_KEYS);
    const missing = await this.#lookUpKeys(MISSING_KEYS);
    if (this.phase.value === "checked") this.lookups.value = { present, missing };
  }

  async #lookUpKeys(keys: readonly string[]): Promise<Lookups["present"]> {
    const [{ kv }, path] = [this.#context, this.#path];
    const readCounters = async () =>
      (await unwrap(kv.request("GET /bloom-sstable/stores/{store}/stats", { path }))).bloom;
    const request = { path, body: { keys } };
    const before = await readCounters();
    const { items } = await unwrap(kv.request("POST /bloom-sstable/stores/{store}/mget", request));
    const found = items.filter(({ status }) => status === 200).length;
    return { found, ...countTableReads({ before, after: await readCounters() }) };
  }

  async #writeBatch(batch: number, run: number): Promise<void> {
    const { kv, withRetries, trace } = this.#context;
    const operations = Array.from({ length: BATCH_SIZE }, (_, index) => {
      return { put: { ...buildOrder(batch * BATCH_SIZE + index, run), ttlMs: ORDER_TTL_MS } };
    });
    const batchRequest = { path: this.#path, body: { operations }, idempotencyKey: newId() };
    await unwrap(
      withRetries(() => kv.request("POST /bloom-sstable/stores/{store}/batch", batchRequest)),
    );
    const sinceMs = performance.now() - (trace.ticksOf("orders").at(-1)?.atMs ?? 0);
    if (this.wasKilled.value) this.silenceMs.value ??= sinceMs;
    trace.tick("orders", "var(--c1)");
    this.acknowledged.value += BATCH_SIZE;
  }

  async #readAll(cursor = ""): Promise<readonly StoredOrder[]> {
    const { kv, withRetries } = this.#context;
    const request = { path: this.#path, query: { limit: 1_000, cursor } };
    const list = () => kv.request("GET /bloom-sstable/stores/{store}/keys", request);
    const { items, cursor: next } = await unwrap(withRetries(list));
    return next === null ? items : [...items, ...(await this.#readAll(next))];
  }

  /** Polls the statistics, and records flushes and compactions in the timeline. */
  async #pollStats(): Promise<void> {
    const { kv, trace } = this.#context;
    const countTables = ({ levels }: StoreStats) => levels[0]?.tables ?? 0;
    const before = this.stats.value;
    if (!this.isBusy && before?.immutableBytes === 0 && countTables(before) < COMPACTION_TABLES)
      return;
    const request = { path: this.#path, deadlineMs: 1_000 };
    const { data } = await kv.request("GET /bloom-sstable/stores/{store}/stats", request);
    if (data === undefined) return;
    this.stats.value = data;
    this.memoryBytesMax.value = Math.max(this.memoryBytesMax.value, data.ledgerBytes);
    if (before && countTables(data) > countTables(before)) trace.tick("new table", "var(--c2)");
    if (before && data.compactions > before.compactions) trace.tick("merge", "var(--c3)");
  }
}
