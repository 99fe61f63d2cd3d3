import type { Expired } from "../../../kernel/attempts.ts";
import type { RedisReply } from "../../../redis/port.ts";
import { expired, integer, list, MalformedReply, nullable, text } from "../../../redis/reply.ts";
import { decodeConditionReply } from "../../records/conditional-script.ts";
import { FENCE_RETENTION_MS } from "../../records/write-conditions.ts";
import { type Ballot, ZERO_BALLOT } from "../ballot.ts";
import type { Lineage } from "../lineage.ts";
import type {
  AcceptReply,
  ExpiryMark,
  MarkPage,
  NodePartitionStatus,
  NodeReadReply,
  NodeRejection,
  RangeReply,
  RingRecord,
  WriteReply,
} from "../node-interface.ts";
import { keyOfMember } from "../partition.ts";

/** Creates a decoder for a reply that is either the bare status `successKind` or a rejection. */
export function decodeStatus<Kind extends string>(successKind: Kind) {
  return (reply: RedisReply): { readonly kind: Kind } | NodeRejection => {
    const [kind] = list(reply);
    return kind === successKind ? { kind: successKind } : decodeRejection(reply);
  };
}

/** Like `decodeStatus`, for a call that may also have expired. */
export function decodeTimedStatus<Kind extends string>(successKind: Kind) {
  const read = decodeStatus(successKind);
  return (reply: RedisReply): { readonly kind: Kind } | NodeRejection | Expired =>
    list(reply)[0] === "expired" ? expired(reply) : read(reply);
}

export function decodeAccept(reply: RedisReply): AcceptReply {
  return list(reply)[0] === "forked" ? { kind: "forked" } : decodeTimedStatus("held")(reply);
}

function decodeRejection(reply: RedisReply): NodeRejection {
  const [kind, epoch] = list(reply);
  if (kind === "absent") return { kind };
  if (kind === "stale") return { kind, epoch: integer(epoch) };
  throw new MalformedReply();
}

/** The reply of the leader's write script. It omits the value, which the caller already has. */
export type LeaderWriteReply =
  | Exclude<WriteReply, { readonly kind: "applied" }>
  | {
      readonly kind: "applied";
      readonly counter: number;
      readonly isCreated: boolean;
      readonly version: string | null;
      readonly ops: string;
      readonly atMs: number;
      readonly lineage: Lineage;
    };

export function decodeWrite(reply: RedisReply): LeaderWriteReply {
  const [kind, counter, effect, version, ops, atMs, lineage] = list(reply);
  if (kind === "unsettled" || kind === "untrimmed") return { kind };
  if (kind === "applied") {
    return {
      kind,
      counter: integer(counter),
      isCreated: effect === "created",
      version: version === "" ? null : text(version),
      ops: text(ops),
      atMs: integer(atMs),
      lineage: parseLineage(text(lineage)),
    };
  }
  const written = decodeConditionReply(reply);
  if (written === null) return decodeRejection(reply);
  return written.kind === "expired" ? written : { kind: "decided", written };
}

/** Decodes the key names of one partition. */
export function decodeRange(reply: RedisReply): RangeReply | NodeRejection {
  const [kind, ...members] = list(reply);
  return kind === "listed" ? { kind, members: members.map(text) } : decodeRejection(reply);
}

/** Decodes a node's state of one partition, and the requested records. */
export function decodeRead(reply: RedisReply): NodeReadReply | NodeRejection {
  const [kind, promised, isComplete, ...rawRecords] = list(reply);
  if (kind !== "read") return decodeRejection(reply);
  return {
    kind,
    promised: integer(promised),
    isComplete: integer(isComplete) === 1,
    records: rawRecords.map(decodeRecord),
  };
}

/** Fields that were not requested are empty. */
function decodeRecord(reply: RedisReply): RingRecord {
  const [epoch, counter, version, atMs, lineage, endsAtMs, expiresInMs, ops, type, value] =
    list(reply);
  const ballot =
    epoch === null || epoch === undefined
      ? ZERO_BALLOT
      : { epoch: integer(epoch), counter: integer(counter) };
  const versionText = nullable(version, text);
  const remainingTtlMs = nullable(expiresInMs, integer);
  const endsMs = nullable(endsAtMs, integer);
  const isLeftOut = nullable(type, text) !== null && nullable(value, text) === null;
  return {
    ballot,
    lineage: lineageOf(ballot, textOrEmpty(lineage)),
    value:
      versionText === null
        ? null
        : {
            version: versionText,
            valueBase64: textOrEmpty(value),
            contentType: textOrEmpty(type),
            ...(remainingTtlMs !== null && { expiresInMs: remainingTtlMs }),
          },
    ops: textOrEmpty(ops),
    atMs: nullable(atMs, integer) ?? 0,
    ...(endsMs !== null && { endsAtMs: endsMs }),
    ...(isLeftOut && { isLeftOut }),
  };
}

/** Ignores a lineage that has outlived its record, as `lineage_of` in `lineage.lua` does. */
function lineageOf({ epoch, counter }: Ballot, stored: string): Lineage | undefined {
  const isCurrent = epoch === 0 ? stored !== "" : stored.startsWith(`${epoch} ${counter} `);
  return isCurrent ? parseLineage(stored) : undefined;
}

function parseLineage(stored: string): Lineage {
  const [epoch = 0, ...counters] = stored.trimEnd().split(" ").map(Number);
  return { epoch, counters };
}

/** See `marks.lua` for the fields and their values. */
export function decodeMarkPage(reply: RedisReply): MarkPage {
  const [cursor, pairs, unmarked] = list(reply);
  const fields = list(pairs);
  const marks: ExpiryMark[] = [];
  for (let at = 0; at < fields.length; at += 2) {
    const [atMs, endsAtMs, isDeleted, isFenced] = text(fields[at + 1]).split(",");
    marks.push({
      key: keyOfMember(text(fields[at]).slice("mark ".length)),
      isDeleted: isDeleted === "1",
      atMs: integer(atMs) + (isFenced === "1" ? FENCE_RETENTION_MS : 0),
      endsAtMs: integer(endsAtMs) || undefined,
    });
  }
  return {
    marks,
    cursor: cursor === "0" ? null : text(cursor),
    unmarked: nullable(unmarked, text),
  };
}

const textOrEmpty = (reply: RedisReply | undefined) => nullable(reply, text) ?? "";

export function decodeStatuses(reply: RedisReply): readonly (NodePartitionStatus | null)[] {
  return list(reply).map((entry) => {
    const [promised, configuration, first, second] = list(entry);
    return promised === null || promised === undefined
      ? null
      : {
          promised: integer(promised),
          text: textOrEmpty(configuration),
          digest: `${textOrEmpty(first) || 0} ${textOrEmpty(second) || 0}`,
        };
  });
}
