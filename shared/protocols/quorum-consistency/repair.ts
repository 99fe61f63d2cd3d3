/**
 * @module
 * Replicates records to nodes that have missed them. A healthy node keeps *hints* for one that was unavailable (hinted
 * handoff: DeCandia et al., "Dynamo", 2007). A hint holds the name of a record, not its value, so the node gets the
 * newest record. Where hints do not suffice, all records are compared.
 *
 * A record is sent again under its own ballot, so it never replaces a newer one, however late it arrives. Reads and
 * writes are correct without this module, which only saves them from repairing records themselves.
 */

import { attemptRead } from "../../kernel/attempts.ts";
import { orFailure, UpstreamError } from "../../kernel/errors.ts";
import { type AgreeOptions, agree, toFullRecord } from "./agree.ts";
import type { Node } from "./node-interface.ts";
import type { Quorum } from "./query-voters.ts";
import type { RecordHead } from "./record.ts";
import { type MaintenanceQuorum, type ScanCursors, scanStripe } from "./recover-node.ts";
import { isOutOfSubrequests, NoAgreement } from "./round-failure.ts";
import type { Voter } from "./voter.ts";

/**
 * Stores a hint for each node that has missed the record, on one of the nodes that hold it. If none of those responds,
 * no hint is stored.
 */
export async function handOff(
  nodes: readonly Node[],
  name: string,
  missed: readonly Voter[],
): Promise<void> {
  const holders = nodes.filter(({ id }) => !missed.some((voter) => voter.id === id));
  for (const { id } of missed) {
    for (const holder of holders) {
      const result = await orFailure(() => holder.hint(id, name));
      if (!(result instanceof UpstreamError)) break;
    }
  }
}

/**
 * Sends the newest record on any node to the other nodes. Returns false if one of them did not accept it.
 * @throws UpstreamError, NoAgreement
 */
export async function propagateRecord(quorum: Quorum, name: string): Promise<boolean> {
  const { attempts, voters } = quorum;
  const replies = await Promise.all(
    voters.map((voter) => attemptRead(attempts, () => voter.read(name))),
  );
  const held = replies.flatMap((result) => (result.kind === "holds" ? [result] : []));
  const newest = held.toSorted((a, b) => (a.ballot < b.ballot ? 1 : -1))[0];
  if (newest === undefined || held.length < voters.length) return false;
  const staleVoters = voters.filter((_, at) => held[at]?.ballot !== newest.ballot);
  const accept = { ...newest, expiresAtMs: null };
  const acceptReplies = await Promise.all(
    staleVoters.map((voter) => attemptRead(attempts, () => voter.accept(name, accept))),
  );
  if (acceptReplies.every(({ kind }) => kind === "accepted")) return true;
  return (
    acceptReplies.some(({ kind }) => kind === "preempted") && (await reproposeRecord(quorum, name))
  );
}

/**
 * Proposes the record again under a ballot above all promises. This unblocks a node that promised a ballot to a
 * proposer that never proceeded, because such a node accepts no record under a lower ballot and removes no tombstone.
 * An expired value becomes a tombstone.
 * @param options if `withContent` is false, only tombstones are proposed again
 * @returns whether all nodes accepted the record
 * @throws NoAgreement
 */
export async function reproposeRecord(
  quorum: Quorum,
  name: string,
  { withContent }: AgreeOptions = { withContent: true },
): Promise<boolean> {
  const keepUnchanged = (found: RecordHead) => ({ record: toFullRecord(found), result: null });
  const { missed } = await agree(quorum, name, keepUnchanged, {
    withContent,
    // If the key was just created again, full nodes may get that one value.
    isDeletion: !withContent,
  });
  return (await missed).length === 0;
}

const HINT_BATCH_SIZE = 100;

export interface HintReplayResult {
  readonly moved: number;
  /** False when there may be hints left. */
  readonly isDone: boolean;
  /** The hints overflowed, so all records must be compared. */
  readonly isOverflowed: boolean;
  /**
   * The record at which the subrequest limit stopped the replay. Its hint may already be deleted, so the caller must
   * store it again.
   */
  readonly interruptedAt?: string;
}

/**
 * Replays one batch of missed records to a node that has come back. Safe to retry.
 * @param deadlineMs stop after this time, because each record can take seconds while a node is failing
 */
export async function replayHints(
  quorum: MaintenanceQuorum,
  target: string,
  deadlineMs = Number.POSITIVE_INFINITY,
): Promise<HintReplayResult> {
  const { attempts, voters } = quorum;
  const holders = voters.filter(({ id }) => id !== target);
  const missed = voters.filter(({ id }) => id === target);
  let moved = 0;
  let [areAllDone, isOverflowed] = [true, false];
  const listed = await Promise.all(
    holders.map(async (holder) => {
      const names = await attemptRead(attempts, () => holder.hinted(target, HINT_BATCH_SIZE));
      return { holder, names };
    }),
  );
  for (const { holder, names } of listed) {
    isOverflowed ||= names.includes("");
    areAllDone &&= names.length < HINT_BATCH_SIZE;
    for (const name of names) {
      try {
        // Delete the hint before sending the record, so that a new hint for another missed write is not lost. Delete
        // hints one by one, because the replay may be interrupted at any point.
        await attemptRead(attempts, () => holder.forget(target, [name]));
        if (name === "") continue;
        if (await tryPropagateRecord(quorum, name)) moved += 1;
        else {
          await handOff(voters, name, missed);
          areAllDone = false;
        }
      } catch (error) {
        if (!isOutOfSubrequests(error)) throw error;
        return { moved, isDone: false, isOverflowed, interruptedAt: name };
      }
      if (attempts.clock() >= deadlineMs) return { moved, isDone: false, isOverflowed };
    }
  }
  return { moved, isDone: areAllDone, isOverflowed };
}

async function tryPropagateRecord(quorum: Quorum, name: string): Promise<boolean> {
  try {
    return await propagateRecord(quorum, name);
  } catch (error) {
    const isNodeFailure = error instanceof UpstreamError || error instanceof NoAgreement;
    if (!isNodeFailure || isOutOfSubrequests(error)) throw error;
    return false;
  }
}

/** The progress of a repair, from which it resumes after an interruption. */
export interface RepairProgress {
  readonly cursors: ScanCursors;
  /** How many records differed and were sent. */
  moved: number;
}

/**
 * Compares all records of one stripe across the nodes, and sends the newest version to the nodes that lack it.
 * @throws UpstreamError if a node does not respond
 */
export async function repairStripe(
  quorum: MaintenanceQuorum,
  stripe: number,
  progress: RepairProgress,
): Promise<void> {
  for await (const names of scanStripe(quorum, quorum.voters, stripe, progress.cursors)) {
    const ballots = await Promise.all(
      quorum.voters.map((node) => attemptRead(quorum.attempts, () => node.ballots(names))),
    );
    for (const [at, name] of names.entries()) {
      const isSame = ballots.every((nodeBallots) => nodeBallots[at] === ballots[0]?.[at]);
      if (!isSame && (await propagateRecord(quorum, name))) progress.moved += 1;
    }
  }
}
