/**
 * @module
 * The Redis implementation of a ring's nodes. Each call runs one script, always on the primary of the database: a
 * replica may lack the latest records and promises.
 */

import { UpstreamError } from "../../../kernel/errors.ts";
import { evenIfFull } from "../../../redis/even-if-full.ts";
import type { RedisArgument, RedisCallOptions, RedisPort } from "../../../redis/port.ts";
import { list } from "../../../redis/reply.ts";
import { defineScript, joinedSource } from "../../../redis/script.ts";
import { conditionalScript, judgeArgs } from "../../records/conditional-script.ts";
import { FENCES_KEPT_MS } from "../../records/write-conditions.ts";
import { configurationText, minEpochOf } from "../configuration.ts";
import type {
  Configured,
  InPartition,
  Keyed,
  ReadAsk,
  RingNodes,
  RingRecord,
  WriteAsk,
  WriteReply,
} from "../node-interface.ts";
import { indexMember } from "../partition.ts";
import acceptSource from "./accept.lua";
import expirySource from "./expiry.lua";
import rangeSource from "./list-keys.lua";
import { type NodeKeys, recordKeys } from "./node-keys.ts";
import { partitionScript, recordScript } from "./partition-script.ts";
import promiseSource from "./promise.lua";
import readSource from "./read.lua";
import settleSource from "./recover-key.lua";
import { inRange, type Ordered, ordered, plain, records, timely } from "./replies.ts";
import writeSource from "./write.lua";

const READ_SOURCE = joinedSource(expirySource, readSource);
const WRITE_SOURCE = conditionalScript(recordScript(writeSource));
const ACCEPT_SOURCE = recordScript(acceptSource);

/** Default timeout of one call to a node. */
export const NODE_TIMEOUT_MS = 300;

export interface RedisNodes {
  readonly keysOf: (node: string) => NodeKeys;
  /** Returns a node's database. Throws `nodeGone` if the node has none. */
  readonly redisOf: (node: string) => RedisPort;
  readonly timeoutMs?: () => number;
  /** Limits how far that timeout is extended for a node that may be distant. Default: no limit. */
  readonly timeoutMaxMs?: (node: string, timeoutMs: number) => number;
}

/** The error for a node that is still in the ring but no longer in `REDIS_NODES`. The other nodes work without it. */
export function nodeGone(): UpstreamError {
  return new UpstreamError({
    dependency: "redis",
    fault: "unreachable",
    outcome: "not_applied",
  });
}

type Args = readonly RedisArgument[];

const runWrite = defineScript<[string, string, string], Args, Ordered>(WRITE_SOURCE, ordered);
const runAccept = defineScript<string[], Args, Awaited<ReturnType<RingNodes["accept"]>>>(
  ACCEPT_SOURCE,
  timely("held"),
);
const runSettle = defineScript<string[], Args, Awaited<ReturnType<RingNodes["settle"]>>>(
  recordScript(settleSource),
  timely("settled"),
);
const runRead = defineScript<string[], Args, Awaited<ReturnType<RingNodes["readAll"]>>>(
  READ_SOURCE,
  (reply) => list(reply).map(records),
);
const runRange = defineScript<string[], Args, Awaited<ReturnType<RingNodes["range"]>>>(
  rangeSource,
  (reply) => list(reply).map(inRange),
);
const runPromise = defineScript<string[], Args, Awaited<ReturnType<RingNodes["promise"]>>>(
  partitionScript(promiseSource),
  (reply) => list(reply).map(plain("promised")),
);

