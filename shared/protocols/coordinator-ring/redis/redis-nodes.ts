/**
 * @module
 * The Redis implementation of a ring's nodes. Each call runs one script, always on the primary of the database: a
 * replica may lack the latest records and promises.
 */

import { UpstreamError } from "../../../kernel/errors.ts";
import { withClock } from "../../../redis/clock.ts";
import { evenIfFull } from "../../../redis/even-if-full.ts";
import type { RedisArgument, RedisCallOptions, RedisPort } from "../../../redis/port.ts";
import { list } from "../../../redis/reply.ts";
import { defineScript, joinedSource } from "../../../redis/script.ts";
import { conditionArgs, conditionalScript } from "../../records/conditional-script.ts";
import { FENCE_RETENTION_MS } from "../../records/write-conditions.ts";
import { configurationText, minEpochOf } from "../configuration.ts";
import type {
  KeyedRecord,
  PartitionConfiguration,
  PartitionScope,
  ReadRequest,
  RingNodes,
  RingRecord,
  WriteReply,
  WriteRequest,
} from "../node-interface.ts";
import { indexMember } from "../partition.ts";
import acceptSource from "./accept.lua";
import expirySource from "./expiry.lua";
import lineageSource from "./lineage.lua";
import rangeSource from "./list-keys.lua";
import marksSource from "./marks.lua";
import { type NodeKeys, recordKeys } from "./node-keys.ts";
import partitionSource from "./partition.lua";
import promiseSource from "./promise.lua";
import readSource from "./read.lua";
import settleSource from "./recover-key.lua";
import {
  decodeAccept,
  decodeRange,
  decodeRead,
  decodeStatus,
  decodeTimedStatus,
  decodeWrite,
  type LeaderWriteReply,
} from "./replies.ts";
import trimSource from "./trim-lineage.lua";
import writeSource from "./write.lua";

const READ_SOURCE = withClock(expirySource, readSource);
const WRITE_SOURCE = conditionalScript(recordScript(joinedSource(lineageSource, writeSource)));
const ACCEPT_SOURCE = withClock(recordScript(joinedSource(lineageSource, acceptSource)));

/** Default timeout of one call to a node. */
export const NODE_TIMEOUT_MS = 300;

export interface RedisNodesOptions {
  readonly keysOf: (node: string) => NodeKeys;
  /** Returns a node's database. Throws `nodeRemovedError` if the node has none. */
  readonly redisOf: (node: string) => RedisPort;
  readonly timeoutMs?: () => number;
  /** Limits how far `timeoutMs` is extended for a node that may be far away. By default, there is no limit. */
  readonly timeoutMaxMs?: (node: string, timeoutMs: number) => number;
}

/** The error for a node that is still in the ring but no longer in `REDIS_NODES`. The other nodes work without it. */
export function nodeRemovedError(): UpstreamError {
  return new UpstreamError({
    dependency: "redis",
    fault: "unreachable",
    outcome: "not_applied",
  });
}

type Args = readonly RedisArgument[];

const runWrite = defineScript<[string, string, string], Args, LeaderWriteReply>(
  WRITE_SOURCE,
  decodeWrite,
);
const runAccept = defineScript<string[], Args, Awaited<ReturnType<RingNodes["accept"]>>>(
  ACCEPT_SOURCE,
  decodeAccept,
);
const runSettle = defineScript<string[], Args, Awaited<ReturnType<RingNodes["settle"]>>>(
  withClock(recordScript(joinedSource(lineageSource, settleSource))),
  decodeTimedStatus("settled"),
);
const runTrim = defineScript<[string], Args, void>(trimSource, () => {});
const runRead = defineScript<string[], Args, Awaited<ReturnType<RingNodes["readAll"]>>>(
  READ_SOURCE,
  (reply) => list(reply).map(decodeRead),
);
const runRange = defineScript<string[], Args, Awaited<ReturnType<RingNodes["range"]>>>(
  rangeSource,
  (reply) => list(reply).map(decodeRange),
);
const runPromise = defineScript<string[], Args, Awaited<ReturnType<RingNodes["promise"]>>>(
  partitionScript(promiseSource),
  (reply) => list(reply).map(decodeStatus("promised")),
);

