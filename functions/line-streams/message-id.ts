/**
 * @module
 * The id of a message: `<milliseconds>-<sequence>-<partition>`. The first two are its id in the stream of its partition,
 * where ids only grow. With the partition, it is unique in the topic.
 */
export interface MessagePosition {
  readonly partition: number;
  readonly streamId: string;
}

const MESSAGE_ID = /^(\d{1,15}-\d{1,15})-(\d{1,2})$/;

export function messageId({ partition, streamId }: MessagePosition): string {
  return `${streamId}-${partition}`;
}

/** Null for any text that `messageId` cannot have written. */
export function positionOf(id: string): MessagePosition | null {
  const [, streamId, partition] = MESSAGE_ID.exec(id) ?? [];
  return streamId === undefined ? null : { streamId, partition: Number(partition) };
}

/** When the store appended the message, by its own clock. */
export function producedAtOf(streamId: string): number {
  return Number(streamId.slice(0, streamId.indexOf("-")));
}
