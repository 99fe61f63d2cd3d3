/** @module What the callers do in each pattern, and what the scenario's Worker responds with. */
import type { PatternId } from "../../../shared/patterns.ts";

/**
 * How an operation keeps its callers apart:
 *
 * - `optimistic`: it reads, writes conditionally, and starts over after a conflict.
 * - `lock`: callers queue.
 * - `atomic`: the store increments in one step, so no caller is rejected or waits.
 */
export type OperationKind = "optimistic" | "lock" | "atomic";

const UPDATE = { kind: "optimistic", description: "increments a counter with update" } as const;

/** Every operation adds 1 to a counter, so the same check finds lost updates in all of them. */
export const OPERATIONS = {
  "coordinator-ring": UPDATE,
  "quorum-consistency": UPDATE,
  "sharding-replica": UPDATE,
  "cache-aside": UPDATE,
  "bloom-sstable": UPDATE,
  "distributed-lock": { kind: "lock", description: "reads and writes a counter inside lock" },
  "rate-limiting": { kind: "atomic", description: "counts a request with check" },
  leaderboard: { kind: "atomic", description: "adds to one member's score with submit" },
} as const satisfies { [Id in PatternId]?: { kind: OperationKind; description: string } };

export type HotPattern = keyof typeof OPERATIONS;

/** What one row of the results measures. */
export interface Subject {
  readonly pattern: HotPattern;
  /** Replaces `update`. Only the sorted store has it. */
  readonly method?: "increment" | undefined;
  /** Whether each caller has an isolate of its own, where its updates cannot share a write with any others. */
  readonly isSpread?: boolean | undefined;
}

const INCREMENT = { kind: "atomic", description: "adds 1 with kv.store().increment" } as const;

export const operationOf = ({ pattern, method }: Subject) =>
  method ? INCREMENT : OPERATIONS[pattern];

/** Lists the pattern's main subject first. */
export function subjectsOf(pattern: HotPattern): Subject[] {
  if (OPERATIONS[pattern].kind !== "optimistic") return [{ pattern }];
  const methods: Subject[] = [{ pattern }];
  if (pattern === "bloom-sstable") methods.push({ pattern, method: "increment" });
  return methods.flatMap((subject) => [subject, { ...subject, isSpread: true }]);
}

/** Such as `bloom-sstable (increment, spread)`. */
export function subjectName({
  pattern,
  method,
  isSpread,
}: Omit<Subject, "pattern"> & { readonly pattern: PatternId }): string {
  const details = [method, isSpread && "spread"].filter(Boolean).join(", ");
  return details === "" ? pattern : `${pattern} (${details})`;
}

export const isHotPattern = (id: string): id is HotPattern => Object.hasOwn(OPERATIONS, id);

/** A turn with the lock, by the Worker's clock, which all isolates share. */
export interface Hold {
  readonly fence: number;
  readonly fromMs: number;
  readonly toMs: number;
}

/** The response to `POST /<pattern>/<key>/[method]`. `GET` returns the counter as a number. */
export interface CallReply {
  /** The counter after this call. Absent if the call failed. */
  readonly value?: number;
  /** How often the call started over. A rejected write counts for each call that shared it. */
  readonly rejections: number;
  readonly hold?: Hold;
  readonly error?: { readonly code: string; readonly mayHaveApplied: boolean };
}
