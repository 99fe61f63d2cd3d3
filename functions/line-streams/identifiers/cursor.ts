/**
 * @module
 * A cursor into a list of messages. It identifies the last message read and its group, so a reader misses no remaining
 * message while others are added or removed, and can detect that the group was recreated.
 *
 *     <partition>.<stream id>.<prefix of the group's revision>[.<time of the redrive>]
 */
import type { Group } from "../../../shared/protocols/line-streams/group-config.ts";
import type { MessagePosition } from "./message-id.ts";

export interface Cursor extends MessagePosition {
  /** The prefix of the group's revision, or null at the start of any list. */
  readonly group: string | null;
  /** Set for a dead letter that was redriven before, because its list is sorted by that time. */
  readonly redrivenAtMs?: number;
}

/** The group whose messages are listed. A topic or a search can take its place. */
export type CursorOwner = Pick<Group, "revision">;

/** A topic's revision may begin with a dot (`DEFAULT_RETENTION_MARK`). */
const CURSOR = /^(\d{1,2})\.(\d{1,15}-\d{1,15})\.([A-Za-z0-9_.-]{8})(?:\.(\d{1,15}))?$/;

export function encodeCursor(last: Omit<Cursor, "group">, group: CursorOwner): string {
  const cursor = `${last.partition}.${last.streamId}.${revisionPrefix(group)}`;
  return last.redrivenAtMs === undefined ? cursor : `${cursor}.${last.redrivenAtMs}`;
}

/** Returns null for text that is not a cursor. */
export function decodeCursor(text: string): Cursor | null {
  const [, partition, streamId, group, redrivenAt] = CURSOR.exec(text) ?? [];
  if (streamId === undefined || group === undefined) return null;
  const cursor = { partition: Number(partition), streamId, group };
  return redrivenAt === undefined ? cursor : { ...cursor, redrivenAtMs: Number(redrivenAt) };
}

/** Whether the cursor belongs to this group rather than an earlier group with the same name. */
export function isCursorOf({ group }: Cursor, current: CursorOwner): boolean {
  return group === null || group === revisionPrefix(current);
}

function revisionPrefix({ revision }: CursorOwner): string {
  return revision.slice(0, 8);
}
