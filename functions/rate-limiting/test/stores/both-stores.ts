/**
 * @module
 * Runs the tests of the limiter's guarantees on Redis and on Durable Objects.
 */
import { it, type TestContext } from "vitest";
import {
  type RunStep,
  runIfExpected,
} from "../../../../durable-objects/rate-limiting/expected-policy.ts";
import { STEPS } from "../../../../durable-objects/rate-limiting/operations.ts";
import { createRows, Rows } from "../../../../durable-objects/rate-limiting/rows.ts";
import { type MemorySql, memorySql } from "../../../../local/testing/stores/memory-sql.ts";
import { countRoundTrips } from "../../../../local/testing/stores/store-costs.ts";
import type { TestRedis } from "../../../../local/testing/stores/stores.ts";
import { createObjectLookup, type ObjectLookup } from "../../../runtime/durable-object-call.ts";
import type { LimitCounterStub } from "../../durable-object/object-store.ts";
import { type ConnectionOptions, storeOverride } from "../fixture.ts";

/** Defines one test that runs on Redis and on Durable Objects. */
export function itOnBothStores(name: string, test: (context: TestContext) => Promise<void>): void {
  it(`${name} (Redis)`, (context) => test(context));
  it(`${name} (objects)`, async (context) => {
    storeOverride.objects = new TestObjects();
    context.onTestFinished(() => {
      storeOverride.objects = null;
    });
    await test(context);
  });
}

/** The number of requests that have reached the current test's store. */
export async function roundTrips(redis: TestRedis, work: () => Promise<unknown>): Promise<number> {
  const spent = storeOverride.objects?.spent;
  if (spent === undefined) return await countRoundTrips(redis, work);
  const before = spent.calls;
  await work();
  return spent.calls - before;
}

/** The steps of `LimitCounter` on a real SQLite. Only the rows outlive a call, as if the object were killed after each. */
export class TestObjects {
  /** The number of calls that have arrived, and of those that have written a row. */
  readonly spent = { calls: 0, writes: 0 };
  isFull = false;
  readonly #storage = new Map<string, MemorySql>();

  lookup(way: ConnectionOptions): ObjectLookup {
    return createObjectLookup(this.bindings(way));
  }

  /** For the `env` of a Worker. */
  bindings(way: ConnectionOptions = {}): object {
    const runIn =
      (name: string): RunStep =>
      async (step, call) => {
        const rows = new Rows(this.sqlOf(name), Date.now());
        const nowMs = (way.storeClock ?? Date.now)();
        const reply = STEPS[step]({ rows, nowMs }, structuredClone(call));
        if (this.isFull) throw new Error("Exceeded allowed rows in Durable Objects free tier.");
        if (rows.save()) this.spent.writes += 1;
        return reply;
      };
    const carry = <Reply>(step: string, work: () => Promise<Reply>) => {
      const send = () => {
        this.spent.calls += 1;
        return work();
      };
      const options = { timeoutMs: 60_000, isRead: step === "readPolicies" };
      return way.carry?.("durable-object", send, options) ?? send();
    };
    const getByName = (name: string): LimitCounterStub => ({
      perform: (step, call) => carry(step, () => runIn(name)(step, call)),
      performIfExpected: (guessed) =>
        carry(guessed.step, () =>
          runIfExpected(guessed, { policies: runIn(guessed.policiesObject), counts: runIn(name) }),
        ),
    });
    return { LIMIT_COUNTER: { getByName } };
  }

  /** The names of all stored levels, counters and buckets. */
  entryNames(): string[] {
    return [...this.#storage.values()]
      .flatMap((sql) => new Rows(sql, Date.now()).keysAfter("", Number.MAX_SAFE_INTEGER))
      .flatMap(([, row]) => row.entries.map(([name]) => name));
  }

  sqlOf(name: string): MemorySql {
    const known = this.#storage.get(name);
    if (known !== undefined) return known;
    const sql = memorySql();
    createRows(sql);
    this.#storage.set(name, sql);
    return sql;
  }
}
