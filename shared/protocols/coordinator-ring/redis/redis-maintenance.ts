/**
 * @module
 * The Redis implementation of the node calls that only the coordinator makes.
 */

import { withClock } from "../../../redis/clock.ts";
import { evenIfFull } from "../../../redis/even-if-full.ts";
import { listMembers } from "../../../redis/members.ts";
import type { RedisArgument, RedisCallOptions } from "../../../redis/port.ts";
import { integer, list, nullable, oneOf, text } from "../../../redis/reply.ts";
import { defineScript } from "../../../redis/script.ts";
import {
  type Admission,
  type Identity,
  listRecords,
  type PartitionScope,
  type RingMaintenance,
} from "../node-interface.ts";
import { indexMember, keyOfMember } from "../partition.ts";
import admitSource from "./admit-node.lua";
import identifySource from "./assign-identity.lua";
import collectSource from "./collect-tombstones.lua";
import forgetSource from "./drop-partition.lua";
import marksSource from "./list-marks.lua";
import completeSource from "./mark-recovered.lua";
import { recordKeys } from "./node-keys.ts";
import statusSource from "./partition-status.lua";
import probeSource from "./probe.lua";
import {
  configurationArgs,
  epochArgs,
  NODE_TIMEOUT_MS,
  partitionScript,
  type RedisNodesOptions,
  recordScript,
  redisNodes,
} from "./redis-nodes.ts";
import refreshSource from "./refresh-marks.lua";
import { decodeMarkPage, decodeStatus, decodeStatuses, decodeTimedStatus } from "./replies.ts";

/** Maximum number of keys that one `forget` call removes. */
const FORGET_BATCH_SIZE = 100;

/** About this many marks are read in one call. */
const MARKS_PER_PAGE = 500;

/** The timeout is multiplied by this factor for calls with many keys or records. */
const BATCH_TIMEOUT_FACTOR = 2;

type Args = readonly RedisArgument[];
type MethodResult<Method extends keyof RingMaintenance> = Awaited<
  ReturnType<RingMaintenance[Method]>
>;

const runStatus = defineScript<string[], Args, MethodResult<"partitionStatus">>(
  statusSource,
  decodeStatuses,
);
const runProbe = defineScript<[string], Args, MethodResult<"identity">>(probeSource, (reply) =>
  nullable(reply, (found) => parseIdentity(text(found))),
);
const runIdentify = defineScript<[string], [string], MethodResult<"identify">>(
  identifySource,
  (reply) => {
    const [identity, nowMs] = list(reply);
    return { identity: parseIdentity(text(identity)), nowMs: integer(nowMs) };
  },
);
const runAdmit = defineScript<string[], Args, MethodResult<"admit">>(
  withClock(partitionScript(admitSource)),
  (reply) => oneOf(["admitted", "refused"], reply),
);
const runComplete = defineScript<string[], Args, MethodResult<"complete">>(
  partitionScript(completeSource),
  (reply) => list(reply).map(decodeStatus("completed")),
);
const runCollect = defineScript<string[], Args, MethodResult<"collect">>(
  withClock(recordScript(collectSource)),
  decodeTimedStatus("collected"),
);
const runMarks = defineScript<[string], Args, MethodResult<"marks">>(marksSource, decodeMarkPage);
const runRefresh = defineScript<string[], Args, MethodResult<"refresh">>(
  recordScript(refreshSource),
  decodeStatus("refreshed"),
);
const runForget = defineScript<string[], Args, MethodResult<"forget">>(forgetSource, (reply) =>
  oneOf(["more", "forgotten", "refused"], reply),
);

