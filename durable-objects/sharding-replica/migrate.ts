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
import { cutOver, giveBack } from "./cutover.ts";
import {
  copy,
  empty,
  emptyCopy,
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
const BATCHES_AT_ONCE = 3;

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
    const findHopeless = () => (canBeUndone(phase) ? rows.moves().find(isHopeless) : undefined);
    while (
      shouldContinue() &&
      !findHopeless() &&
      (await runNextSteps(context, phase, shouldContinue))
    );
    if (!mayContinue()) return 0;
    const move = findHopeless();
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
    rows.setPhase(id, phase, NEXT[phase]);
  }
}

function isHopeless({ restarts }: Move): boolean {
  return restarts > RESTARTS_MAX;
}

const NEXT: Readonly<Record<MigrationPhase, MigrationPhase>> = {
  dual: "copying",
  copying: "verifying",
  verifying: "switching",
  switching: "cleaning",
  cleaning: "done",
  done: "done",
  rolling_back: "rolled_back",
  rolled_back: "rolled_back",
};

type Work = (moveContext: MigrationContext, batch: SlotBatch) => Promise<void>;
type Steps = Partial<Readonly<Record<MoveStep, Work>>>;

const copyOnce: Work = async (moveContext, batch) => {
  await copy(moveContext, batch);
  for (const slot of batch.slots) {
    const move = moveContext.rows.move(slot);
    if (move?.step === "copying") moveContext.rows.saveMove({ ...move, step: "copied" });
  }
};

const clean: Work = async (moveContext, { source, target, slots }) => {
  await emptyCopy(moveContext, { owner: target, other: source, slots });
  for (const slot of slots) moveContext.rows.endMove(slot);
};

/**
 * Deletes the copy on a target that owns none of the slots. If the target does not respond, its next import deletes the
 * copy.
 */
const discardCopy: Work = async (moveContext, { target, slots }) => {
  try {
    await empty(moveContext, target, slots);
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
const reverse: Work = async ({ rows }, { slots }) => {
  for (const slot of slots) {
    const move = rows.move(slot);
    if (move === null) continue;
    const { source, target } = move;
    rows.saveMove({ ...move, source: target, target: source, step: "planned", isBack: 1 });
  }
};

const PREPARED: Steps = { planned: prepare };
const COPIED: Steps = { ...PREPARED, copying: copyOnce };
const VERIFIED: Steps = { ...COPIED, copied: verify };
const SWITCHED: Steps = {
  ...VERIFIED,
  verified: cutOver,
  switching: cutOver,
  handing_over: cutOver,
};
/**
 * Steps for slots that must finish their move: slots that are moving back, and slots that restarted while others were
 * already being cleaned up.
 */
const TO_THE_END: Steps = { ...SWITCHED, switched: clean };

/** The action that each phase takes for a slot at each step. A slot at an unlisted step has finished the phase. */
const STEPS: Readonly<Record<MigrationPhase, Steps>> = {
  dual: PREPARED,
  copying: COPIED,
  verifying: VERIFIED,
  switching: SWITCHED,
  cleaning: TO_THE_END,
  done: {},
  rolling_back: {
    planned: discardCopy,
    copying: discardCopy,
    copied: discardCopy,
    verified: discardCopy,
    switching: giveBack,
    // The target may own the slots, but no map has named it, so it has received no writes.
    handing_over: giveBack,
    switched: reverse,
  },
  rolled_back: {},
};

/** Runs the next step of every slot that has not finished the phase. Returns false if there is no such slot. */
async function runNextSteps(
  context: MigrationContext,
  phase: MigrationPhase,
  shouldContinue: () => boolean,
): Promise<boolean> {
  const stepsFor = ({ isBack }: Move) => (isBack === 1 ? TO_THE_END : STEPS[phase]);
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
  const open = new Map<string, MoveBatch & { slots: number[] }>();
  const batches: MoveBatch[] = [];
  for (const move of moves) {
    const { source, target, step, isBack, slot } = move;
    const name = `${source} ${target} ${step} ${isBack}`;
    const batch = open.get(name);
    if (batch !== undefined && batch.slots.length < BATCH_SLOTS) batch.slots.push(slot);
    else {
      const next = { source, target, slots: [slot], first: move };
      open.set(name, next);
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
  const left = [...batches];
  const failures: unknown[] = [];
  const worker = async () => {
    for (let batch = left.shift(); batch !== undefined && shouldContinue(); batch = left.shift()) {
      try {
        await work(batch);
      } catch (error) {
        failures.push(error);
        return;
      }
    }
  };
  await Promise.all(Array.from({ length: BATCHES_AT_ONCE }, worker));
  if (failures.length > 0) throw failures[0];
}
