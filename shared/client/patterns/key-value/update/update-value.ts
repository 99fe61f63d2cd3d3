/**
 * @module
 * `update`: read, change, and write if the version is still the same.
 *
 * The waiting updates of one key in an isolate share a read and a write (`round.ts`). Each caller runs the loop below in its
 * own request, and does what the key's queue tells it to (`update-queue.ts`). Rounds of different isolates race.
 */
import { asRecord } from "../../../../kernel/as-record.ts";
import { boundedCache } from "../../../../kernel/bounded-cache.ts";
import { KEYS_MAX } from "../../../../kernel/wait-queue.ts";
import { UPDATE_RESEND_MS_MAX } from "../../../limits.ts";
import { KvError } from "../../../problem.ts";
import type { Content } from "../value-codec.ts";
import type { Caller, ConditionalWrite, Result, Round, StoredEntry } from "./round.ts";
import { UpdateQueue } from "./update-queue.ts";

/** One call of `update`. Its functions run only in its own request. */
export interface Update extends Pick<Caller, "sharing"> {
  /** Updates with the same name take turns. */
  readonly name: string;
  readonly signal: AbortSignal | undefined;
  readonly waitMsMax: number;
  read(): Promise<StoredEntry | null>;
  /** Decodes its own copy of the content, so that callers share no object. */
  change(content: Content | undefined): Promise<Result>;
  write(write: ConditionalWrite, signal: AbortSignal | undefined): Promise<unknown>;
}

export interface UpdateRuntime {
  clock(): number;
  random(): number;
  /** Resolves early if the signal is aborted. */
  pause(ms: number, signal: AbortSignal | undefined): Promise<void>;
  keepAlive<Value>(work: Promise<Value>): Promise<Value>;
  /** Whether the caller's own request has run out of subrequests. */
  isOwnLimit(error: KvError): boolean;
}

const queues = /* @__PURE__ */ boundedCache<UpdateQueue>({
  entriesMax: KEYS_MAX,
  ttlMs: Number.POSITIVE_INFINITY,
});

export async function updateValue(runtime: UpdateRuntime, update: Update): Promise<unknown> {
  const { clock } = runtime;
  const { name, signal, waitMsMax } = update;
  const queue = queues.get(name, 0) ?? new UpdateQueue();
  queues.set(name, queue, 0);
  const me = queue.enter(update.sharing, clock());
  /** The caller's own write for a group, while it is in flight. */
  let sharedWrite: Promise<void> | null = null;

  async function read(round: Round) {
    me.storeCalls += 1;
    const stored = await update.read().catch((error: unknown) => {
      if (asRecord(asRecord(error)["problem"])["storeDown"]) queue.storeDownAtMs = clock();
      throw error;
    });
    queue.lastMs.reading = clock() - round.sinceMs;
    round.open(stored, clock() + queue.gatherMs);
    await change(round);
  }

  async function change(round: Round) {
    const startedAtMs = clock();
    round.beginChange(me, startedAtMs);
    const result = await update.change(round.draft).catch((error: unknown) => ({ error }));
    me.changeMs = queue.lastMs.changing = clock() - startedAtMs;
    if (me.changeMs > queue.gatherMs) me.slowChangesMs += me.changeMs;
    round.endChange(me, result, clock());
  }

  async function write(round: Round) {
    me.storeCalls += 1;
    const conditional = round.beginWrite(me, clock());
    const isShared = round.members.size > 1;
    const send = async (writeSignal?: AbortSignal) => {
      try {
        await update.write(conditional, writeSignal);
        queue.lastMs.writing = clock() - round.sinceMs;
        round.succeed();
      } catch (error) {
        if (isShared && error instanceof KvError && runtime.isOwnLimit(error)) {
          round.failWriter(me, error);
        } else if (round.fail(error)) {
          queue.backOff(round, { nowMs: clock(), jitter: runtime.random() });
        }
      }
    };
    if (!isShared) return await send(signal);
    // The write outlives an abort. Meanwhile the caller keeps polling, which shows the others that its request is alive.
    sharedWrite = runtime.keepAlive(send()).finally(() => {
      sharedWrite = null;
    });
  }

  /** After `unknown`, a caller reads the key to learn the outcome, so its change must not be sent after that. */
  async function waitForResend(round: Round) {
    const endsAtMs = round.sinceMs + UPDATE_RESEND_MS_MAX + waitMsMax;
    while (round.step === "writing" && clock() < endsAtMs && !signal?.aborted)
      await runtime.pause(queue.gatherMs, signal);
  }

  try {
    while (!me.result) {
      signal?.throwIfAborted();
      const action = queue.nextAction(me, { nowMs: clock(), waitMsMax });
      if (action.kind === "sleep") {
        const paused = runtime.pause(action.ms, signal);
        await Promise.race([paused, sharedWrite ?? paused]);
      } else if (action.kind === "give_up") action.round.giveUp();
      else await { read, change, write }[action.kind](action.round);
    }
  } finally {
    queue.leave(me);
  }
  const { result, round } = me;
  if (round?.step === "writing") await waitForResend(round);
  if ("error" in result) throw result.error;
  return result.value;
}
