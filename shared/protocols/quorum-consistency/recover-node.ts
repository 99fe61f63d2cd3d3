/**
 * @module
 * How a node that has lost its data gets its vote back, while reads and writes continue.
 *
 * The node has forgotten what it accepted and promised, and some majority may have counted on that. So:
 *
 * 1. Both other nodes begin a new epoch. Accepts of earlier epochs no longer count, and with them no promise of the
 *    lost node.
 * 2. Every record is read. As the empty node has no vote, each read makes sure that both others hold the same record.
 *    What was chosen with the help of the lost node is then on both.
 * 3. Both begin another epoch, and the node is admitted into that one, in which it has never voted. In every majority
 *    at least one node then knows all that was chosen before. A response from before step 2 belongs to another epoch
 *    than those of the admitted node, so no read counts the two together.
 *
 * Its records are sent afterwards, as to any node that was unavailable (`repair.ts`). Its vote need not wait for them.
 *
 * Both other nodes must respond: without one of them nobody can tell what it had chosen together with the lost node.
 */
import { attemptRead } from "../../kernel/attempts.ts";
import { later, newBallot } from "./ballot.ts";
import { epochAfter } from "./epoch.ts";
import type { Node } from "./node-interface.ts";
import type { Quorum } from "./query-voters.ts";
import { read } from "./read.ts";
import { STRIPES } from "./stripe.ts";
import { namesIn, type ScanCursors } from "./stripe-keys.ts";

export interface KeepingQuorum extends Quorum {
  readonly voters: readonly Node[];
}

/** How far a recovery is. Whoever has this value can continue it. */
export interface Recovery {
  /** Id of the node that has lost its data. */
  readonly lost: string;
  readonly candidate: string;
  /** The one into which the node is admitted. */
  readonly epoch: string;
  /** Up to this stripe, both other nodes hold the same records. */
  readonly settled: number;
}

export type RecoveryEnd = "admitted" | "others_missing" | "not_empty";

/** Settled in one step, so that a step does not take longer with more records. */
const STRIPES_AT_ONCE = 4;

/**
 * The first step. Every step may stop anywhere and be taken again.
 *
 * @throws UpstreamError
 */
export async function beginRecovery(
  quorum: KeepingQuorum,
  lost: Node,
  nonce: string,
): Promise<Recovery | RecoveryEnd> {
  const { clock, random } = quorum.attempts;
  const others = othersOf(quorum, lost.id);
  const candidate = await repeated(quorum, () => lost.join(nonce));
  if (candidate === null) return "not_empty";
  const standings = await Promise.all(
    others.map((node) => repeated(quorum, () => node.standing())),
  );
  const latest = standings.reduce(
    (epoch, standing) => (standing.kind === "voting" ? later(epoch, standing.epoch) : epoch),
    "",
  );
  const next = (epoch: string) => epochAfter(epoch, newBallot(clock, random, epoch), [lost.id]);
  const first = next(latest);
  if (!(await haveBegun(quorum, others, first))) return "others_missing";
  return { lost: lost.id, candidate, epoch: next(first), settled: 0 };
}

/**
 * The next step. If it ends with anything but `admitted`, the recovery must begin again.
 *
 * @param cursors those of an earlier attempt at this same step
 * @throws UpstreamError, NoAgreement
 */
export async function continueRecovery(
  quorum: KeepingQuorum,
  recovery: Recovery,
  cursors: ScanCursors = new Map(),
): Promise<Recovery | RecoveryEnd> {
  const { lost, candidate, epoch } = recovery;
  const others = othersOf(quorum, lost);
  const settled = Math.min(STRIPES, recovery.settled + STRIPES_AT_ONCE);
  const stripes = Array.from({ length: settled - recovery.settled }, (_, at) => settled - 1 - at);
  await Promise.all(stripes.map((stripe) => settle(quorum, others, stripe, cursors)));
  if (settled < STRIPES) return { ...recovery, settled };
  // False if one of them has lost its data in the meantime: it has listed no records.
  if (!(await haveBegun(quorum, others, epoch))) return "others_missing";
  for (const node of quorum.voters.filter(({ id }) => id === lost)) {
    if (await repeated(quorum, () => node.admit(candidate, epoch))) return "admitted";
  }
  return "not_empty";
}

function othersOf({ voters }: KeepingQuorum, lost: string): readonly Node[] {
  return voters.filter(({ id }) => id !== lost);
}

/** Each step may be taken twice. */
function repeated<Answer>({ attempts }: Quorum, ask: () => Promise<Answer>): Promise<Answer> {
  return attemptRead(attempts, ask);
}

async function haveBegun(quorum: Quorum, nodes: readonly Node[], epoch: string): Promise<boolean> {
  const begun = await Promise.all(nodes.map((node) => repeated(quorum, () => node.begin(epoch))));
  return begun.every((hasVote) => hasVote);
}

/** Makes both nodes hold the same record for each name. */
async function settle(
  quorum: KeepingQuorum,
  nodes: readonly Node[],
  stripe: number,
  cursors: ScanCursors,
): Promise<void> {
  for await (const names of namesIn(quorum, nodes, stripe, cursors)) {
    const [ones, others] = await Promise.all(
      nodes.map((node) => repeated(quorum, () => node.ballots(names))),
    );
    for (const [at, name] of names.entries()) {
      if (ones?.[at] !== others?.[at]) await read(quorum, name);
    }
  }
}
