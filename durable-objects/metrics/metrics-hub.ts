/**
 * @module
 * The Durable Object that aggregates the metrics of all isolates. The class is a thin shell: `ledger.ts` sums,
 * `health-state.ts` evaluates health, and `ledger-rows.ts` persists.
 *
 * Isolates count in memory and deliver numbered batches after a response has been sent (`functions/http/metrics/`), so
 * no request waits for the hub. The hub never calls a store itself. It handles a few hundred deliveries a second, which
 * is enough for over a thousand busy isolates.
 *
 * A count is added at most once. An isolate that is stopped loses the counts of its last 5 seconds. A restart of the
 * hub loses nothing, because isolates resend what was not stored. If both happen together, up to a minute of counts is
 * lost. Batches that an isolate drops appear in `edge_kv_events_total{pattern="metrics",event="batches_lost"}`. Without
 * the `METRICS_HUB` binding, `/metrics` and `/health/ready` return 503, and everything else works.
 *
 * The hub sets no alarm and no timer. An alarm costs a written row, and memory is evicted before it fires. A timer
 * would keep the hub billed all day: 11,059 of the Free plan's 13,000 GB-s. Instead, the hub persists when it is
 * called, and an isolate keeps calling until its counts are stored.
 */
import { DurableObject } from "cloudflare:workers";
import type { WorkerEnv } from "../../shared/config/read-binding.ts";
import type {
  HealthQuery,
  HealthSnapshot,
  Report,
} from "../../shared/protocols/metrics/health-signals.ts";
import type { Batch, Totals } from "../../shared/protocols/metrics/totals.ts";
import { Ledger } from "./ledger.ts";
import { createLedgerRows, readLedger, writeLedger } from "./ledger-rows.ts";
import { dropSubjectRows, mergeSubjectRows } from "./migrations.ts";

/** How long batches may remain only in memory while isolates keep delivering. */
const PERSIST_INTERVAL_MS = 60_000;

/** Sums the metrics of all isolates for `monitoring()`. Bind it as `METRICS_HUB`. */
export class MetricsHub<Env extends WorkerEnv = WorkerEnv> extends DurableObject<Env> {
  readonly #ledger: Ledger;
  #isStored: boolean;
  #storedAtMs = 0;

  constructor(ctx: DurableObjectState, env: Env) {
    super(ctx, env);
    const { sql } = ctx.storage;
    createLedgerRows(sql);
    this.#ledger = new Ledger(readLedger(sql));
    this.#isStored = !mergeSubjectRows(sql, this.#ledger, Date.now());
  }

  /**
   * Adds the new batches, and ignores replayed ones. Stores them before returning, unless `canWait` is set and the last
   * write was less than `PERSIST_INTERVAL_MS` ago.
   *
   * @returns the sequence number of the isolate's last stored batch
   */
  async add(batch: Batch): Promise<number> {
    const nowMs = Date.now();
    if (this.#ledger.add(batch, nowMs)) this.#isStored = false;
    const isDue = batch.canWait !== true || nowMs - this.#storedAtMs >= PERSIST_INTERVAL_MS;
    if (isDue && !this.#isStored) this.#persist(nowMs);
    return this.#ledger.lastStoredSequence(batch.source);
  }

  async read(): Promise<Totals> {
    return this.#ledger.totals;
  }

  /**
   * Returns the health that requests have observed, and which store probes the caller should run. Includes the totals
   * if `showsGauges` is set.
   */
  async check(query: HealthQuery): Promise<HealthSnapshot & { readonly totals: Totals }> {
    await this.ping();
    const nowMs = Date.now();
    const snapshot = this.#ledger.watch.evaluate(query, nowMs);
    // Persist the probe assignment, or the same probe would be assigned again after a restart.
    if (snapshot.marker !== null || snapshot.survey !== null) this.#persist(nowMs);
    return { ...snapshot, totals: query.showsGauges ? this.#ledger.totals : {} };
  }

  /** Records the results of a probe that `check` assigned. */
  async report(report: Report): Promise<void> {
    const nowMs = Date.now();
    this.#ledger.watch.report(report, nowMs);
    this.#persist(nowMs);
  }

  /** Resolves if the object and its storage are available. */
  async ping(): Promise<void> {
    this.ctx.storage.sql.exec("SELECT 1 FROM ledger LIMIT 1");
  }

  #persist(nowMs: number): void {
    const { storage } = this.ctx;
    this.#ledger.store(nowMs, (text) =>
      storage.transactionSync(() => {
        writeLedger(storage.sql, text);
        dropSubjectRows(storage.sql);
      }),
    );
    this.#isStored = true;
    this.#storedAtMs = nowMs;
  }
}
