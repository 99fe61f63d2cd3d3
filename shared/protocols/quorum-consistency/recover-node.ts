/**
 * @module
 * Readmits a node that has lost its data as a voter, while reads and writes continue.
 *
 * The node has lost everything that it accepted and promised, and some majority may have relied on it. Recovery
 * therefore takes three steps:
 *
 * 1. Both other nodes begin a new epoch. This invalidates the accepts of earlier epochs, and with them every promise of
 *    the lost node.
 * 2. Every record is read. The empty node has no vote, so each read ensures that both other nodes hold the same record.
 *    Anything that was chosen with the lost node's help is then on both.
 * 3. Both begin another epoch, and the node is admitted into this epoch, in which it has never voted. Every majority
 *    then includes a node that has everything chosen before. A response from before step 2 has a different epoch from
 *    the admitted node's responses, so no read combines the two.
 *
 * The node receives its records afterwards, like any node that was unavailable (`repair.ts`). It can vote before they
 * arrive.
 *
 * Both other nodes must respond, because either of them may have chosen records together with the lost node.
 */
import { attemptRead } from "../../kernel/attempts.ts";
import { maxBallot, newBallot } from "./ballot.ts";
import { nextEpoch } from "./epoch.ts";
import { type Node, STRIPES } from "./node-interface.ts";
import type { Quorum } from "./query-voters.ts";
import { read } from "./read.ts";

export interface MaintenanceQuorum extends Quorum {
  readonly voters: readonly Node[];
}

/** The progress of a recovery. This value is all that is needed to resume it. */
export interface Recovery {
  /** ID of the node that has lost its data. */
  readonly lost: string;
  readonly candidate: string;
  /** The epoch into which the node is admitted. */
  readonly epoch: string;
  /** Up to this stripe, both other nodes hold the same records. */
  readonly settled: number;
}

export type RecoveryOutcome = "admitted" | "others_missing" | "not_empty";

/** Number of stripes that one step settles, which keeps each step short. */
const STRIPE_BATCH_SIZE = 4;

/**
 * Runs the first step of a recovery. Any step may be interrupted and retried.
 * @throws UpstreamError
 */
export async function beginRecovery(
  quorum: MaintenanceQuorum,
  lost: Node,
  nonce: string,
): Promise<Recovery | RecoveryOutcome> {
  const { clock, random } = quorum.attempts;
  const others = otherNodes(quorum, lost.id);
  const candidate = await withRetries(quorum, () => lost.join(nonce));
  if (candidate === null) return "not_empty";
  const standings = await Promise.all(
    others.map((node) => withRetries(quorum, () => node.standing())),
  );
  const latest = standings.reduce(
    (epoch, standing) => (standing.kind === "voting" ? maxBallot(epoch, standing.epoch) : epoch),
    "",
  );
  const buildNextEpoch = (epoch: string) =>
    nextEpoch(epoch, newBallot(clock, random, epoch), [lost.id]);
  const firstEpoch = buildNextEpoch(latest);
  if (!(await beginEpochOnAll(quorum, others, firstEpoch))) return "others_missing";
  return { lost: lost.id, candidate, epoch: buildNextEpoch(firstEpoch), settled: 0 };
}

/**
 * Runs the next step. If the recovery ends with any result other than `admitted`, it must start over.
 * @param cursors the scan cursors of an earlier attempt at this step
 * @throws UpstreamError, NoAgreement
 */
export async function continueRecovery(
  quorum: MaintenanceQuorum,
  recovery: Recovery,
  cursors: ScanCursors = new Map(),
): Promise<Recovery | RecoveryOutcome> {
  const { lost, candidate, epoch } = recovery;
  const others = otherNodes(quorum, lost);
  const settled = Math.min(STRIPES, recovery.settled + STRIPE_BATCH_SIZE);
  const stripes = Array.from({ length: settled - recovery.settled }, (_, at) => settled - 1 - at);
  await Promise.all(stripes.map((stripe) => reconcileStripe(quorum, others, stripe, cursors)));
  if (settled < STRIPES) return { ...recovery, settled };
  // This fails if either node has lost its data in the meantime, in which case it listed no records.
  if (!(await beginEpochOnAll(quorum, others, epoch))) return "others_missing";
  for (const node of quorum.voters.filter(({ id }) => id === lost)) {
    if (await withRetries(quorum, () => node.admit(candidate, epoch))) return "admitted";
  }
  return "not_empty";
}

function otherNodes({ voters }: MaintenanceQuorum, lost: string): readonly Node[] {
  return voters.filter(({ id }) => id !== lost);
}

/** Retries a call. Every recovery step is idempotent. */
function withRetries<Result>({ attempts }: Quorum, call: () => Promise<Result>): Promise<Result> {
  return attemptRead(attempts, call);
}

async function beginEpochOnAll(
  quorum: Quorum,
  nodes: readonly Node[],
  epoch: string,
): Promise<boolean> {
  const begun = await Promise.all(
    nodes.map((node) => withRetries(quorum, () => node.begin(epoch))),
  );
  return begun.every((hasVote) => hasVote);
}

/** Makes both nodes hold the same record for each name. */
async function reconcileStripe(
  quorum: MaintenanceQuorum,
  nodes: readonly Node[],
  stripe: number,
  cursors: ScanCursors,
): Promise<void> {
  for await (const names of scanStripe(quorum, nodes, stripe, cursors)) {
    const [firstBallots, others] = await Promise.all(
      nodes.map((node) => withRetries(quorum, () => node.ballots(names))),
    );
    for (const [at, name] of names.entries()) {
      if (firstBallots?.[at] !== others?.[at]) await read(quorum, name);
    }
  }
}

const SCAN_PAGE_SIZE = 200;

/** The progress of a scan: for each stripe, the last name of the last page that was processed. */
export type ScanCursors = Map<number, string>;

/** Yields the names of all records in a stripe, from all nodes, each name once. Resumes at `cursors`, and advances them. */
export async function* scanStripe(
  { attempts }: Quorum,
  nodes: readonly Node[],
  stripe: number,
  cursors: ScanCursors,
): AsyncGenerator<readonly string[]> {
  let after = cursors.get(stripe) ?? "";
  for (;;) {
    const pages = await Promise.all(
      nodes.map((node) => attemptRead(attempts, () => node.names(stripe, after, SCAN_PAGE_SIZE))),
    );
    /** Every node has listed all its names up to this name. Null if every node has reached the end. */
    const pageEnd = pages
      .flatMap((page) => (page.length < SCAN_PAGE_SIZE ? [] : page.slice(-1)))
      .reduce<string | null>(
        (least, name) => (least === null || name < least ? name : least),
        null,
      );
    const names = [...new Set(pages.flat())].filter((name) => pageEnd === null || name <= pageEnd);
    if (names.length > 0) yield names;
    if (pageEnd === null) return;
    after = pageEnd;
    cursors.set(stripe, after);
  }
}
