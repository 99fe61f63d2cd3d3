/**
 * @module
 * Limits concurrent reads of large replies to what fits into the isolate's memory, and makes the others wait. Without
 * this limit they would queue at the stores instead, time out, and mistake healthy stores for dead ones.
 *
 * The size of a reply is unknown until it arrives, so each read claims as much memory as the recent replies of its
 * operation needed. While those are small, nothing is claimed and no read waits. Before the first reply, every read is
 * assumed to be large, unless the store can withhold a large value. In that case many parallel reads also fit in a cold
 * isolate.
 */
import { jitteredPause } from "../../../shared/kernel/batching/jittered-pause.ts";
import { ValueTooLarge } from "../../../shared/protocols/records/write-types.ts";
import type { Call } from "../endpoint.ts";
import { VALUE_BYTES_MAX } from "./body.ts";
import { RequestMemory } from "./memory-limit.ts";
import { Overloaded } from "./overloaded.ts";

/**
 * The factor by which the expected size decays after a smaller reply. It takes about a hundred small replies to forget
 * a large one.
 */
const DECAY_FACTOR = 0.95;
/**
 * How often a waiting request polls for free memory. It has to poll, because on Workers a request must not await
 * another request's promise.
 */
const POLL_MS = 10;

/**
 * The expected size before the first reply: the largest value in base64, plus one byte so that it differs from every
 * real size.
 */
const UNKNOWN_BYTES = 4 * Math.ceil(VALUE_BYTES_MAX / 3) + 1;

/** The size limit of a first read, if the store supports one. A larger value costs a second round trip. */
const FIRST_READ_BYTES_MAX = 64 * 1024;

/** The expected reply size of each operation. Bounded by the number of endpoints. */
const expectedBytes = new Map<string, number>();

/** Returns the size of a recent large reply to this operation, or 0 if the operation does not use `withReplyMemory`. */
export function expectedReplyBytes(call: Call): number {
  return expectedBytes.get(call.spec.operation) ?? 0;
}

export interface ReplySize<Reply> {
  /** How many copies of the reply are in memory while it is read and sent. */
  readonly copies: number;
  readonly sizeOf: (reply: Reply) => number;
  /** Whether `read` throws `ValueTooLarge` rather than receive more than its `bytesMax` argument. */
  readonly canLimit?: boolean;
}

/**
 * Runs `read` once there is enough memory for its reply.
 *
 * @throws Overloaded if there is still not enough memory after half of the request's remaining time
 */
export async function withReplyMemory<Reply>(
  call: Call,
  { copies, sizeOf, canLimit = false }: ReplySize<Reply>,
  read: (bytesMax?: number) => Promise<Reply>,
) {
  const operation = call.spec.operation;
  const memory = new RequestMemory(call.deps, call.principal.tenant);
  if (!expectedBytes.has(operation)) expectedBytes.set(operation, UNKNOWN_BYTES);
  const readUnlimited = async () => {
    await waitForMemory(call, memory, () => copies * expectedReplyBytes(call));
    return await read();
  };
  const readSmallFirst = async () => {
    await waitForMemory(call, memory, () => copies * FIRST_READ_BYTES_MAX);
    try {
      return await read(FIRST_READ_BYTES_MAX);
    } catch (error) {
      if (!(error instanceof ValueTooLarge)) throw error;
      // Reset the estimate, because a concurrent read of a small value may have lowered it in the meantime.
      expectedBytes.set(operation, UNKNOWN_BYTES);
      return await readUnlimited();
    }
  };
  try {
    const isUnknown = expectedReplyBytes(call) === UNKNOWN_BYTES;
    const reply = await (canLimit && isUnknown ? readSmallFirst() : readUnlimited());
    const expected = expectedReplyBytes(call);
    const rememberedBytes = expected === UNKNOWN_BYTES ? 0 : Math.floor(DECAY_FACTOR * expected);
    expectedBytes.set(operation, Math.max(sizeOf(reply), rememberedBytes));
    return reply;
  } finally {
    memory.release();
  }
}

async function waitForMemory(
  call: Call,
  memory: RequestMemory,
  bytes: () => number,
): Promise<void> {
  const { attempts } = call.deps;
  const { deadline } = attempts;
  const reservedMs = deadline.remainingMs() / 2;
  while (!memory.take(bytes())) {
    if (deadline.remainingMs() <= reservedMs) throw new Overloaded();
    await jitteredPause(attempts, { minMs: POLL_MS, maxMs: POLL_MS });
  }
}
