import { storeNodes } from "../../shared/config/databases.ts";
import type { WorkerEnv } from "../../shared/config/read-binding.ts";
import { resolveLockStore } from "../../shared/config/store-choice.ts";
import { deadlineAfter } from "../../shared/kernel/deadline.ts";
import { TIMEOUT_MAX_MS } from "../../shared/kernel/store-calls/round-trip-time.ts";
import { after } from "../../shared/kernel/time.ts";
import {
  lockVoters,
  type SpaceKeys,
  type SpaceRef,
  spaceKeys,
} from "../../shared/protocols/distributed-lock/redis-keys.ts";
import { evenIfFull, isFull } from "../../shared/redis/even-if-full.ts";
import type { RedisPort, RedisReply } from "../../shared/redis/port.ts";
import { integer, list, MalformedReply } from "../../shared/redis/reply.ts";
import { defineScript } from "../../shared/redis/script.ts";
import { objectStores } from "../redis-stores.ts";
import {
  type LockNode,
  NODES_WITHOUT_REDIS,
  type SendSteps,
  type Step,
  type StepResult,
} from "./lock-node.ts";
import source from "./lock-steps.lua";
import { BatchScheduler, NodeBatcher } from "./node-batcher.ts";

const runSteps = defineScript<
  readonly string[],
  readonly (string | number)[],
  (StepResult | null)[]
>(source, decodeStepResults);

interface Space {
  readonly keys: SpaceKeys;
  readonly object: string;
}

/** Leaves the adaptive timeout in charge, even if the script must be sent in a second request. */
const NODE_DEADLINE_MS = 2 * TIMEOUT_MAX_MS;

/** Connects a space to the deployment's voting nodes. */
export function createNodes(env: WorkerEnv, ref: SpaceRef, object: string): readonly LockNode[] {
  const clock = () => Date.now();
  const { config, redisNamed } = objectStores(env, clock);
  if (resolveLockStore(config).kind === "objects") return NODES_WITHOUT_REDIS;
  const keys = spaceKeys(ref);
  const scheduler = new BatchScheduler(after);
  return lockVoters(storeNodes(config) ?? []).map(({ id, database }) => {
    const sendSteps: SendSteps = (steps, timeoutMs) => {
      const redis = redisNamed(database, deadlineAfter(clock, NODE_DEADLINE_MS));
      return runStepsOnRedis(redis, { keys, object }, steps, timeoutMs);
    };
    return new NodeBatcher(id, clock, sendSteps, scheduler);
  });
}

/**
 * Runs the steps on one node, in order and in one request. A result is null if the node is too full to run that step.
 *
 * @throws UpstreamError
 */
export async function runStepsOnRedis(
  redis: RedisPort,
  space: Space,
  steps: readonly Step[],
  timeoutMs: number,
): Promise<readonly (StepResult | null)[]> {
  const otherSteps = steps.filter(({ verb }) => verb !== "acquire");
  if (otherSteps.length < steps.length) {
    try {
      return await send(redis, space, steps, timeoutMs);
    } catch (error) {
      if (!isFull(error) || otherSteps.length === 0) throw error;
    }
  }
  // A full database grants no lease, but still renews and releases the existing ones.
  const results = await send(evenIfFull(redis), space, otherSteps, timeoutMs);
  return steps.map((step) => results[otherSteps.indexOf(step)] ?? null);
}

function send(
  redis: RedisPort,
  { keys, object }: Space,
  steps: readonly Step[],
  timeoutMs: number,
): Promise<readonly (StepResult | null)[]> {
  const locks = steps.map(({ lock }) => keys.lock(lock));
  const args = steps.flatMap(({ verb, fence, value, ttlMs }) => [verb, fence, value, ttlMs]);
  return runSteps(redis, [keys.highest, ...locks], [object, ...args], { timeoutMs });
}

function decodeStepResults(reply: RedisReply): (StepResult | null)[] {
  const [highest, ...rest] = list(reply).map(integer);
  if (highest === undefined || rest.length % 2 !== 0) throw new MalformedReply();
  return Array.from({ length: rest.length / 2 }, (_, index) => {
    const leftMs = rest[2 * index + 1] ?? -2;
    if (rest[2 * index] === -1) return null;
    return { isDone: rest[2 * index] === 1, leftMs: leftMs < 0 ? null : leftMs, highest };
  });
}
