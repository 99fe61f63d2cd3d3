/**
 * @module
 * Lets only so many requests read large replies at once as the isolate has memory for. The others wait. Without this they
 * would also wait, for the stores, and take healthy stores for dead ones.
 *
 * Nobody knows the size of a reply before it is there. So each read claims what the recent replies of its operation needed.
 * While these are small, nothing is claimed and nobody waits. Until the first reply, each counts as large,
 * unless the store can be told to withhold a large one. Then many parallel reads fit in a cold isolate too.
 */
import { jitteredPause } from "../../../shared/kernel/batching/jittered-pause.ts";
import { ValueTooLarge } from "../../../shared/protocols/records/write-types.ts";
import type { Call } from "../endpoint.ts";
import { VALUE_BYTES_MAX } from "./body.ts";
import { RequestMemory } from "./memory-limit.ts";
import { Overloaded } from "./overloaded.ts";

/** A smaller reply leaves this part of what was expected. So a hundred small ones follow before a large one is forgotten. */
const REMEMBERED_PART = 0.95;
/** How often a waiting request looks for room. On Workers it must not await a promise of another request. */
const LOOK_MS = 10;

/** Expected until the first reply: the longest value, in base64. One byte more, so that no real reply is taken for it. */
const UNKNOWN_BYTES = 4 * Math.ceil(VALUE_BYTES_MAX / 3) + 1;

/** The limit of a first read that can be limited. A larger value costs a second round trip. */
const LIMITED_BYTES = 64 * 1024;

/** By operation, of which there are as many as endpoints. */
const expectedBytes = new Map<string, number>();

/** The size of a recent large reply to the same call; 0 for calls without `withReplyMemory`. */
export function expectedReplyBytes(call: Call): number {
  return expectedBytes.get(call.spec.operation) ?? 0;
}

export interface ReplySize<Reply> {
  /** How often the reply is in memory while it is read and sent. */
  readonly copies: number;
  readonly sizeOf: (reply: Reply) => number;
  /** `read` throws `ValueTooLarge` instead of receiving more than the `bytesMax` that it is given. */
  readonly canLimit?: boolean;
}

/** @throws Overloaded when half of the request's time has passed and there is no room yet */
export async function withReplyMemory<Reply>(
  call: Call,
  { copies, sizeOf, canLimit = false }: ReplySize<Reply>,
  read: (bytesMax?: number) => Promise<Reply>,
) {
  const operation = call.spec.operation;
  const memory = new RequestMemory(call.deps);
  if (!expectedBytes.has(operation)) expectedBytes.set(operation, UNKNOWN_BYTES);
  const readAny = async () => {
    await claim(call, memory, () => copies * expectedReplyBytes(call));
    return await read();
  };
  const readSmallFirst = async () => {
    await claim(call, memory, () => copies * LIMITED_BYTES);
    try {
      return await read(LIMITED_BYTES);
    } catch (error) {
      if (!(error instanceof ValueTooLarge)) throw error;
      // Another read may have found a small value in the meantime.
      expectedBytes.set(operation, UNKNOWN_BYTES);
      return await readAny();
    }
  };
  try {
    const isUnknown = expectedReplyBytes(call) === UNKNOWN_BYTES;
    const reply = await (canLimit && isUnknown ? readSmallFirst() : readAny());
    const expected = expectedReplyBytes(call);
    const rememberedBytes = expected === UNKNOWN_BYTES ? 0 : Math.floor(REMEMBERED_PART * expected);
    expectedBytes.set(operation, Math.max(sizeOf(reply), rememberedBytes));
    return reply;
  } finally {
    memory.release();
  }
}

async function claim(call: Call, memory: RequestMemory, bytes: () => number): Promise<void> {
  const { attempts } = call.deps;
  const { deadline } = attempts;
  const lastMs = deadline.remainingMs() / 2;
  while (!memory.take(bytes())) {
    if (deadline.remainingMs() <= lastMs) throw new Overloaded();
    await jitteredPause(attempts, { minMs: LOOK_MS, maxMs: LOOK_MS });
  }
}
