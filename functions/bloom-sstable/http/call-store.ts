import type { OrDamaged } from "../../../durable-objects/bloom-sstable/sstable-store.ts";
import type { StoreWritten } from "../../../durable-objects/bloom-sstable/write-types.ts";
import { attemptWrite } from "../../../shared/kernel/attempts.ts";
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

/**
 * Sends a write until the store says whether it was applied. When the store rejects the first attempt, the caller hears
 * that at once. When it rejects a later one, an earlier attempt may still have been applied, so the write is sent
 * again.
 */
export async function writeUntilKnown(
  call: StoreCall,
  send: (stub: SstableStoreStub, expiresAtMs: number) => Promise<OrDamaged<WriteResult>>,
): Promise<WriteOutcome | Refusal> {
  const dependency = "durable-object";
  let sent = 0;
  const { reply, wasAmbiguous } = await attemptWrite(
    dependency,
    call.deps.attempts,
    async (attempt) => {
      sent += 1;
      const isFirst = sent === 1;
      try {
        const answer = await ask(call, (stub) => send(stub, attempt.expiresAtMs), attempt);
        if (isFirst || !TURNED_AWAY.has(answer.kind)) return answer;
      } catch (error) {
        if (isFirst || !(error instanceof CorruptStore)) throw error;
      }
      throw new UpstreamError({ dependency, fault: "refused", outcome: "not_applied" });
    },
  );
  if (reply.kind === "stalled") return stalled(reply);
  if (reply.kind === "outdated") return refuse("outdated_object");
  if (reply.kind === "full") return refuse("store_full");
  if (reply.kind === "too_many_ops") return refuse("too_many_ops");
  if (reply.kind !== "refused") return reply;
  // An object of an earlier version does not say whether it may have forgotten a write.
  return wasAmbiguous ? { kind: "ambiguous" } : { mayHaveForgotten: true, ...reply };
}
