/**
 * @module
 * The store of a limiter without Redis. The class is a shell: `operations.ts` decides, `rows.ts` stores.
 *
 * No count is held in memory, and the platform holds a reply back until its rows are durable, so an eviction changes no
 * result. Counting in memory and writing periodically would be cheaper, but an eviction would then allow or reject too
 * much.
 *
 * Each step of `shared/protocols/rate-limiting/store-operations.ts` also exists as a Lua script in
 * `functions/rate-limiting/redis/`. Change both: `npm test -- stores/parity` sends them the same random calls.
 *
 * What is written:
 *
 * - An allowed check writes its key's row once, however many policies it has.
 * - A rejected check writes nothing, unless the policy has changed or the clock has stepped back.
 * - A check whose keys are in several Durable Objects writes twice for each key that has room, even if it is rejected.
 * - A settlement, a reset and a policy change also write a row with their result (`idempotency.ts`).
 */
import { DurableObject } from "cloudflare:workers";
import { exportedNamespace } from "../../shared/config/exported-objects.ts";
import type { WorkerEnv } from "../../shared/config/read-binding.ts";
import { isStorageFull } from "../../shared/kernel/errors.ts";
import type {
  CallOf,
  GuessedStep,
  ReplyOf,
  StepName,
  VerifiedReply,
} from "../../shared/protocols/rate-limiting/store-operations.ts";
import { registerExportedClass } from "../binding-fallback.ts";
import { setAlarm, wakeBy } from "../set-alarm.ts";
import { type RunStep, runIfExpected } from "./expected-policy.ts";
import { STEPS } from "./operations.ts";
import { hasPolicies } from "./policies.ts";
import { createRows, Rows, sweep } from "./rows.ts";
import { addTenant, listTenants, type RegistryStub, registerTenant } from "./tenant-registry.ts";

/**
 * The delay between a write and the sweep of expired rows. Each deletion is billed as a written row, and the delay
 * avoids that cost for keys that are used again before the sweep.
 */
const SWEEP_DELAY_MS = 3_600_000;
/**
 * A sweep reads every row, so a quiet object with many rows waits longer: `SWEEP_DELAY_MS` for each this many bytes, up
 * to a day.
 */
const BYTES_PER_SWEEP_DELAY = 32 * 1_024;
const SWEEP_DELAY_MS_MAX = 24 * SWEEP_DELAY_MS;
/** An object that has written this often is busy, and sweeps after `SWEEP_DELAY_MS` whatever its size. */
const BUSY_WRITES = 5_000;

/** The minimum interval between sweeps while the storage is full and calls keep failing. A sweep reads every row. */
const STORAGE_FULL_SWEEP_INTERVAL_MS = 60_000;

const BINDING = "LIMIT_COUNTER";

interface Peers {
  getByName(name: string): RegistryStub & { readonly perform: RunStep };
}

registerExportedClass("LimitCounter");

/** Holds the counters of rate limits that do not use Redis. Bind it as `LIMIT_COUNTER`. */
export class LimitCounter<Env extends WorkerEnv = WorkerEnv> extends DurableObject<Env> {
  /** Counts writes since the last sweep, or since the object started. */
  #writes = 0;
  #nextFullSweepMs = 0;
  #hasTriedToRegister = false;

  constructor(ctx: DurableObjectState, env: Env) {
    super(ctx, env);
    createRows(ctx.storage.sql);
  }

  async perform<Name extends StepName>(step: Name, call: CallOf<Name>): Promise<ReplyOf<Name>> {
    // Before the policy is stored, so that no backup can miss it.
    if (step === "writePolicy") await registerTenant(this.ctx, this.#peers());
    const { storage } = this.ctx;
    const nowMs = Date.now();
    const rows = new Rows(storage.sql, nowMs);
    const reply = STEPS[step]({ rows, nowMs }, call);
    if (step === "policyTexts" || step === "readPolicies") this.#registerEarlierPolicies(rows);
    if (this.#save(rows, nowMs)) await this.#scheduleSweep(nowMs);
    return reply;
  }

  /**
   * Runs a check if the stored policy matches the policy that the Worker expects. The policies are in another object,
   * which is usually much closer to this object than to the Worker. Returns null if this object cannot reach its peers.
   */
  async performIfExpected<Name extends StepName>(
    guessedStep: GuessedStep<Name>,
  ): Promise<VerifiedReply<Name> | null> {
    const peers = this.#peers();
    if (peers === undefined) return null;
    return await runIfExpected(guessedStep, {
      policies: (step, call) => peers.getByName(guessedStep.policiesObject).perform(step, call),
      counts: (step, call) => this.perform(step, call),
    });
  }

  /** Adds a tenant to the registry of those that have stored a policy. */
  addTenant(tenant: string): Promise<void> {
    return addTenant(this.ctx.storage, tenant);
  }

  /** Returns a page of that registry. */
  listTenants(after: string): Promise<string[]> {
    return listTenants(this.ctx.storage, after);
  }

  /** Deletes expired rows an hour or more after a write. When idle, it fires once more, after the last row expires. */
  override async alarm(): Promise<void> {
    this.#writes = 0;
    const atMs = sweep(this.ctx.storage.sql, Date.now());
    if (atMs !== null) await setAlarm(this.ctx.storage, atMs);
  }

  #peers(): Peers | undefined {
    return exportedNamespace<Peers>(BINDING) ?? Reflect.get<WorkerEnv, string>(this.env, BINDING);
  }

  /** Policies from before format 22 are registered when they are read. A failure is retried after the next wake-up. */
  #registerEarlierPolicies(rows: Rows): void {
    if (this.#hasTriedToRegister || !hasPolicies(rows)) return;
    this.#hasTriedToRegister = true;
    this.ctx.waitUntil(registerTenant(this.ctx, this.#peers()));
  }

  async #scheduleSweep(nowMs: number): Promise<void> {
    const { storage } = this.ctx;
    if (this.#writes === 0) {
      const delayMs = Math.ceil(storage.sql.databaseSize / BYTES_PER_SWEEP_DELAY) * SWEEP_DELAY_MS;
      await wakeBy(storage, nowMs + Math.min(delayMs, SWEEP_DELAY_MS_MAX));
    }
    this.#writes += 1;
    if (this.#writes === BUSY_WRITES) await wakeBy(storage, nowMs + SWEEP_DELAY_MS);
  }

  /**
   * Saves the changed rows. If the storage is full, starts a sweep immediately, because the scheduled sweep may be as
   * late as the last row's expiry.
   */
  #save(rows: Rows, nowMs: number): boolean {
    const { storage } = this.ctx;
    try {
      return storage.transactionSync(() => rows.save());
    } catch (error) {
      if (isStorageFull(error) && nowMs >= this.#nextFullSweepMs) {
        this.#nextFullSweepMs = nowMs + STORAGE_FULL_SWEEP_INTERVAL_MS;
        this.ctx.waitUntil(wakeBy(storage, nowMs));
      }
      throw error;
    }
  }
}