export function redisMaintenance(parts: RedisNodesOptions): RingMaintenance {
  const { keysOf, redisOf } = parts;
  const options = () => batchOptions(parts);
  const nodes = redisNodes(parts);
  return {
    ...nodes,
    partitionStatus: (node, partitions) =>
      runStatus(redisOf(node), partitions.map(keysOf(node).partition), [], options()),
    ...admissionMethods(parts),
    async list(node, request) {
      const { partition, epoch, minEpoch = 0 } = request;
      const members = await listMembers(
        redisOf(node),
        keysOf(node).index(partition),
        request,
        options(),
      );
      const keys = members.map(keyOfMember);
      const reply = await nodes.read(node, { partition, epoch, minEpoch, keys, withValues: false });
      return reply.kind === "read" ? { kind: "listed", entries: listRecords(keys, reply) } : reply;
    },
    marks: (node, partition, cursor) =>
      runMarks(
        redisOf(node),
        [keysOf(node).partition(partition)],
        [cursor ?? "0", MARKS_PER_PAGE],
        options(),
      ),
    refresh: (node, { partition, epoch, minEpoch = 0, keys, covers }) =>
      runRefresh(
        evenIfFull(redisOf(node)),
        [keysOf(node).partition(partition), ...keys.map(keysOf(node).record)],
        [epoch, covers ?? "", minEpoch, ...keys.map(indexMember)],
        options(),
      ),
    complete: (node, requests) =>
      runComplete(
        evenIfFull(redisOf(node)),
        requests.map(({ partition }) => keysOf(node).partition(partition)),
        requests.flatMap(epochArgs),
        options(),
      ),
    collect(node, { partition, epoch, minEpoch = 0, expiresAtMs, records }) {
      return runCollect(
        evenIfFull(redisOf(node)),
        recordKeys(keysOf(node), partition, records),
        [
          expiresAtMs,
          epoch,
          minEpoch,
          ...records.flatMap(({ key, record: { ballot } }) => [
            indexMember(key),
            ballot.epoch,
            ballot.counter,
          ]),
        ],
        options(),
      );
    },
    async forget(node, { partition, epoch }: PartitionScope) {
      const keys = keysOf(node);
      const members = await listMembers(
        redisOf(node),
        keys.index(partition),
        { after: "", limit: FORGET_BATCH_SIZE },
        options(),
      );
      const all = recordKeys(
        keys,
        partition,
        members.map((member) => ({ key: keyOfMember(member) })),
      );
      return await runForget(evenIfFull(redisOf(node)), all, [epoch, ...members], options());
    },
  };
}

function batchOptions({ timeoutMs }: RedisNodesOptions): RedisCallOptions {
  return { timeoutMs: BATCH_TIMEOUT_FACTOR * (timeoutMs?.() ?? NODE_TIMEOUT_MS) };
}

function admissionMethods(parts: RedisNodesOptions) {
  const { keysOf, redisOf, timeoutMs } = parts;
  const options = () => batchOptions(parts);
  return {
    identity(node: string) {
      // The failure detector adapts this timeout itself, and ignores a probe that took longer.
      const ms = timeoutMs?.() ?? NODE_TIMEOUT_MS;
      return runProbe(redisOf(node), [keysOf(node).identity], [], {
        timeoutMs: ms,
        timeoutMaxMs: ms,
      });
    },
    identify: (node: string, nonce: string) =>
      runIdentify(redisOf(node), [keysOf(node).identity], [nonce], options()),
    admit: (node: string, { partitions, identity, expiresAtMs }: Admission) =>
      runAdmit(
        redisOf(node),
        [
          keysOf(node).identity,
          ...partitions.map((configured) => keysOf(node).partition(configured.partition)),
        ],
        [expiresAtMs, identityText(identity), ...partitions.flatMap(configurationArgs)],
        options(),
      ),
  } satisfies Pick<RingMaintenance, "identity" | "identify" | "admit">;
}

const identityText = ({ nonce, createdAt }: Identity) => `${nonce} ${createdAt}`;

function parseIdentity(found: string): Identity {
  const [nonce = "", createdAt] = found.split(" ");
  return { nonce, createdAt: Number(createdAt) };
}
