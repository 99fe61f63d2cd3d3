/**
 * @module
 * Reads a store's pages from one snapshot, so that an export never holds part of an atomic batch. If the snapshot is lost,
 * the export starts over. If none can be had, the pages are read without one, because that is better than no backup.
 */

import * as z from "zod";
import { parseJson } from "../../../../shared/kernel/json/parse-json.ts";
import { type Page, ServiceFailed } from "../pattern-adapter.ts";
import type { TargetClient } from "../target-client.ts";
import { type KeyValueTarget, PAGE_SIZE, serializeItem } from "./key-values.ts";
import { displayName } from "./stores.ts";

const LOST_SNAPSHOTS_MAX = 3;

const LOST = `it lost ${LOST_SNAPSHOTS_MAX} snapshots, to restarts, other exports, or a shortage of space or memory. Export it again`;

/** Where the next page starts. The progress file has it as JSON, so a resumed export continues in the same snapshot. */
const Position = z.object({
  cursor: z.string(),
  snapshot: z.string().optional(),
  /** Why there is no `snapshot`. */
  reason: z.string().optional(),
});
type Position = z.infer<typeof Position>;

const START: Position = { cursor: "", snapshot: "new" };

export class SnapshotLostError extends Error {
  override readonly name = "SnapshotLostError";
}

export function createSnapshotReader(
  client: TargetClient,
  { store, prefix, needsSnapshot }: KeyValueTarget,
): (position: string) => Promise<Page> {
  let lostSnapshots = 0;
  const startOver = async (start: Position) => ({ ...(await read(start)), isVoid: true });
  const read = async ({ cursor, snapshot, reason }: Position): Promise<Page> => {
    const { data, error } = await client.request("GET /bloom-sstable/stores/{store}/keys", {
      path: { store },
      query: { prefix, cursor, snapshot, limit: PAGE_SIZE },
    });
    if (snapshot !== undefined && error?.code === "bad_cursor") {
      if (needsSnapshot) throw new SnapshotLostError();
      lostSnapshots += 1;
      return await startOver(
        lostSnapshots < LOST_SNAPSHOTS_MAX ? START : { cursor: "", reason: LOST },
      );
    }
    if (data === undefined) throw new ServiceFailed(error);
    const source = data.snapshot === undefined ? { reason } : { snapshot: data.snapshot };
    return {
      lines: data.items.map(serializeItem),
      next: data.cursor && JSON.stringify({ cursor: data.cursor, ...source }),
      snapshotWarning:
        source.reason &&
        `Warning: the store ${displayName(store)} was exported without a snapshot, because ${reason}, or a restore may bring back only part of a batch.`,
    };
  };
  return (text) => {
    if (text === "") return read(START);
    const json = parseJson(text);
    const position = Position.safeParse(json.kind === "json" && json.value);
    // Without a readable position, the lines so far cannot be matched to a snapshot.
    return position.success ? read(position.data) : startOver(START);
  };
}
