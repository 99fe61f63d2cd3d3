import type { Clock } from "../../shared/kernel/time.ts";
import type { RingRows } from "./ring-rows.ts";
import type { Ledger, PartitionRow } from "./round-context.ts";

/** Creates the ledger that stores a round's changes in the coordinator's rows. */
export function createLedger(rows: RingRows, clock: Clock): Ledger {
  return {
    rows: () => rows.partitions,
    row: (partition) => rows.partitions[partition] as PartitionRow,
    save: (row) => rows.savePartition(row),
    nextEpoch: () => {
      const epoch = rows.facts.epoch + 1;
      rows.setFacts({ epoch });
      return epoch;
    },
    isForeign: (epoch) => {
      const isForeign = epoch > rows.facts.epoch;
      if (isForeign && rows.facts.phase === "ready") rows.setFacts({ phase: "new" });
      return isForeign;
    },
    published: (changes) => {
      for (const why of new Set(changes.map((change) => change.why))) {
        const group = changes.filter((change) => change.why === why);
        const leaders = [...new Set(group.map(({ next }) => next.leader))].sort();
        const partition = group.length === 1 ? (group[0]?.partition ?? null) : null;
        const detail = `${group.length} partitions, led by ${leaders.join(", ")}`;
        rows.log({ at: clock(), kind: why, node: null, partition, detail });
      }
    },
  };
}
