/**
 * @module
 * Runs a migration phase by phase. No slot enters a phase before all slots have finished the previous one, so the phase
 * shows an operator what can still be undone.
 *
 * Every decision is based on stored rows, so this code may be interrupted at any point and the next call resumes.
 */

import { isUpstreamSubrequestLimit, UpstreamError } from "../../shared/kernel/errors.ts";
import {
  MAP_TTL_MS,
  WRITE_ATTEMPT_MS_MAX,
} from "../../shared/protocols/sharding-replica/shard-map.ts";
import { isFull } from "../../shared/redis/even-if-full.ts";
import { cutOver, unfenceSource } from "./cutover.ts";
import {
  clearNonOwnerCopy,
  clearSlots,
  copy,
  loadMoves,
  type MoveContext,
  prepare,
  type SlotBatch,
  verify,
} from "./move-slots.ts";
import { canBeUndone, type MigrationPhase, type Move, type MoveStep } from "./rows.ts";

/** Number of slots that move together in one batch. They share a single write pause during cutover. */
const BATCH_SLOTS = 16;
/** Number of batches that move concurrently. Each batch makes one or two calls at a time. */
const BATCH_CONCURRENCY = 3;

/**
 * If the copies of a slot differ more often than this, copying again will not help, and the migration is rolled back.
 */
const RESTARTS_MAX = 5;

/**
 * Delay after the last cutover before the old copies are deleted, or before slots switch back to their previous owner.
 * By then, no Worker has a map that names the source, and no write to the source is still in flight.
 */
export const ROLLBACK_MS = MAP_TTL_MS + WRITE_ATTEMPT_MS_MAX;

export interface MigrationContext extends MoveContext {
  /**
   * Returns false if another task is waiting for the directory or time has run out. No further batch is then started.
   */
  readonly mayContinue: () => boolean;
  /** Adds a notice for the operator to the running migration's status and to the log. */
  readonly notify: (text: string) => void;
}

/**
 * Advances the migration as far as possible. Returns the milliseconds until more work is due, or null if everything is
 * done.
 */
export async function migrate(context: MigrationContext): Promise<number | null> {
  const { rows, clock, mayContinue, notify } = context;
  for (;;) {
    const migration = rows.runningMigration();
    if (migration === null) return null;
    const { id, phase } = migration;
    const shouldContinue = () => mayContinue() && rows.migration(id)?.phase === phase;
    const findFailedMove = () =>
      canBeUndone(phase) ? rows.moves().find(hasExceededRestarts) : undefined;
    while (
      shouldContinue() &&
      !findFailedMove() &&
      (await runNextSteps(context, phase, shouldContinue))
    );
    if (!mayContinue()) return 0;
    const move = findFailedMove();
    if (move !== undefined) {
      notify(
        `The migration gave up, because the copy of slot ${move.slot} on shard ${move.target} differed from shard ${move.source} ${move.restarts} times. Check that neither database evicts keys and that no other program changes them, then start the migration again.`,
      );
      rows.setPhase(id, phase, "rolling_back");
    }
    if (phase === "verifying" || phase === "switching") {
      const switchedAtMs = rows.migration(id)?.switchedAtMs ?? 0;
      const waitMs = switchedAtMs + ROLLBACK_MS - clock();
      if (waitMs > 0 && rows.migration(id)?.phase === phase) return waitMs;
    }
    rows.setPhase(id, phase, NEXT_PHASE[phase]);
  }
}

function hasExceededRestarts({ restarts }: Move): boolean {
  return restarts > RESTARTS_MAX;
}

const NEXT_PHASE: Readonly<Record<MigrationPhase, MigrationPhase>> = {
  dual: "copying",
  copying: "verifying",
  verifying: "switching",
  switching: "cleaning",
  cleaning: "done",
  done: "done",
  rolling_back: "rolled_back",
  rolled_back: "rolled_back",
};

type StepAction = (moveContext: MigrationContext, batch: SlotBatch) => Promise<void>;
type Steps = Partial<Readonly<Record<MoveStep, StepAction>>>;

const copyOnce: StepAction = async (moveContext, batch) => {
  await copy(moveContext, batch);
  for (const slot of batch.slots) {
    const move = moveContext.rows.move(slot);
    if (move?.step === "copying") moveContext.rows.saveMove({ ...move, step: "copied" });
  }
};

const deleteSourceCopy: StepAction = async (moveContext, { source, target, slots }) => {
  await clearNonOwnerCopy(moveContext, { owner: target, other: source, slots });
  for (const slot of slots) moveContext.rows.endMove(slot);
};

/**
 * Deletes the copy on a target that owns none of the slots. If the target does not respond, its next import deletes the
 * copy.
 */
