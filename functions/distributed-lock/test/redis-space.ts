import { ForcedReleaseLog } from "../../../durable-objects/distributed-lock/forced-release-log.ts";
import { GroupCommit } from "../../../durable-objects/distributed-lock/group-commit.ts";
import type { LockNode, SendSteps } from "../../../durable-objects/distributed-lock/lock-node.ts";
import { LockRows } from "../../../durable-objects/distributed-lock/lock-rows.ts";
import { LockSpace } from "../../../durable-objects/distributed-lock/lock-space.ts";
import {
  BatchScheduler,
  NodeBatcher,
} from "../../../durable-objects/distributed-lock/node-batcher.ts";
import { runStepsOnRedis } from "../../../durable-objects/distributed-lock/redis-node.ts";
import { GroupCommitWindow } from "../../../durable-objects/group-commit-window.ts";
import type { Sql } from "../../../durable-objects/sql.ts";
import { after } from "../../../shared/kernel/time.ts";
import type { spaceKeys } from "../../../shared/protocols/distributed-lock/redis-keys.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { stubOf } from "./simulated-space.ts";

export interface RedisNode {
  readonly port: RedisPort;
  readonly keys: ReturnType<typeof spaceKeys>;
}

/** Runs a lock space in this process, on real Redis nodes and the real clock. */
export function createRedisSpace(sql: Sql, nodes: readonly RedisNode[]) {
  const gate = new BatchScheduler(after);
  return createSpace(sql, (object) =>
    nodes.map(({ port, keys }, at) => {
      const send: SendSteps = (steps, timeoutMs) =>
        runStepsOnRedis(port, { keys, object }, steps, timeoutMs);
      return new NodeBatcher(`n${at}`, Date.now, send, gate);
    }),
  );
}

export function createSpace(sql: Sql, nodesOf: (object: string) => readonly LockNode[]) {
  const rows = new LockRows(sql, () => "us");
  const turn = new GroupCommit(after, new GroupCommitWindow());
  const space = new LockSpace({
    rows,
    forceLog: new ForcedReleaseLog(sql),
    nodes: nodesOf(rows.object),
    clock: Date.now,
    random: Math.random,
    newId: () => crypto.randomUUID(),
    after,
    turn: turn.next,
  });
  const check = (resource: string, fence: number) => rows.check(resource, fence, Date.now());
  return { space, stub: stubOf(space, check, turn) };
}