export function redisNodes(parts: RedisNodesOptions): RingNodes {
  const { keysOf, redisOf } = parts;
  const options = (node: string) => callOptions(parts, node);
  return {
    ...readMethods(parts),
    async write(node, request) {
      const keys = keysOf(node);
      const reply = await runWrite(
        request.content === null ? evenIfFull(redisOf(node)) : redisOf(node),
        [
          keys.partition(request.partition),
          keys.record(request.key),
          keys.index(request.partition),
        ],
        [
          ...conditionArgs(request),
          request.epoch,
          indexMember(request.key),
          request.content === null ? "delete" : "put",
          request.content?.valueBase64 ?? "",
          request.content?.contentType ?? "",
          request.partition,
          request.minEpoch ?? 0,
          ...(request.ttlMs === undefined ? [] : [request.ttlMs]),
        ],
        options(node),
      );
      return reply.kind === "applied" ? toAppliedReply(request, reply) : reply;
    },
    accept: (node, request) =>
      runAccept(
        request.isDeletion || request.records.every(isTombstone)
          ? evenIfFull(redisOf(node))
          : redisOf(node),
        recordKeys(keysOf(node), request.partition, request.records),
        [request.expiresAtMs, ...epochArgs(request), ...request.records.flatMap(recordArgs)],
        options(node),
      ),
    settle: (node, request) =>
      runSettle(
        evenIfFull(redisOf(node)),
        recordKeys(keysOf(node), request.partition, request.records),
        [request.expiresAtMs, ...epochArgs(request), ...request.records.flatMap(recordArgs)],
        options(node),
      ),
    trim: (node, { key, ballot }) =>
      runTrim(
        evenIfFull(redisOf(node)),
        [keysOf(node).record(key)],
        [ballot.epoch, ballot.counter],
        options(node),
      ),
    promise: (node, { partitions }) =>
      runPromise(
        evenIfFull(redisOf(node)),
        partitions.map(({ partition }) => keysOf(node).partition(partition)),
        partitions.flatMap((configured) => [
          ...configurationArgs(configured),
          minEpochOf(configured.configuration, node),
        ]),
        options(node),
      ),
  };
}

function readMethods(parts: RedisNodesOptions): Pick<RingNodes, "read" | "readAll" | "range"> {
  const { keysOf, redisOf } = parts;
  const readAll = (node: string, requests: readonly ReadRequest[], bytesMax: number) => {
    const redisKeys = keysOf(node);
    return runRead(
      redisOf(node),
      requests.flatMap(({ partition, keys }) => [
        redisKeys.partition(partition),
        ...keys.map(redisKeys.record),
      ]),
      [
        FENCE_RETENTION_MS,
        bytesMax,
        ...requests.flatMap(({ epoch, withValues, keys, minEpoch = 0 }) => [
          epoch,
          withValues ? 1 : 0,
          keys.length,
          minEpoch,
        ]),
      ],
      callOptions(parts, node),
    );
  };
  return {
    async read(node, request) {
      const [reply] = await readAll(node, [request], Number.MAX_SAFE_INTEGER);
      if (reply === undefined) throw new RangeError("one reply for each partition");
      return reply;
    },
    readAll,
    range(node, { partitions, fromFirst, from, to, limit }) {
      const redisKeys = keysOf(node);
      return runRange(
        redisOf(node),
        partitions.flatMap(({ partition }) => [
          redisKeys.partition(partition),
          redisKeys.index(partition),
        ]),
        [limit, fromFirst, from, to, ...partitions.flatMap(epochArgs)],
        callOptions(parts, node),
      );
    },
  };
}

function isTombstone({ record }: KeyedRecord): boolean {
  return record.value === null;
}

function callOptions(parts: RedisNodesOptions, node: string): RedisCallOptions {
  const timeoutMs = parts.timeoutMs?.() ?? NODE_TIMEOUT_MS;
  return {
    timeoutMs,
    timeoutMaxMs: parts.timeoutMaxMs?.(node, timeoutMs) ?? Number.POSITIVE_INFINITY,
  };
}

export function epochArgs({ epoch, minEpoch = 0 }: PartitionScope): Args {
  return [epoch, minEpoch];
}

export function configurationArgs({ configuration }: PartitionConfiguration): Args {
  return [configuration.epoch, configurationText(configuration)];
}

function toAppliedReply(
  { epoch, content }: WriteRequest,
  {
    counter,
    isCreated,
    version,
    ops,
    atMs,
    lineage,
  }: LeaderWriteReply & { readonly kind: "applied" },
): WriteReply {
  const value = content === null || version === null ? null : { ...content, version };
  return {
    kind: "applied",
    record: { ballot: { epoch, counter }, lineage, value, ops, atMs } satisfies RingRecord,
    isCreated,
  };
}

/** Encodes a record in the argument order that `store_from_args` in `partition.lua` expects. */
function recordArgs({ key, record: { ballot, lineage, value, ops, atMs } }: KeyedRecord): Args {
  return [
    indexMember(key),
    ballot.epoch,
    ballot.counter,
    value?.version ?? "",
    value?.valueBase64 ?? "",
    value?.contentType ?? "",
    ops,
    atMs,
    lineage === undefined ? "" : `${lineage.epoch} ${lineage.counters.join(" ")} `,
  ];
}

/** Prepends `partition.lua` to a script, for `defineScript`. */
export function partitionScript(source: string): string {
  return partitionSource + source.slice(source.indexOf("\n") + 1);
}

/** Prepends `partition.lua`, `expiry.lua` and `marks.lua` to a script. */
export function recordScript(source: string): string {
  return partitionScript(joinedSource(expirySource, marksSource, source));
}