const discardCopy: StepAction = async (moveContext, { target, slots }) => {
  try {
    await clearSlots(moveContext, target, slots);
  } catch (error) {
    if (!(error instanceof UpstreamError) || isUpstreamSubrequestLimit(error)) throw error;
    if (loadMoves(moveContext.rows, slots).some(({ importEpoch }) => importEpoch > 0)) {
      moveContext.notify(
        `The rollback could not delete the copies on shard ${target}, because its database ${isFull(error) ? "is full and rejects even deletes" : "failed"}. They are never read, but take up space. To delete them, fix the database, then start the migration again and let it finish or roll it back.`,
      );
    }
  }
  for (const slot of slots) moveContext.rows.endMove(slot);
};

/**
 * Reverses the move of a switched slot. The data must be copied back, because only the target has the writes made since
 * the switch.
 */
const reverseMove: StepAction = async ({ rows }, { slots }) => {
  for (const slot of slots) {
    const move = rows.move(slot);
    if (move === null) continue;
    const { source, target } = move;
    rows.saveMove({ ...move, source: target, target: source, step: "planned", isBack: 1 });
  }
};

const STEPS_UNTIL_PREPARED: Steps = { planned: prepare };
const STEPS_UNTIL_COPIED: Steps = { ...STEPS_UNTIL_PREPARED, copying: copyOnce };
const STEPS_UNTIL_VERIFIED: Steps = { ...STEPS_UNTIL_COPIED, copied: verify };
const STEPS_UNTIL_SWITCHED: Steps = {
  ...STEPS_UNTIL_VERIFIED,
  verified: cutOver,
  switching: cutOver,
  handing_over: cutOver,
};
/**
 * Steps for slots that must finish their move: slots that are moving back, and slots that restarted while others were
 * already being cleaned up.
 */
const ALL_STEPS: Steps = { ...STEPS_UNTIL_SWITCHED, switched: deleteSourceCopy };

/** The action that each phase takes for a slot at each step. A slot at an unlisted step has finished the phase. */
const STEPS_BY_PHASE: Readonly<Record<MigrationPhase, Steps>> = {
  dual: STEPS_UNTIL_PREPARED,
  copying: STEPS_UNTIL_COPIED,
  verifying: STEPS_UNTIL_VERIFIED,
  switching: STEPS_UNTIL_SWITCHED,
  cleaning: ALL_STEPS,
  done: {},
  rolling_back: {
    planned: discardCopy,
    copying: discardCopy,
    copied: discardCopy,
    verified: discardCopy,
    switching: unfenceSource,
    // The target may own the slots, but no map has named it, so it has received no writes.
    handing_over: unfenceSource,
    switched: reverseMove,
  },
  rolled_back: {},
};

/** Runs the next step of every slot that has not finished the phase. Returns false if there is no such slot. */
async function runNextSteps(
  context: MigrationContext,
  phase: MigrationPhase,
  shouldContinue: () => boolean,
): Promise<boolean> {
  const stepsFor = ({ isBack }: Move) => (isBack === 1 ? ALL_STEPS : STEPS_BY_PHASE[phase]);
  const moves = context.rows.moves().filter((move) => stepsFor(move)[move.step] !== undefined);
  await forEachBatch(groupIntoBatches(moves), shouldContinue, async ({ first, ...batch }) => {
    await stepsFor(first)[first.step]?.(context, batch);
  });
  return moves.length > 0;
}

interface MoveBatch extends SlotBatch {
  readonly first: Move;
}

function groupIntoBatches(moves: readonly Move[]): readonly MoveBatch[] {
  const openBatches = new Map<string, MoveBatch & { slots: number[] }>();
  const batches: MoveBatch[] = [];
  for (const move of moves) {
    const { source, target, step, isBack, slot } = move;
    const name = `${source} ${target} ${step} ${isBack}`;
    const batch = openBatches.get(name);
    if (batch !== undefined && batch.slots.length < BATCH_SLOTS) batch.slots.push(slot);
    else {
      const next = { source, target, slots: [slot], first: move };
      openBatches.set(name, next);
      batches.push(next);
    }
  }
  return batches;
}

/** Runs several batches concurrently. If one fails, the running batches finish before the error is thrown. */
async function forEachBatch(
  batches: readonly MoveBatch[],
  shouldContinue: () => boolean,
  work: (batch: MoveBatch) => Promise<void>,
): Promise<void> {
  const queue = [...batches];
  const failures: unknown[] = [];
  const worker = async () => {
    for (
      let batch = queue.shift();
      batch !== undefined && shouldContinue();
      batch = queue.shift()
    ) {
      try {
        await work(batch);
      } catch (error) {
        failures.push(error);
        return;
      }
    }
  };
  await Promise.all(Array.from({ length: BATCH_CONCURRENCY }, worker));
  if (failures.length > 0) throw failures[0];
}
