/** @module What the numbers of a store mean. */

import { sizeText } from "../size-text.ts";
import type { StoreStats } from "../story.ts";

export interface Fact {
  readonly name: string;
  readonly value: string;
  readonly means: string;
}

/** Whether somebody has to do something. */
export function verdictOn(stats: StoreStats): { readonly isBad: boolean; readonly says: string } {
  const { damage, stalls, ledgerBytes, ledgerLimitBytes } = stats;
  if (damage !== null) {
    return {
      isBad: true,
      says: `Stored data is damaged, and merging has stopped: ${damage.detail} (${damage.table}). Writes will be refused once too many tables wait to be merged.`,
    };
  }
  if (isEmpty(stats)) return { isBad: false, says: "This store is empty. Is its name right?" };
  if (ledgerBytes > ledgerLimitBytes * SCARCE) {
    return {
      isBad: true,
      says: "Memory is scarce. Writes are slowed down, or refused for a moment.",
    };
  }
  return {
    isBad: false,
    says:
      stalls === 0
        ? "The store keeps up with its writes."
        : `${count(stalls)} writes were slowed down or refused since the store was last started.`,
  };
}

/** Only what is known: a store that was just started has read nothing yet. */
export function factsOf(stats: StoreStats): readonly Fact[] {
  const { levels, bloom, cache } = stats;
  const tables = levels.reduce((sum, { tables }) => sum + tables, 0);
  const bytes = levels.reduce((sum, { bytes }) => sum + bytes, 0);
  const facts: readonly (Omit<Fact, "value"> & { readonly value: string | null })[] = [
    {
      name: "In memory",
      value: sizeText(stats.memtableBytes + stats.immutableBytes),
      means: "The latest writes. They are in the log on the disk, too.",
    },
    {
      name: "In tables",
      value: sizeText(bytes),
      means: `All other data, in ${count(tables)} sorted ${tables === 1 ? "table" : "tables"} on the disk.`,
    },
    {
      name: "Memory of all stores",
      value: sizeText(stats.ledgerBytes),
      means: `Stores that run in one place share ${sizeText(stats.ledgerLimitBytes)}. Near this limit writes are slowed down.`,
    },
    {
      name: "Written to disk",
      value: times(stats.writeAmplification),
      means: "Bytes on the disk for each byte that was written by callers.",
    },
    {
      name: "Space",
      value: times(stats.spaceAmplification),
      means:
        "Size of all tables, compared with the last level. If it is more than 2, merge all tables.",
    },
    {
      name: "Blocks for a read",
      value: stats.readAmplification?.toFixed(1) ?? null,
      means: "How many parts of tables are read for a key that is not in memory.",
    },
    {
      name: "Filters",
      value: percent(bloom.negatives, bloom.negatives + bloom.falsePositives),
      means: "Of the tables that do not have the wanted key, how many were skipped unread.",
    },
    {
      name: "Cache",
      value: percent(cache.l1.hits, cache.l1.hits + cache.l1.misses),
      means: "Of the blocks that were needed, how many were still in memory.",
    },
  ];
  return facts.flatMap(({ value, ...fact }) => (value === null ? [] : [{ ...fact, value }]));
}

/** From this part of the limit on, writes are slowed down. */
const SCARCE = 0.8;

function isEmpty({ memtableBytes, immutableBytes, levels }: StoreStats): boolean {
  return memtableBytes + immutableBytes === 0 && levels.every(({ tables }) => tables === 0);
}

function count(value: number): string {
  return value.toLocaleString("en");
}

function times(ratio: number | null): string | null {
  return ratio === null ? null : `${ratio.toFixed(1)} times`;
}

function percent(part: number, whole: number): string | null {
  return whole === 0 ? null : `${Math.floor((100 * part) / whole)} %`;
}
