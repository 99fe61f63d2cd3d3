/**
 * @module
 * The scripts of a node, each with its typed reply. `redis-node.ts` calls them.
 */

import { withClock } from "../../../redis/clock.ts";
import type { RedisReply } from "../../../redis/port.ts";
import { integer, list, MalformedReply, nullable, text } from "../../../redis/reply.ts";
import { defineScript } from "../../../redis/script.ts";
import { type KnownOp, parseOps } from "../../records/write-conditions.ts";
import { ValueTooLarge } from "../../records/write-types.ts";
import type { ProbeResult, TombstoneListing, VotingStatus } from "../node-interface.ts";
import type { VotedRecord } from "../record.ts";
import type {
  AcceptedRecord,
  AcceptResult,
  DeleteExpiredResult,
  ListResult,
  NoVote,
  PrepareResult,
  ReadManyResult,
  ReadResult,
  ReadValue,
} from "../voter.ts";
import acceptSource from "./accept.lua";
import admitSource from "./admit-voter.lua";
import beginSource from "./begin-epoch.lua";
import collectSource from "./collect-tombstone.lua";
import deleteExpiredSource from "./delete-expired.lua";
import joinSource from "./join-as-candidate.lua";
import listSource from "./list.lua";
import deletedSource from "./list-tombstones.lua";
import prepareSource from "./prepare.lua";
import probeSource from "./probe.lua";
import readSource from "./read.lua";
import ballotsSource from "./read-ballots.lua";
import readManySource from "./read-many.lua";
import relistSource from "./repair-indexes.lua";
import hintSource from "./store-hint.lua";

type Keys = [record: string, mark: string];

export const runRead = defineScript<Keys, [members: string, bytesMax: number | ""], ReadResult>(
  withClock(readSource),
  (reply) => {
    const [kind, epoch, ballot, history, ops, type, value, now] = list(reply);
    if (kind === "too_large") throw new ValueTooLarge();
    if (kind !== "holds") return decodeNoVote(kind);
    const record = decodeRecord(history, ops, type, value);
    return {
      kind,
      epoch: text(epoch),
      ballot: text(ballot),
      record,
      nowMs: nullable(now, integer),
    };
  },
);

/** Number of fields that `read-many.lua` returns for each name. */
const FIELDS_PER_NAME = 5;

export const runReadMany = defineScript<
  string[],
  [members: string, valueBytes: number],
  ReadManyResult
>(withClock(readManySource), (reply) => {
  const [kind, now, ...parts] = list(reply);
  if (kind !== "holds") return decodeNoVote(kind);
  const records = Array.from({ length: parts.length / FIELDS_PER_NAME }, (_, at) =>
    decodeHeldValue(parts.slice(at * FIELDS_PER_NAME, (at + 1) * FIELDS_PER_NAME)),
  );
  return { kind, nowMs: nullable(now, integer), records };
});

function decodeHeldValue(parts: readonly RedisReply[]): AcceptedRecord<ReadValue | null> {
  const [epoch, ballot, version, type, value] = parts;
  const contentType = nullable(type, text);
  const record =
    contentType === null
      ? null
      : { version: text(version), contentType, valueBase64: nullable(value, text) };
  return { epoch: text(epoch), ballot: text(ballot), record };
}

export const runList = defineScript<
  string[],
  [members: string, prefix: string, after: string, limit: number],
  ListResult
>(listSource, (reply) => {
  const [kind, epoch, born, ...names] = list(reply);
  if (kind !== "lists") return decodeNoVote(kind);
  return { kind, epoch: text(epoch), born: text(born), names: names.map(text) };
});

export const runPrepare = defineScript<Keys, (string | number)[], PrepareResult>(
  withClock(prepareSource),
  (reply) => {
    const [kind, epoch, ballot, history, ops, type, value, now] = list(reply);
    if (kind === "outbid") {
      const [, promised, leaseMs] = list(reply);
      return { kind: "preempted", ballot: text(promised), leaseMs: integer(leaseMs) };
    }
    if (kind === "absent") return { kind, epoch: text(epoch) };
    if (kind !== "promised") return decodeNoVote(kind);
    const record = decodeRecord(history, ops, type, value);
    return {
      kind,
      epoch: text(epoch),
      ballot: text(ballot),
      record,
      nowMs: nullable(now, integer),
    };
  },
);

export const runAccept = defineScript<string[], (string | number)[], AcceptResult>(
  withClock(acceptSource),
  (reply) => {
    const [kind, detail] = list(reply);
    if (kind === "accepted" || kind === "expired")
      return { kind, nowMs: nullable(detail, integer) };
    if (kind === "outbid") return { kind: "preempted", ballot: text(detail) };
    if (kind === "epoch_over") return { kind, epoch: text(detail) };
    return decodeNoVote(kind);
  },
);

export const runDeleteExpired = defineScript<string[], (string | number)[], DeleteExpiredResult>(
  withClock(deleteExpiredSource),
  (reply) => {
    const [kind, ...promised] = list(reply);
    if (kind !== "deleted") return decodeNoVote(kind);
    return { kind, promised: promised.map((ballot) => nullable(ballot, text)) };
  },
);

export const runBegin = defineScript<
  string[],
  [members: string, epoch: string, id: string],
  VotingStatus
>(beginSource, (reply) => {
  const [kind, epoch] = list(reply);
  return kind === "voting" ? { kind, epoch: text(epoch) } : decodeNoVote(kind);
});

export const runProbe = defineScript<string[], [members: string], ProbeResult>(
  probeSource,
  (reply) => {
    const [kind, epoch, born] = list(reply);
    return kind === "voting" ? { kind, epoch: text(epoch), born: text(born) } : decodeNoVote(kind);
  },
);

export const runJoin = defineScript<Keys, [nonce: string], string | null>(joinSource, (reply) =>
  nullable(reply, text),
);

const isOne = (reply: RedisReply) => integer(reply) === 1;

export const runAdmit = defineScript<string[], string[], boolean>(admitSource, isOne);
export const runCollect = defineScript<string[], string[], boolean>(collectSource, isOne);
export const runRelist = defineScript<string[], string[], boolean>(relistSource, isOne);
export const runHint = defineScript<[hints: string], [name: string, limit: number], boolean>(
  withClock(hintSource),
  isOne,
);
export const runBallots = defineScript<string[], [], readonly string[]>(ballotsSource, (reply) =>
  list(reply).map(text),
);

export const runDeleted = defineScript<
  string[],
  [beforeMs: number, limit: number],
  TombstoneListing
>(deletedSource, (reply) => {
  const [nextAt, names, expired] = list(reply);
  return {
    names: list(names).map(text),
    expired: list(expired).map(text),
    nextAtMs: nextAt === "" ? null : Number(text(nextAt)),
  };
});

function decodeNoVote(kind: RedisReply | undefined): NoVote {
  if (kind !== "empty" && kind !== "foreign") throw new MalformedReply();
  return { kind };
}

const NO_OPS: readonly KnownOp[] = [];

function decodeRecord(
  history: RedisReply | undefined,
  ops: RedisReply | undefined,
  type: RedisReply | undefined,
  value: RedisReply | undefined,
): VotedRecord {
  const contentType = nullable(type, text);
  return {
    content: contentType === null ? null : { contentType, valueBase64: text(value) },
    history: text(history).split(" "),
    ops: ops === "" ? NO_OPS : parseOps(text(ops)),
  };
}
