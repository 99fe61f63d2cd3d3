/**
 * @module
 * Returns a store to an earlier state with Cloudflare's point-in-time recovery, which replaces the whole database when
 * the object next starts. Nothing can be saved across that restart, and it swallows the response. So a rewind has two
 * steps: the caller makes a plan, exports the store, and then applies the plan.
 *
 * Invariants:
 * 1. The caller has the undo bookmark before anything changes, because the plan returns it.
 * 2. A plan is applied only if the store has had no write since, so neither the undo nor the export lacks one.
 * 3. A plan is saved after both of its bookmarks were taken. So a store that lacks the plan has been rewound, and no copy
 *    of the request rewinds it again, even after an undo.
 * 4. No call runs between scheduling the recovery and the restart, because its write would be acknowledged and lost.
 * 5. Nobody needs to call the store afterwards. It is registered and has an alarm beforehand.
 *
 * Everything else in the database goes back together with the keys: timers, unsent messages, idempotency records, fencing
 * tokens, and the markers of an import or a `destroy`. Ordinary calls never reach this module or its rows.
 */
import type { Expired } from "../../../shared/kernel/attempts.ts";
import type { Clock } from "../../../shared/kernel/time.ts";
import { setAlarm } from "../../set-alarm.ts";
import { findBookmarks, type NoHistory, type RewindTarget, sign, verify } from "./history.ts";

const PLAN_KEY = "rewind";
/** When a rewind last moved the store. That changes its keys, but makes its last write look older. */
const REWOUND_AT_KEY = "rewound-at";
/** How many plans a store remembers. It cannot tell what became of older ones. */
const PLANS_MAX = 100;
/** This alarm wakes the rewound store, whose own alarm the platform's scheduler does not know yet. */
const WAKE_MS = 2_000;

export interface RewindDeps {
  readonly ctx: DurableObjectState;
  readonly clock: Clock;
  /** Tables in R2 do not go back, and a rewound store would delete the current ones as orphans. */
  readonly hasBucket: boolean;
  /** The version of the last write, or null if damage has closed the store. */
  readonly sequence: () => number | null;
  /** When `destroy` was called, while its quarantine lasts. */
  readonly destroyedAtMs: () => number | undefined;
  /** When the store was last erased, however long ago: 0 if never, null if unknown. It takes a call to another object. */
  readonly erasedAtMs: () => Promise<number | null>;
  readonly register: () => Promise<void>;
}

interface SavedPlan {
  /** The times at which this plan and its predecessors were made, oldest first. Only the last one can be applied. */
  readonly ids: readonly number[];
  readonly sequence: number | null;
  readonly bookmark: string;
  /** Why the platform has rejected the bookmark. */
  readonly failure?: string;
}

export interface RewindRequest {
  readonly to: RewindTarget;
  readonly dryRun: boolean;
}

export type PlanResult =
  | {
      readonly kind: "planned";
      /** Null after a dry run. */
      readonly plan: string | null;
      readonly undo: string;
      readonly sequence: number | null;
      readonly rewoundAt: number | null;
      readonly erasedAt: number | null;
    }
  | { readonly kind: "has_bucket" | "destroyed" }
  | NoHistory;

/** What has become of a plan. */
export type PlanState =
  | { readonly kind: "pending"; readonly saved: SavedPlan }
  | { readonly kind: "rewound"; readonly sequence: number | null }
  | { readonly kind: "changed" | "unknown" | "foreign" }
  | { readonly kind: "no_history"; readonly cause: string };

export type ApplyResult =
  Exclude<PlanState, { readonly kind: "pending" }> | { readonly kind: "has_bucket" } | Expired;

