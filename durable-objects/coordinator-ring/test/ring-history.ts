import type { History } from "../../../shared/histories/history.ts";
import type { KeyValueCall, KeyValueResult } from "../../../shared/histories/register-model.ts";
import type { RingWriteResult } from "../../../shared/protocols/coordinator-ring/write.ts";

export type RingHistory = History<KeyValueCall, KeyValueResult>;

/** A simulation that has ended. */
export interface FinishedSimulation {
  readonly history: RingHistory;
  readonly epochs: number;
  /** How often a node went back in time, and how often the coordinator learned of it. */
  readonly rollbacks: { readonly caused: number; readonly detected: number };
  /** Retried writes whose result differed from the original. */
  readonly contradictions: readonly string[];
  /** After the failures ended, the partition reached its target nodes, and they all have the same data. */
  readonly isSettled: boolean;
}

/** Adds a write's result to the history. Returns the version in that result, if there is one. */
export function recordWriteResult(
  pending: ReturnType<RingHistory["begin"]>,
  written: RingWriteResult["written"],
): string | null {
  if (written.kind === "written") {
    const { version, isCreated } = written;
    pending.ended({ kind: "done", version, created: isCreated });
    return version;
  }
  if (written.kind === "deleted") pending.ended({ kind: "done" });
  else if (written.kind === "refused") {
    const { version } = written;
    pending.ended({ kind: "refused", record: version === null ? null : { version } });
  } else if (written.kind === "ambiguous") pending.unknown();
  else pending.notApplied();
  return null;
}
