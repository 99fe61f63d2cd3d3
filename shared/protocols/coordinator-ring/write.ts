/**
 * @module
 * Linearizable writes. A write takes two round trips: the leader checks its condition and orders it, then the record is
 * replicated to the other nodes. A rejection with an `Idempotency-Key` takes three.
 *
 * A write with an unknown outcome is retried with the same operation id and the newest configuration. Each record lists
 * its recent writes, so the write takes effect only once.
 */

import { attemptWrite, type Expired, type WriteAttempt } from "../../kernel/attempts.ts";
import { isUpstreamSubrequestLimit, UpstreamError } from "../../kernel/errors.ts";
import { fullError, isFull } from "../../redis/even-if-full.ts";
import {
  type Content,
  isRejection,
  type Op,
  type Precondition,
  type RecordWritten,
} from "../records/write-types.ts";
import { type Configuration, minEpochOf } from "./configuration.ts";
import type { KeyLocation, RingRecord, WriteReply } from "./node-interface.ts";
import {
  noQuorumError,
  type RingClient,
  type RingMap,
  reportNoResponse,
  ringError,
  sendWithSkewRetry,
  withRejectionAsCause,
} from "./protocol-context.ts";
import { readOnce } from "./read-attempt.ts";
import { settleKey } from "./recover-key.ts";
import { replicate, trimLineage } from "./replicate.ts";

export interface RingWrite extends KeyLocation {
  /** Null deletes the key. */
  readonly content: Content | null;
  /**
   * The value expires after this time, or never by default. For a delete, how long the tombstone's removal may be
   * delayed.
   */
  readonly ttlMs?: number | undefined;
  readonly op: Op;
  readonly condition: Precondition;
}

export interface RingWriteResult {
  readonly written:
    | RecordWritten
    | { readonly kind: "ambiguous"; readonly rejection: RecordWritten };
  readonly configuration: Configuration;
}

/**
 * Writes or deletes one key.
 * @throws UpstreamError with an accurate `outcome`, and with a RingFault as its `storeCode` if nodes responded but
 * could not write
 */
export async function writeRecord(client: RingClient, write: RingWrite): Promise<RingWriteResult> {
  try {
    const isDeletion = write.content === null;
    return await withRejectionAsCause({ ...client, isDeletion }, (watched) =>
      writeUntilDeadline(watched, write),
    );
  } catch (error) {
    throw error instanceof UpstreamError && isFull(error.cause) ? fullError(error.outcome) : error;
  }
}

async function writeUntilDeadline(client: RingClient, write: RingWrite): Promise<RingWriteResult> {
  const { map, attempts } = client;
  let staleEpoch = 0;
  const attempt = async (sent: WriteAttempt) => {
    const configuration = await map.configurationOf(write.partition, staleEpoch);
    const stale = (outcome: UpstreamError["outcome"]) => {
      staleEpoch = configuration.epoch;
      return ringError("STALE_EPOCH", outcome);
    };
    const written = await writeOnce(client, configuration, { ...sent, write, stale });
    if (written.kind === "expired") return written;
    // This rejection is not stored in the record, so an earlier attempt may still arrive and take effect.
    if (written.kind === "too_many_ops" && sent.mayHaveApplied) {
      throw ringError("TOO_MANY_OPS", "not_applied");
    }
    return { kind: "done" as const, written, configuration };
  };
  const { reply, mayHaveApplied } = await attemptWrite("redis", attempts, attempt);
  const isAmbiguous = mayHaveApplied && isRejection(reply.written);
  return isAmbiguous
    ? { ...reply, written: { kind: "ambiguous", rejection: reply.written } }
    : reply;
}

interface Attempt extends WriteAttempt {
  readonly write: RingWrite;
  /** Builds the error for a node that has promised a higher epoch. */
  readonly stale: (outcome: UpstreamError["outcome"]) => UpstreamError;
}

