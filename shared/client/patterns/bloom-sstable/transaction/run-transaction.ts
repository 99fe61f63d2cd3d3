/**
 * @module
 * `transaction`: optimistic concurrency control (Kung and Robinson, 1981). The function reads with `mget` and writes to a
 * buffer, which one `batch` commits on the condition that no key it has read has changed.
 *
 * Invariants:
 * 1. The function never sees two states (`reads.ts`), so one that throws or writes nothing needs no further request.
 * 2. Once a read has failed, the attempt cannot commit or return, even if the function catches the error.
 * 3. The function runs again only after a conflict, and only if its commit has certainly had no effect. `batch` retries a
 *    lost response itself, and an outcome that stays unknown is thrown.
 */
import type { Service } from "../../../call/call.ts";
import { checkArguments } from "../../../methods/signature.ts";
import { mistake } from "../../../methods/unknown-options.ts";
import { pause } from "../../../platform/abortable.ts";
import { KvError, type Problem } from "../../../problem.ts";
import { TRANSACTION_SIGNATURES } from "../signatures.ts";
import { type ReadSnapshot, Reads } from "./reads.ts";
import type { Transaction, TransactionOptions } from "./transaction.ts";
import { type Commit, Writes } from "./writes.ts";

const ATTEMPTS_MAX = 20;
const PAUSE_MS_MIN = 10;
const PAUSE_MS_MAX = 2_000;
const PAUSE_GROWTH = 1.5;

/** The start of a field's path in `mget` and `batch`, and the call that supplied the field. */
const CALL_NAMES: readonly (readonly [path: RegExp, call: string])[] = [
  [/^body\.keys\.\d+/, "tx.get: the key"],
  [/^body\.operations\.\d+\.put\./, "tx.set: "],
  [/^body\.operations\.\d+\.delete\./, "tx.delete: "],
  [/^body\.increments\.\d+\./, "tx.increment: "],
  [/^body\.send\.\d+\./, "tx.send: "],
];

export interface TransactionStore {
  readonly readSnapshot: ReadSnapshot;
  readonly commit: (batch: Commit) => Promise<unknown>;
}

type Work<Result> = (tx: Transaction) => Result | Promise<Result>;

export async function runTransaction<Result>(
  service: Pick<Service, "clock" | "random" | "deadlineMs">,
  store: TransactionStore,
  work: Work<Result>,
  { deadlineMs = service.deadlineMs, signal }: TransactionOptions,
): Promise<Result> {
  const { clock, random } = service;
  const endsAtMs = clock() + deadlineMs;
  const readSnapshot: ReadSnapshot = (keys) => store.readSnapshot(keys).catch(rethrowRestated);
  for (let attempts = 1; ; attempts += 1) {
    signal?.throwIfAborted();
    const startedAtMs = clock();
    const reads = new Reads(readSnapshot, clock);
    const writes = new Writes(reads.entries);
    let changedKey: string | undefined;
    try {
      const result = await runAttempt(work, reads, writes);
      const batch = writes.toCommit(clock());
      changedKey = batch
        ? await store.commit(batch).then(() => undefined, conflictingKey)
        : undefined;
      if (changedKey === undefined) return result;
    } catch (error) {
      changedKey = reads.changedKey;
      if (changedKey === undefined) throw error;
    }
    // Attempts collide for as long as one takes, so the pause grows from that time.
    const spreadMs = Math.max(PAUSE_MS_MIN, clock() - startedAtMs) * PAUSE_GROWTH ** attempts;
    const leftMs = endsAtMs - clock();
    if (attempts === ATTEMPTS_MAX || !(leftMs > 0)) throw contended(changedKey, attempts);
    await pause(random() * Math.min(spreadMs, PAUSE_MS_MAX, leftMs), signal);
  }
}

/** Runs the function once. */
async function runAttempt<Result>(work: Work<Result>, reads: Reads, writes: Writes) {
  let pendingReads = 0;
  let failure: { readonly error: unknown } | undefined;
  let isOver = false;

  async function getMany(keys: readonly string[]): Promise<unknown[]> {
    // Taken now, so that a write after this call does not show in its result.
    const views = keys.map((key) => writes.viewOf(key));
    pendingReads += 1;
    try {
      await reads.load(keys.filter((key) => !writes.has(key)));
    } catch (error) {
      failure ??= { error };
      throw error;
    } finally {
      pendingReads -= 1;
    }
    return views.map((view) => view());
  }

  const methods: Record<string, (...given: never[]) => unknown> = {
    get: (key: string) => markHandled(getMany([key]).then(([value]) => value)),
    getMany: (keys: readonly string[]) => markHandled(getMany(keys)),
    set: writes.set.bind(writes),
    delete: writes.delete.bind(writes),
    increment: writes.increment.bind(writes),
    send: writes.send.bind(writes),
  };
  // Unlike `withChecks`, these throw at once, because nobody awaits a write.
  const checked = Object.entries(TRANSACTION_SIGNATURES).map(([name, rules]) => [
    name,
    (...given: never[]) => {
      // After a failure, a late call is no mistake: it can come from another branch of a `Promise.all`.
      if (isOver) throw failure ? failure.error : lateCall(name);
      return methods[name]?.(...checkArguments(`tx.${name}`, rules, given));
    },
  ]);
  try {
    const result = await work(Object.fromEntries(checked));
    if (failure) throw failure.error;
    if (pendingReads > 0)
      throw mistake("The transaction's function has returned before one of its reads. Await it.");
    return result;
  } catch (error) {
    failure ??= { error };
    throw error;
  } finally {
    isOver = true;
  }
}

/** A function may start two reads and then await each. If the first one throws, the second must not crash the process. */
function markHandled<Value>(read: Promise<Value>): Promise<Value> {
  read.catch(() => {});
  return read;
}

function lateCall(name: string): KvError {
  return mistake(
    `tx.${name} was called after the transaction's function had returned, and has no effect. Check for a missing await.`,
  );
}

/** Returns the key that made the commit fail, if the function can safely run again. Otherwise it throws. */
function conflictingKey(error: unknown): string {
  const isConflict = error instanceof KvError && error.code === "precondition_failed";
  if (isConflict && (error.outcome ?? "not_applied") === "not_applied")
    return error.problem.key ?? "";
  return rethrowRestated(error);
}

/** Restates the error of a request for a caller who never saw it, and cannot send it again with its idempotency key. */
function rethrowRestated(error: unknown): never {
  if (!(error instanceof KvError)) throw error;
  const { idempotencyKey: _, ...problem }: Problem = error.problem;
  if (problem.outcome === "unknown") {
    const detail = `The transaction may have been applied, so run it again only if it can tell that from what it reads. Its commit failed with: ${error.detail}`;
    throw new KvError({ ...problem, detail, retryable: false });
  }
  if (problem.code === "out_of_range") {
    const detail =
      "An increment would take the counter that problem.key names below min or above max, so the transaction changed nothing.";
    throw new KvError({ ...problem, detail });
  }
  const detail = CALL_NAMES.reduce(
    (text, [path, call]) => text.replace(path, call),
    problem.detail,
  );
  throw new KvError({ ...problem, detail });
}

function contended(key: string, attempts: number): KvError {
  const detail = `A key that the transaction reads has changed during each of its attempts (${attempts}), and problem.key names it. Change a busy key with update, or with tx.increment without reading it, and check that the function writes only through tx.`;
  const problem = { code: "contended", status: 503, retryable: true, detail, key };
  return new KvError({ ...problem, outcome: "not_applied" });
}
