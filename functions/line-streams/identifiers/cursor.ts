/**
 * @module
 * A cursor into a list of messages: the last one that was read, and of which group. So a reader who continues while
 * messages come and go misses none that stayed, and learns if the group was deleted and recreated.
 *
 *     <partition>.<stream id>.<beginning of the group's revision>
 *
 * The first version wrote `<partition>.<stream id>` for pending messages, and the id of the message for dead letters.
 */
import type { Group } from "../group-config.ts";
import { type MessagePosition, positionOf } from "../message-id.ts";

export interface Cursor extends MessagePosition {
  /** Null in a cursor of the first version. */
  readonly group: string | null;
}

const CURSOR = /^(\d{1,2})\.(\d{1,15}-\d{1,15})(?:\.([A-Za-z0-9_-]{8}))?$/;

export function cursorOf({ partition, streamId }: MessagePosition, group: Group): string {
  return `${partition}.${streamId}.${beginningOf(group)}`;
}

/** Null for any text that no version can have written. */
export function decodeCursor(text: string): Cursor | null {
  const [, partition, streamId, group = null] = CURSOR.exec(text) ?? [];
  if (streamId !== undefined) return { partition: Number(partition), streamId, group };
  const place = positionOf(text);
  return place === null ? null : { ...place, group: null };
}

/** Whether the cursor is of this group, and not of an earlier one with its name. */
export function isCursorOf({ group }: Cursor, now: Group): boolean {
  return group === null || group === beginningOf(now);
}

function beginningOf({ revision }: Group): string {
  return revision.slice(0, 8);
}