async function writeOnce(
  client: RingClient,
  configuration: Configuration,
  attempt: Attempt,
): Promise<RecordWritten | Expired> {
  const { write, expiresAtMs, stale } = attempt;
  const tooFewReplicasError = (outcome: UpstreamError["outcome"]) =>
    noQuorumError(client, configuration, { storeCode: "TOO_FEW_REPLICAS", outcome });
  // Probe with a read, because a write that only the leader accepts would have an unknown outcome.
  if (client.isQuorumDown?.(configuration)) {
    const probe = await readOnce(client, configuration, write, { isOfLeader: false });
    if (probe.kind === "too_few") throw tooFewReplicasError("not_applied");
  }
  let reply = await writeOnLeader(client, configuration, attempt);
  if (reply.kind === "unsettled") {
    const settled = await settleKey(client, configuration, write);
    if (settled.kind === "stale") throw stale("not_applied");
    if (settled.kind === "too_few") throw tooFewReplicasError("not_applied");
    reply = await writeOnLeader(client, configuration, attempt);
    if (reply.kind !== "applied") client.map.reportDeleted(write.partition);
  }
  if (reply.kind === "untrimmed") {
    const read = await readOnce(client, configuration, write, { isOfLeader: true });
    if (read.kind === "stale") throw stale("not_applied");
    if (read.kind === "too_few") throw tooFewReplicasError("not_applied");
    await trimLineage(client.nodes, configuration, { ...write, ballot: read.record.ballot });
    reply = await writeOnLeader(client, configuration, attempt);
  }
  switch (reply.kind) {
    case "expired":
      return reply;
    case "stale":
      throw stale("not_applied");
    case "absent":
    case "unsettled":
    case "untrimmed":
      throw noQuorumError(client, configuration, {
        storeCode: "NO_LEADER",
        outcome: "not_applied",
      });
    case "decided":
      return await confirmResult(client, configuration, attempt, reply.written);
    case "applied": {
      const { partition, key } = write;
      const records = [{ key, record: reply.record }];
      const request = { partition, epoch: configuration.epoch, expiresAtMs, records };
      const outcome = await replicate(client, configuration, request);
      if (outcome.kind === "held") return toWritten(reply.record, reply.isCreated);
      throw outcome.kind === "stale" ? stale("unknown") : tooFewReplicasError("unknown");
    }
  }
}

async function writeOnLeader(
  client: RingClient,
  configuration: Configuration,
  { write, expiresAtMs, mayHaveApplied }: Attempt,
): Promise<WriteReply> {
  const { nodes, map, attempts } = client;
  const { leader, epoch } = configuration;
  const minEpoch = minEpochOf(configuration, leader);
  const send = (expiresAtMs: number) =>
    nodes.write(leader, { ...write, epoch, minEpoch, expiresAtMs });
  try {
    // Do not adjust a retry to the node's clock: a node whose clock is ahead may already have forgotten the earlier
    // attempt, and would apply the write again.
    const reply = mayHaveApplied
      ? await send(expiresAtMs)
      : await sendWithSkewRetry(attempts, expiresAtMs, send);
    if (reply.kind === "absent") map.reportFailure(write.partition, leader, "absent");
    reportDeleted(map, write, reply);
    return reply;
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    reportNoResponse(
      client,
      { partition: write.partition, node: leader, failure: "silent" },
      error,
    );
    if (!isUpstreamSubrequestLimit(error)) reportDeleted(map, write, null);
    const { outcome } = error;
    throw noQuorumError(client, configuration, { storeCode: "NO_LEADER", outcome });
  }
}

function reportDeleted(map: RingMap, write: RingWrite, reply: WriteReply | null): void {
  const { partition, content, ttlMs } = write;
  if (leavesTombstone(write, reply)) map.reportDeleted(partition, content === null ? ttlMs : 0);
  else if (ttlMs !== undefined && (reply === null || reply.kind === "applied")) {
    map.reportDeleted(partition, ttlMs);
  }
}

/** Whether the write leaves a tombstone on the leader. If the leader did not reply, whether it may have left one. */
function leavesTombstone({ content, op }: RingWrite, reply: WriteReply | null): boolean {
  const isRejectionStored = op.body !== "";
  if (reply === null) return content === null || isRejectionStored;
  if (reply.kind === "applied") return content === null;
  if (reply.kind !== "decided" || reply.written.kind !== "refused") return false;
  return reply.written.version === null && isRejectionStored;
}

/** Confirms that the record behind this result is on a quorum. Otherwise it could be lost together with the leader. */
async function confirmResult(
  client: RingClient,
  configuration: Configuration,
  { write, stale }: Attempt,
  written: RecordWritten,
): Promise<RecordWritten> {
  if (written.kind === "mismatch" || written.kind === "too_many_ops") return written;
  const outcome = isRejection(written) ? "not_applied" : "unknown";
  // The other nodes cannot confirm a record that only the leader may have.
  const confirmation = await readOnce(client, configuration, write, { isOfLeader: true });
  if (confirmation.kind === "agreed" && confirmation.node === configuration.leader) return written;
  if (confirmation.kind === "stale") throw stale(outcome);
  throw noQuorumError(client, configuration, { storeCode: "TOO_FEW_REPLICAS", outcome });
}

function toWritten({ value }: RingRecord, isCreated: boolean): RecordWritten {
  if (value === null) return { kind: "deleted", isReplayed: false };
  return { kind: "written", version: value.version, isCreated, isReplayed: false };
}
