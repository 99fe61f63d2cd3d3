/**
 * @module
 * A message id has the form `<milliseconds>-<sequence>-<partition>`. The first two parts are its id in the partition's
 * stream, where ids only increase. The partition makes it unique within the topic.
 *
 * A redrive appends the message to its partition again. It keeps its id, which then differs from its position.
 */
export interface MessagePosition {
  readonly partition: number;
  readonly streamId: string;
}

const MESSAGE_ID = /^(\d{1,15}-\d{1,15})-(\d{1,2})$/;
export const DELAYED_ID: RegExp = /^delayed-(\d{1,15})-(\d{1,2})$/;

export function messageId({ partition, streamId }: MessagePosition): string {
  return `${streamId}-${partition}`;
}

/** Returns null for text that `messageId` cannot have produced. */
export function parseMessageId(id: string): MessagePosition | null {
  const [, streamId, partition] = MESSAGE_ID.exec(id) ?? [];
  return streamId === undefined ? null : { streamId, partition: Number(partition) };
}

/** When the store appended the message, by its own clock. */
export function parseProducedAt(streamId: string): number {
  return Number(streamId.slice(0, streamId.indexOf("-")));
}

/** Identifies a delayed message, whose `streamId` consists of its due time and its number in the topic. */
export function toDelayedJson({ partition, streamId }: MessagePosition) {
  const [dueMs, number] = streamId.split("-");
  return { id: `delayed-${number}-${partition}`, partition, deliverAt: Number(dueMs) };
}

/** Finds where `delay.lua` stored a delayed message. Returns null for an id that `toDelayedJson` cannot have produced. */
export function parseDelayedId(id: string): { partition: number; storedId: string } | null {
  const [, number, partition] = DELAYED_ID.exec(id) ?? [];
  if (number === undefined) return null;
  return { partition: Number(partition), storedId: `${number.padStart(15, "0")}-${partition}` };
}
