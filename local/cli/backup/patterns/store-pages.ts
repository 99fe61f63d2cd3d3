/**
 * @module
 * Reads a store's pages from one snapshot, so that an export never holds part of an atomic batch. If the snapshot is lost,
 * the export starts over. If that keeps happening, it fails.
 *
 * On a slow link, a page can take longer than a snapshot waits for the next one. Small reads then keep it alive. Only the first
 * page reveals its name, so after a loss that page has a single key.
 */

import * as z from "zod";
import { parseJson } from "../../../../shared/kernel/json/parse-json.ts";
import { type Page, ServiceFailed } from "../pattern-adapter.ts";
import type { TargetClient } from "../target-client.ts";
import { type KeyValueTarget, PAGE_SIZE, serializeItem } from "./key-values.ts";
import { displayName } from "./stores.ts";

const LOST_SNAPSHOTS_MAX = 3;
/** A third of the time for which a store retains an unused snapshot. */
const KEEP_ALIVE_MS = 10_000;

/** Where the next page starts. The progress file has it as JSON, so a resumed export continues in the same snapshot. */
const Position = z.object({ cursor: z.string(), snapshot: z.string() });
type Position = z.infer<typeof Position>;

const START: Position = { cursor: "", snapshot: "new" };

export class SnapshotLostError extends Error {
  override readonly name = "SnapshotLostError";
}

export function createSnapshotReader(
  client: TargetClient,
  { store, prefix, needsSnapshot, onSnapshot }: KeyValueTarget,
): (position: string) => Promise<Page> {
  let lostSnapshots = 0;
  const list = (query: Partial<Position> & { limit: number; values?: "false" }) =>
    client.request("GET /bloom-sstable/stores/{store}/keys", {
      path: { store },
      query: { prefix, ...query },
    });
  const startOver = async () => ({ ...(await read(START)), isVoid: true });
  const read = async ({ cursor, snapshot }: Position): Promise<Page> => {
    const isFirst = snapshot === START.snapshot;
    const keepAlive = () => isFirst || list({ snapshot, limit: 1, values: "false" });
    const timer = setInterval(keepAlive, KEEP_ALIVE_MS);
    const limit = isFirst && lostSnapshots > 0 ? 1 : PAGE_SIZE;
    const { data, error } = await list({ cursor, snapshot, limit }).finally(() =>
      clearInterval(timer),
    );
    if (error?.code === "bad_cursor") {
      if (needsSnapshot) throw new SnapshotLostError();
      lostSnapshots += 1;
      if (lostSnapshots < LOST_SNAPSHOTS_MAX) return await startOver();
      throw new Error(
        `The store ${displayName(store)} has lost ${LOST_SNAPSHOTS_MAX} snapshots, to restarts, other exports, or a shortage of space or memory. Export it again.`,
      );
    }
    if (data === undefined) throw new ServiceFailed(error);
    if (data.snapshot !== undefined) onSnapshot?.(data.snapshot);
    return {
      lines: data.items.map(serializeItem),
      next: data.cursor && JSON.stringify({ cursor: data.cursor, snapshot: data.snapshot }),
    };
  };
  return (text) => {
    if (text === "") return read(START);
    const json = parseJson(text);
    const position = Position.safeParse(json.kind === "json" && json.value);
    // Without a readable position, the lines so far cannot be matched to a snapshot.
    return position.success ? read(position.data) : startOver();
  };
}