export async function planRewind(
  deps: RewindDeps,
  { to, dryRun }: RewindRequest,
): Promise<PlanResult> {
  const { ctx, clock } = deps;
  if (deps.hasBucket) return { kind: "has_bucket" };
  const erasedAt = await deps.erasedAtMs();
  // Read before the bookmarks, so that a write which the undo bookmark may lack makes the plan fail.
  const sequence = deps.sequence();
  const bookmarks = await findBookmarks(ctx, to, clock());
  if (deps.destroyedAtMs() !== undefined) return { kind: "destroyed" };
  if (bookmarks.kind !== "found") return bookmarks;
  const rewoundAt = ctx.storage.kv.get<number>(REWOUND_AT_KEY) ?? null;
  const undo = sign(ctx, bookmarks.now);
  const result = { kind: "planned", undo, sequence, rewoundAt, erasedAt } as const;
  if (dryRun) return { ...result, plan: null };
  const earlier = ctx.storage.kv.get<SavedPlan>(PLAN_KEY)?.ids ?? [];
  const id = Math.max(clock(), (earlier.at(-1) ?? 0) + 1);
  const ids = [...earlier, id].slice(-PLANS_MAX);
  ctx.storage.kv.put<SavedPlan>(PLAN_KEY, { ids, sequence, bookmark: bookmarks.target });
  return { ...result, plan: sign(ctx, String(id)) };
}

const idOf = ({ ctx }: RewindDeps, plan: string) => Number(verify(ctx, plan) ?? Number.NaN);

export async function getPlanState(deps: RewindDeps, plan: string): Promise<PlanState> {
  const state = readPlanState(deps, plan);
  // After its quarantine, only the list of erased stores knows of a `destroy`.
  const isHidden = state.kind === "rewound" && ((await deps.erasedAtMs()) ?? 0) >= idOf(deps, plan);
  return isHidden ? { kind: "unknown" } : state;
}

function readPlanState(deps: RewindDeps, plan: string): PlanState {
  const id = idOf(deps, plan);
  if (!Number.isSafeInteger(id)) return { kind: "foreign" };
  // `destroy` also removes the plans.
  if ((deps.destroyedAtMs() ?? 0) >= id) return { kind: "unknown" };
  const saved = deps.ctx.storage.kv.get<SavedPlan>(PLAN_KEY);
  const sequence = deps.sequence();
  if (!saved?.ids.includes(id)) {
    const isForgotten = saved?.ids.length === PLANS_MAX && saved.ids.every((other) => other > id);
    return isForgotten ? { kind: "unknown" } : { kind: "rewound", sequence };
  }
  if (saved.ids.at(-1) !== id) return { kind: "changed" };
  if (saved.failure !== undefined) return { kind: "no_history", cause: saved.failure };
  return saved.sequence === sequence ? { kind: "pending", saved } : { kind: "changed" };
}

/** The call that applies the plan fails, because the object restarts. Its retry reports the result. */
export async function applyRewind(
  deps: RewindDeps,
  plan: string,
  expiresAtMs: number,
): Promise<ApplyResult> {
  const { ctx, clock } = deps;
  const { storage } = ctx;
  const before = await getPlanState(deps, plan);
  // Nothing is stored in an empty object, which may be a destroyed store.
  if (before.kind === "rewound" && deps.sequence() !== 0) storage.kv.put(REWOUND_AT_KEY, clock());
  if (before.kind !== "pending") return before;
  if (deps.hasBucket) return { kind: "has_bucket" };
  // A store that comes back from before a `destroy` believes that it is still registered.
  await deps.register();
  return await ctx.blockConcurrencyWhile(async () => {
    const state = readPlanState(deps, plan);
    if (state.kind !== "pending") return state;
    if (clock() > expiresAtMs) return { kind: "expired", storeNowMs: clock() };
    await setAlarm(storage, clock() + WAKE_MS);
    await storage.onNextSessionRestoreBookmark(state.saved.bookmark).catch((error: unknown) => {
      // The recovery may be scheduled all the same, and would strike at the next eviction. So restart in either case.
      storage.kv.put<SavedPlan>(PLAN_KEY, { ...state.saved, failure: String(error) });
    });
    // `abort` drops what is not on disk yet.
    await storage.sync();
    ctx.abort(`The store ${ctx.id.name ?? ctx.id} is being rewound. This restart is expected.`);
    return { kind: "unknown" };
  });
}
