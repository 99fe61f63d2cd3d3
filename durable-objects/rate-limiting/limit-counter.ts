/**
 * @module
 * The store of a limiter without Redis. The class is a shell: `operations.ts` decides, `rows.ts` stores.
 *
 * No count is in memory, and the platform holds a reply back until its rows are durable. So an eviction changes no
 * result.
 */
import { DurableObject } from "cloudflare:workers";
import type { WorkerEnv } from "../../shared/config/read-binding.ts";
import type {
  CallOf,
  ReplyOf,
  StepName,
} from "../../shared/protocols/rate-limiting/store-operations.ts";
import { needsNoBinding } from "../binding-fallback.ts";
import { wakeBy } from "../set-alarm.ts";
import { STEPS } from "./operations.ts";
import { createRows, Rows, sweep } from "./rows.ts";

/** How long after a write old rows are deleted. A deletion costs a written row, which a caller who comes back before saves. */
const SWEEP_AFTER_MS = 3_600_000;

needsNoBinding("LimitCounter");

export class LimitCounter extends DurableObject<WorkerEnv> {
  #isSweepPlanned = false;

  constructor(ctx: DurableObjectState, env: WorkerEnv) {
    super(ctx, env);
    createRows(ctx.storage.sql);
  }

  async run<Name extends StepName>(step: Name, call: CallOf<Name>): Promise<ReplyOf<Name>> {
    const { storage } = this.ctx;
    const nowMs = Date.now();
    const rows = new Rows(storage.sql, nowMs);
    const reply = STEPS[step]({ rows, nowMs }, call);
    if (storage.transactionSync(() => rows.save()) && !this.#isSweepPlanned) {
      await wakeBy(storage, nowMs + SWEEP_AFTER_MS);
      this.#isSweepPlanned = true;
    }
    return reply;
  }

  /** After the last write it rings an hour later, and again when the last row is over. */
  override async alarm(): Promise<void> {
    this.#isSweepPlanned = false;
    const atMs = sweep(this.ctx.storage.sql, Date.now());
    if (atMs !== null) await this.ctx.storage.setAlarm(atMs);
  }
}