export function redisNodes(parts: RedisNodes): RingNodes {
  const { keysOf, redisOf } = parts;
  const options = (node: string) => optionsOf(parts, node);
  return {
    ...readingOf(parts),
    async write(node, ask) {
      const keys = keysOf(node);
      const reply = await runWrite(
        ask.content === null ? evenIfFull(redisOf(node)) : redisOf(node),
        [keys.partition(ask.partition), keys.record(ask.key), keys.index(ask.partition)],
        [
          ...judgeArgs(ask),
          ask.epoch,
          indexMember(ask.key),
          ask.content === null ? "delete" : "put",
          ask.content?.valueBase64 ?? "",
          ask.content?.contentType ?? "",
          ask.partition,
          ask.minEpoch ?? 0,
          ...(ask.ttlMs === undefined ? [] : [ask.ttlMs]),
        ],
        options(node),
      );
      return reply.kind === "applied" ? appliedOf(ask, reply) : reply;
    },
    accept: (node, ask) =>
      runAccept(
        ask.records.every(isTombstone) ? evenIfFull(redisOf(node)) : redisOf(node),
        recordKeys(keysOf(node), ask.partition, ask.records),
        [ask.expiresAtMs, ...epochArgs(ask), ...ask.records.flatMap(recordArgs)],
        options(node),
      ),
    settle: (node, ask) =>
      runSettle(
        evenIfFull(redisOf(node)),
        recordKeys(keysOf(node), ask.partition, ask.records),
        [ask.expiresAtMs, ...epochArgs(ask), ...ask.records.flatMap(recordArgs)],
        options(node),
      ),
    promise: (node, { partitions }) =>
      runPromise(
        evenIfFull(redisOf(node)),
        partitions.map(({ partition }) => keysOf(node).partition(partition)),
        partitions.flatMap((one) => [
          ...configurationArgs(one),
          minEpochOf(one.configuration, node),
        ]),
        options(node),
      ),
  };
}

function readingOf(parts: RedisNodes): Pick<RingNodes, "read" | "readAll" | "range"> {
  const { keysOf, redisOf } = parts;
  const readAll = (node: string, asks: readonly ReadAsk[], bytesMax: number) => {
    const own = keysOf(node);
    return runRead(
      redisOf(node),
      asks.flatMap(({ partition, keys }) => [own.partition(partition), ...keys.map(own.record)]),
      [
        FENCES_KEPT_MS,
        bytesMax,
        ...asks.flatMap(({ epoch, isWhole, keys, minEpoch = 0 }) => [
          epoch,
          isWhole ? 1 : 0,
          keys.length,
          minEpoch,
        ]),
      ],
      optionsOf(parts, node),
    );
  };
  return {
    async read(node, ask) {
      const [reply] = await readAll(node, [ask], Number.MAX_SAFE_INTEGER);
      if (reply === undefined) throw new RangeError("one reply for each partition");
      return reply;
    },
    readAll,
    range(node, { partitions, fromFirst, from, to, limit }) {
      const own = keysOf(node);
      return runRange(
        redisOf(node),
        partitions.flatMap(({ partition }) => [own.partition(partition), own.index(partition)]),
        [limit, fromFirst, from, to, ...partitions.flatMap(epochArgs)],
        optionsOf(parts, node),
      );
    },
  };
}

function isTombstone({ record }: Keyed): boolean {
  return record.value === null;
}

function optionsOf(parts: RedisNodes, node: string): RedisCallOptions {
  const timeoutMs = parts.timeoutMs?.() ?? NODE_TIMEOUT_MS;
  return {
    timeoutMs,
    timeoutMaxMs: parts.timeoutMaxMs?.(node, timeoutMs) ?? Number.POSITIVE_INFINITY,
  };
}

export function epochArgs({ epoch, minEpoch = 0 }: InPartition): Args {
  return [epoch, minEpoch];
}

export function configurationArgs({ configuration }: Configured): Args {
  return [configuration.epoch, configurationText(configuration)];
}

function appliedOf(
  { epoch, content }: WriteAsk,
  { counter, isCreated, version, ops, atMs }: Ordered & { readonly kind: "applied" },
): WriteReply {
  const value = content === null || version === null ? null : { ...content, version };
  return {
    kind: "applied",
    record: { ballot: { epoch, counter }, value, ops, atMs } satisfies RingRecord,
    isCreated,
  };
}

/** Encodes a record in the argument order that `keep` in `partition.lua` expects. */
function recordArgs({ key, record: { ballot, value, ops, atMs } }: Keyed): Args {
  return [
    indexMember(key),
    ballot.epoch,
    ballot.counter,
    value?.version ?? "",
    value?.valueBase64 ?? "",
    value?.contentType ?? "",
    ops,
    atMs,
  ];
}
