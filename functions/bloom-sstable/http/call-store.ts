import type { OrDamaged } from "../../../durable-objects/bloom-sstable/sstable-store.ts";
import type { StoreWritten } from "../../../durable-objects/bloom-sstable/write-types.ts";
import { attemptWrite } from "../../../shared/kernel/attempts.ts";
import { exponentialDelayMs } from "../../../shared/kernel/backoff.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { Call } from "../../http/endpoint.ts";
import type { WriteOutcome } from "../../http/key-value/routes.ts";
import type { Refusal } from "../../http/problems/problem.ts";
import { askStore, CorruptStore, type SstableStoreStub, type StoreRef } from "../store-calls.ts";
import { refuse, stalled } from "./problems.ts";

export type StoreCall = Call<{ readonly store: string }>;

/** The store in the path of a request. */
export function storeOf(call: StoreCall): StoreRef {
  return { tenant: call.principal.tenant, store: call.params.store };
}

/** Makes one call to that store. @throws CorruptStore, UpstreamError */
export function ask<Answer>(
  call: StoreCall,
  send: (stub: SstableStoreStub) => Promise<OrDamaged<Answer>>,
  { timeoutMs }: { readonly timeoutMs?: number } = {},
): Promise<Answer> {
  const outcome = call.spec.mutates ? "unknown" : "not_applied";
  const bound = timeoutMs === undefined ? {} : { timeoutMs };
  const of = storeOf(call);
  call.deps.isolate.metrics.note({ kind: "store", of: `${of.tenant}/${of.store}` });
  return askStore(call.deps, of, { outcome, ...bound }, send);
}

/** Replies that say that this attempt of a write was not applied. */
const TURNED_AWAY: ReadonlySet<string> = new Set(["stalled", "full", "too_many_ops", "outdated"]);

/** `outdated`: the object runs an earlier version, which does not have the method. */
type WriteResult = StoreWritten | { readonly kind: "outdated" };

type SendWrite = (stub: SstableStoreStub, expiresAtMs: number) => Promise<OrDamaged<WriteResult>>;

/** The pauses before a stalled write is sent again. */
const STALL_BACKOFF = { firstMs: 10, maxMs: 250 };
/** With less time left, a stalled write is not sent again: a timeout would turn `not_applied` into `unknown`. */
const RESEND_MS_MIN = 500;

/** Sends a write until the store says whether it was applied. It waits out a stall for as long as the deadline allows. */
export async function writeUntilKnown(
  call: StoreCall,
  send: SendWrite,
): Promise<WriteOutcome | Refusal> {
  const { deadline, sleep, random } = call.deps.attempts;
  for (let stalls = 0; ; stalls += 1) {
    const { reply, wasAmbiguous } = await sendUntilAnswered(call, send);
    if (reply.kind === "outdated") return refuse("outdated_object");
    if (reply.kind === "full") return refuse("store_full");
    if (reply.kind === "too_many_ops") return refuse("too_many_ops");
    if (reply.kind === "refused") {
      // An object of an earlier version does not say whether it may have forgotten a write.
      return wasAmbiguous ? { kind: "ambiguous" } : { mayHaveForgotten: true, ...reply };
    }
    if (reply.kind !== "stalled") return reply;
    const pauseMs = exponentialDelayMs(stalls, STALL_BACKOFF) * (0.5 + random() / 2);
    // Damage stops the compactions until an operator steps in.
    const canEnd = reply.damage === null && deadline.remainingMs() >= pauseMs + RESEND_MS_MIN;
    if (!canEnd) return stalled(reply);
    await sleep(pauseMs);
  }
}

/**
 * Returns a rejection only if it concerns the first attempt. When the store rejects a later one, an earlier attempt may
 * still have been applied, so the write is sent again.
 */
function sendUntilAnswered(call: StoreCall, send: SendWrite) {
  const dependency = "durable-object";
  let sent = 0;
  return attemptWrite(dependency, call.deps.attempts, async (attempt) => {
    sent += 1;
    const isFirst = sent === 1;
    try {
      const answer = await ask(call, (stub) => send(stub, attempt.expiresAtMs), attempt);
      if (isFirst || !TURNED_AWAY.has(answer.kind)) return answer;
    } catch (error) {
      if (isFirst || !(error instanceof CorruptStore)) throw error;
    }
    throw new UpstreamError({ dependency, fault: "refused", outcome: "not_applied" });
  });
}
