/**
 * @module
 * Computes a group's lag: the number of messages that it has not received yet.
 *
 * Redis counts the entries after the last one that the group has read. Some of these may be redriven messages of other
 * groups, which this group will skip. Each partition's marker key lists the redriven entries
 * (`redis/dead-letters/redrive.lua`), so they can be subtracted.
 */
import { integer } from "../../shared/redis/reply.ts";

export interface Lag {
  readonly lag: number;
  /** False if the lag is only a lower bound. */
  readonly lagIsExact: boolean;
}

/** A group's progress on one partition. */
export interface PartitionProgress {
  readonly partition: number;
  /** The id of the last entry that the group has read. */
  readonly lastId: string;
  /** Number of entries after `lastId`. */
  readonly unread: number;
  /** Whether counting stopped at its limit, so that there may be more entries. */
  readonly isTruncated: boolean;
}

type Position = readonly [ms: number, sequence: number];

/** The entries that one redrive call appended. */
interface RedrivenRange {
  readonly first: Position;
  readonly last: Position;
  readonly count: number;
  /** The name and revision of their group, or empty if they belong to several groups. */
  readonly group: string;
}

/** The redriven entries of a partition. */
export interface RedrivenEntries {
  readonly runs: readonly RedrivenRange[];
  /** All entries up to this position have been deleted. */
  readonly deleted: Position;
}

/**
 * Parses the redriven entries from the value of a partition's marker key.
 *
 * @param mark that value, or empty if nothing was redriven
 * @param firstId the id of the partition's first entry, or empty if the partition has no entries
 */
export function parseRedriven(mark: string, firstId: string): RedrivenEntries {
  if (mark === "" || firstId === "") return { runs: [], deleted: [0, 0] };
  const [mergedRange = "", ...rangeTexts] = mark.split(";");
  const runs = [`0-0 ${mergedRange}`, ...rangeTexts].map((text): RedrivenRange => {
    const [first = "", last = "", count, ...group] = text.split(" ");
    return {
      first: parseStreamId(first),
      last: parseStreamId(last),
      count: integer(count),
      group: group.join(" "),
    };
  });
  const [ms, sequence] = parseStreamId(firstId);
  return { runs, deleted: [ms, sequence - 1] };
}

/** Sums the lag over all partitions. `redriven` is indexed by partition. */
export function computeLag(
  group: {
    readonly name: string;
    readonly revision: string;
    /** The revisions of its predecessors, whose redriven entries it receives. */
    readonly inherited?: readonly string[] | undefined;
  },
  reads: readonly PartitionProgress[],
  redriven: readonly RedrivenEntries[],
): Lag {
  const ownGroupId = `${group.name} ${group.revision}`;
  let lag = 0;
  let lagIsExact = true;
  for (const { partition, lastId, unread, isTruncated } of reads) {
    const { runs, deleted } = redriven[partition] ?? parseRedriven("", "");
    const lastReadPosition = parseStreamId(lastId);
    const from = isAfter(deleted, lastReadPosition) ? deleted : lastReadPosition;
    const otherGroupCounts = runs
      .filter((run) => run.group !== ownGroupId)
      .filter((run) => !group.inherited?.some((revision) => run.group.endsWith(` ${revision}`)))
      .map((run) => countEntriesAfter(run, from));
    lag += Math.max(0, unread - otherGroupCounts.reduce((sum, { most }) => sum + most, 0));
    lagIsExact &&= !isTruncated && otherGroupCounts.every(({ isExact }) => isExact);
  }
  return { lag, lagIsExact };
}

function countEntriesAfter({ first, last, count }: RedrivenRange, from: Position) {
  if (!isAfter(last, from)) return { most: 0, isExact: true };
  if (isAfter(first, from)) return { most: count, isExact: true };
  // Redis gives the entries of one script consecutive ids, unless its clock was previously set back.
  const isConsecutive = first[0] === last[0] && last[1] - first[1] === count - 1;
  return isConsecutive
    ? { most: last[1] - from[1], isExact: true }
    : { most: count, isExact: count === 0 };
}

function isAfter([ms, sequence]: Position, [otherMs, otherSequence]: Position): boolean {
  return ms > otherMs || (ms === otherMs && sequence > otherSequence);
}

function parseStreamId(id: string): Position {
  const [ms, sequence] = id.split("-");
  return [Number(ms), Number(sequence)];
}
