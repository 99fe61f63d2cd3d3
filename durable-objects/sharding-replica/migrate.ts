/**
 * @module
 * Runs a migration phase by phase. No slot enters a phase before all slots have finished the previous one, so
 * the phase tells an operator what can still be undone.
 *
 * Everything is decided from rows. This code may stop at any moment, and the next call continues.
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
  type Lot,
  type Movers,
  movesOf,
  prepare,
  verify,
} from "./move-slots.ts";
import { canBeUndone, type MigrationPhase, type Move, type MoveStep } from "./rows.ts";

/** How many slots move together. They share one pause at their switch. */
const LOT_SLOTS = 16;
/** How many lots move at the same time. Each makes one or two calls at a time. */
const LOTS_AT_ONCE = 3;

/** If the copies of a slot differ more often than this, copying again does not help, and the migration is undone. */
const RESTARTS_MAX = 5;

/**
 * The time between the last switch and the deletion of the old copies, or a switch back to the previous owner. After
 * this time no Worker has a map that names the source, and no write that was sent there is still on its way.
 */
export const ROLLBACK_MS = MAP_TTL_MS + WRITE_ATTEMPT_MS_MAX;

export interface Migrators extends Movers {
  /** False when other work waits for the directory. Then no further lot is started. */
  readonly mayGoOn: () => boolean;
  /** Tells the operator about the running migration, in its status and in the log. */
  readonly notify: (text: string) => void;
}

/**
 * Continues as far as possible. Returns after how many milliseconds there is more to do, or null when everything is
 * done.
 */
export async function migrate(migrators: Migrators): Promise<number | null> {
  const { rows, clock, mayGoOn, notify } = migrators;
  for (;;) {
    const migration = rows.runningMigration();
    if (migration === null) return null;
    const { id, phase } = migration;
    const isGoingOn = () => mayGoOn() && rows.migration(id)?.phase === phase;
    const hopeless = () => (canBeUndone(phase) ? rows.moves().find(isHopeless) : undefined);
    while (isGoingOn() && !hopeless() && (await goOn(migrators, phase, isGoingOn)));
    if (!mayGoOn()) return 0;
    const move = hopeless();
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

type Work = (movers: Migrators, lot: Lot) => Promise<void>;
type Steps = Partial<Readonly<Record<MoveStep, Work>>>;

const copyOnce: Work = async (movers, lot) => {
  await copy(movers, lot);
  for (const slot of lot.slots) {
    const move = movers.rows.move(slot);
    if (move?.step === "copying") movers.rows.saveMove({ ...move, step: "copied" });
  }
};

const clean: Work = async (movers, { source, target, slots }) => {
  await emptyCopy(movers, { owner: target, other: source, slots });
  for (const slot of slots) movers.rows.endMove(slot);
};

/**
 * Deletes the copy of a target that owns none of the slots. If it does not answer, its next import deletes the copy.
 */
const forget: Work = async (movers, { target, slots }) => {
  try {
    await empty(movers, target, slots);
  } catch (error) {
    if (!(error instanceof UpstreamError) || isUpstreamSubrequestLimit(error)) throw error;
    if (movesOf(movers.rows, slots).some(({ importEpoch }) => importEpoch > 0)) {
      movers.notify(
        `The rollback could not delete the copies on shard ${target}, because its database ${isFull(error) ? "is full and rejects even deletes" : "failed"}. They are never read, but take up space. To delete them, fix the database, then start the migration again and let it finish or roll it back.`,
      );
    }
  }
  for (const slot of slots) movers.rows.endMove(slot);
};

/**
 * Turns a switched slot into a move back to its source, because only the target has what was written since the switch.
 */
const turn: Work = async ({ rows }, { slots }) => {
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
 * For slots that must finish their move: those moving back, and those restarted while others are already cleaned up.
 */
const TO_THE_END: Steps = { ...SWITCHED, switched: clean };

/** What each phase does with a slot at each step. A phase is finished with steps that are not listed. */
const STEPS: Readonly<Record<MigrationPhase, Steps>> = {
  dual: PREPARED,
  copying: COPIED,
  verifying: VERIFIED,
  switching: SWITCHED,
  cleaning: TO_THE_END,
  done: {},
  rolling_back: {
    planned: forget,
    copying: forget,
    copied: forget,
    verified: forget,
    switching: giveBack,
    // The target may own them, but no map has named it, so nobody has written there.
    handing_over: giveBack,
    switched: turn,
  },
  rolled_back: {},
};

/** Does the next step of every slot that the phase is not finished with. Returns false when there is none. */
async function goOn(
  migrators: Migrators,
  phase: MigrationPhase,
  isGoingOn: () => boolean,
): Promise<boolean> {
  const stepsOf = ({ isBack }: Move) => (isBack === 1 ? TO_THE_END : STEPS[phase]);
  const moves = migrators.rows.moves().filter((move) => stepsOf(move)[move.step] !== undefined);
  await forEachLot(lotsOf(moves), isGoingOn, async ({ first, ...lot }) => {
    await stepsOf(first)[first.step]?.(migrators, lot);
  });
  return moves.length > 0;
}

interface LotOf extends Lot {
  readonly first: Move;
}

function lotsOf(moves: readonly Move[]): readonly LotOf[] {
  const open = new Map<string, LotOf & { slots: number[] }>();
  const lots: LotOf[] = [];
  for (const move of moves) {
    const { source, target, step, isBack, slot } = move;
    const name = `${source} ${target} ${step} ${isBack}`;
    const lot = open.get(name);
    if (lot !== undefined && lot.slots.length < LOT_SLOTS) lot.slots.push(slot);
    else {
      const next = { source, target, slots: [slot], first: move };
      open.set(name, next);
      lots.push(next);
    }
  }
  return lots;
}

/** Works on several lots at once. When one fails, the running ones end before the failure is thrown. */
async function forEachLot(
  lots: readonly LotOf[],
  isGoingOn: () => boolean,
  work: (lot: LotOf) => Promise<void>,
): Promise<void> {
  const left = [...lots];
  const failures: unknown[] = [];
  const worker = async () => {
    for (let lot = left.shift(); lot !== undefined && isGoingOn(); lot = left.shift()) {
      try {
        await work(lot);
      } catch (error) {
        failures.push(error);
        return;
      }
    }
  };
  await Promise.all(Array.from({ length: LOTS_AT_ONCE }, worker));
  if (failures.length > 0) throw failures[0];
}
