import { Corrupt, type CorruptLocation, lostWriteLocation } from "./corruption.ts";
import { checkMirroredRows, damagedRows, isMirroredRowsCursor } from "./rows/damaged-rows.ts";
import type { StoreRows } from "./rows/store-rows.ts";
import type { StoreState } from "./store-state.ts";
import { entriesOfBlock } from "./table/block.ts";
import { Lost } from "./table/entry.ts";
import type { TableMeta } from "./table/table.ts";

/**
 * A call stops starting new tables after this many bytes or this much time, because the caller is waiting. The time
 * limit only bounds reads from R2: on Cloudflare, the clock is frozen while a Durable Object computes or reads its own
 * rows.
 */
export const VERIFY_BYTES: number = 32 * 1_024 * 1_024;
const VERIFY_BUDGET_MS = 1_000;
/** Number of bytes to read from a table at once. A page of SQLite rows counts as this many bytes too. */
const SPAN_BYTES = 256 * 1_024;

export interface VerifyDeps {
  readonly state: StoreState;
  readonly rows: StoreRows;
}

export interface VerifyResult {
  readonly blocks: number;
  readonly corrupt: readonly CorruptLocation[];
  /** Where the next call continues; null when everything was checked. */
  readonly after: string | null;
}

interface VerifyOptions {
  readonly clock: () => number;
  /** Called before each read. */
  readonly pause: () => Promise<void>;
  readonly bytesMax: number;
}

/**
 * Checks the SQLite rows first, then the tables in ID order. `after` is where the previous call stopped. IDs are
 * random, so tables that a compaction writes in the meantime may be skipped. However, a compaction checks every block
 * that it reads.
 */
export async function verify(
  { state, rows }: VerifyDeps,
  after: string,
  { clock, pause, bytesMax }: VerifyOptions,
): Promise<VerifyResult> {
  const deadlineMs = clock() + VERIFY_BUDGET_MS;
  let bytes = 0;
  const isBudgetSpent = () => bytes >= bytesMax || clock() >= deadlineMs;
  const corrupt = after === "" ? [...damagedRows(rows)] : [];
  const lostSequences = new Set<number>();
  let blocks = 0;
  const catchDamage = async (work: () => Promise<void>) => {
    try {
      await work();
    } catch (error) {
      if (!(error instanceof Corrupt)) throw error;
      corrupt.push(error.place);
    }
  };
  const verifyTable = async (table: TableMeta) => {
    const { reader } = state;
    const { index, hasFilter } = await reader.verified(table);
    if (!hasFilter) {
      const detail = "the bloom filter is damaged; nothing is lost, but reads are slower";
      corrupt.push({ table: table.id, block: null, detail });
    }
    for (let position = 0; position < index.blockCount;) {
      await pause();
      for (const block of await reader.span(table, index, position, SPAN_BYTES)) {
        if (block instanceof Corrupt) corrupt.push(block.place);
        else {
          const entries = entriesOfBlock(block);
          if (entries.at(-1)?.key !== index.lastKey(position)) {
            const detail = "the block's last key is not the one in the index";
            corrupt.push({ table: table.id, block: position, detail });
          }
          for (const { sequence, content } of entries) {
            if (!(content instanceof Lost) || lostSequences.has(sequence)) continue;
            lostSequences.add(sequence);
            corrupt.push(lostWriteLocation(sequence));
          }
        }
        blocks += 1;
        position += 1;
      }
    }
  };
  for (let next = isMirroredRowsCursor(after) ? after : null; next !== null; await pause()) {
    const page = checkMirroredRows(rows, next);
    corrupt.push(...page.corrupt);
    next = page.after;
    bytes += SPAN_BYTES;
    if (next !== null && isBudgetSpent()) return { blocks, corrupt, after: next };
  }
  return await state.pins.during(async () => {
    const tables = state.levels
      .flat()
      .filter(({ id }) => isMirroredRowsCursor(after) || id > after)
      .sort((a, b) => (a.id < b.id ? -1 : 1));
    for (const [position, table] of tables.entries()) {
      await catchDamage(() => verifyTable(table));
      bytes += table.sizeBytes;
      if (position < tables.length - 1 && isBudgetSpent())
        return { blocks, corrupt, after: table.id };
    }
    return { blocks, corrupt, after: null };
  });
}
