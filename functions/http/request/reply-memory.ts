/**
 * @module
 * Lets only so many requests read large replies at once as the isolate has memory for. The others wait. Without this they
 * would also wait, for the stores, and take healthy stores for dead ones.
 *
 * Nobody knows the size of a reply before it is there. So each read claims what the recent replies of its operation needed.
 * While these are small, nothing is claimed and nobody waits. Until the first reply, each counts as large.
 */
import type { Call } from "../endpoint.ts";
import { VALUE_BYTES_MAX } from "./body.ts";
import { RequestMemory } from "./memory-limit.ts";
import { Overloaded } from "./overloaded.ts";

/** A smaller reply leaves this part of what was expected. So a hundred small ones follow before a large one is forgotten. */
const REMEMBERED_PART = 0.95;
/** How often a waiting request looks for room. On Workers it must not await a promise of another request. */
const LOOK_MS = 10;

/** Expected until the first reply: the longest value, in base64. */
const UNKNOWN_BYTES = Math.ceil((4 * VALUE_BYTES_MAX) / 3);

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
}

/** @throws Overloaded when half of the request's time has passed and there is no room yet */
export async function withReplyMemory<Reply>(
  call: Call,
  { copies, sizeOf }: ReplySize<Reply>,
  read: () => Promise<Reply>,
) {
  const operation = call.spec.operation;
  const memory = new RequestMemory(call.deps);
  if (!expectedBytes.has(operation)) expectedBytes.set(operation, UNKNOWN_BYTES);
  await claim(call, memory, copies);
  try {
    const reply = await read();
    const expected = expectedReplyBytes(call);
    const rememberedBytes = expected === UNKNOWN_BYTES ? 0 : Math.floor(REMEMBERED_PART * expected);
    expectedBytes.set(operation, Math.max(sizeOf(reply), rememberedBytes));
    return reply;
  } finally {
    memory.release();
  }
}

async function claim(call: Call, memory: RequestMemory, copies: number): Promise<void> {
  const { deadline, sleep } = call.deps.attempts;
  const lastMs = deadline.remainingMs() / 2;
  while (!memory.take(copies * expectedReplyBytes(call))) {
    if (deadline.remainingMs() <= lastMs) throw new Overloaded();
    await sleep(LOOK_MS);
  }
}
