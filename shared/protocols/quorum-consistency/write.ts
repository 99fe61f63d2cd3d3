/**
 * @module
 * One write of one key: its precondition is checked against the newest record, and its operation id is stored with the
 * record, so that a replay is recognised.
 */
import { assert } from "../../kernel/assert.ts";
import { judge, knownOp } from "../records/write-conditions.ts";
import type { RecordWrite, RecordWritten } from "../records/write-types.ts";
import { type Agreed, agree, type Change } from "./agree.ts";
import { NO_BALLOT } from "./ballot.ts";
import { versionWith } from "./expiry.ts";
import type { Quorum } from "./query-voters.ts";
import { historyWith, type RecordHead, type VotedRecord, versionOf } from "./record.ts";

export interface QuorumWrite extends Omit<RecordWrite, "key"> {
  /** Its Idempotency-Key is one that the client generates, and repeats only until it has a response (`MINUTE_KEY`). */
  readonly isBrief?: boolean;
}

/** @throws NoAgreement */
export function write(
  quorum: Quorum,
  name: string,
  asked: QuorumWrite,
): Promise<Agreed<RecordWritten>> {
  const { clock, deadline } = quorum.attempts;
  const { condition, ttlMs } = asked;
  const { kind } = condition;
  const isNamed = isRepeatable(asked);
  const write = { ...asked, expiresAtMs: deadline.expiresAtMs };
  return agree(
    quorum,
    name,
    (found, ballot, nowMs) => {
      // No node tells the time only if none has a record and the write needs one. Then it is refused.
      const endsAtMs = ttlMs === undefined || nowMs === null ? null : nowMs + ttlMs;
      return changed(found, versionWith(ballot, endsAtMs), write, clock());
    },
    {
      withTime: ttlMs !== undefined,
      isDeletion: asked.content === null,
      withContent: kind !== "none" && isNamed,
      // A refusal must be stored too when the caller can repeat the write.
      needsRecord: (kind === "exists" || kind === "version") && !isNamed,
      decidedBy: kind === "none" ? undefined : (chosen) => decidedBy(chosen, write, clock()),
    },
  );
}

/**
 * The result of a preempted write that needs no further round. A rejection is normally stored, so that a late duplicate
 * cannot take effect, and so that a repeat gets the same response. The first is impossible once the expected version has
 * been replaced, because versions only grow. The second does not matter with a key that the client has generated.
 */
function decidedBy(chosen: VotedRecord, asked: ExpiringWrite, nowMs: number): RecordWritten | null {
  const { condition } = asked;
  const newest = chosen.history.at(-1) ?? NO_BALLOT;
  // The version of a new record does not matter: it would need a round.
  const { record, answer } = changed(chosen, newest, asked, nowMs);
  const isOutdated = condition.kind === "version" && condition.version < newest;
  return record === null || (isOutdated && asked.isBrief) ? answer : null;
}

type ExpiringWrite = QuorumWrite & { readonly expiresAtMs: number };

/** @param next the version after the write */
export function changed(
  found: RecordHead,
  next: string,
  asked: ExpiringWrite,
  nowMs: number,
): Change<RecordWritten> {
  const version = versionOf(found);
  const verdict = judge({ version, ops: found.ops }, asked, Math.min(nowMs, asked.expiresAtMs));
  assert(verdict.kind !== "expired", "only voters refuse a write that is late");
  switch (verdict.kind) {
    case "answered":
      return { record: null, answer: verdict.written };
    case "refused": {
      const answer = verdict.written;
      if (!isRepeatable(asked) || found.content === "withheld") return { record: null, answer };
      return { record: { ...found, content: found.content, ops: verdict.ops }, answer };
    }
    case "accepted": {
      const effect = asked.content === null ? "deleted" : version === null ? "created" : "updated";
      const known = knownOp(asked, effect, asked.content === null ? null : next);
      const record: VotedRecord = {
        content: asked.content,
        history: historyWith(found.history, next),
        ops: isRepeatable(asked) ? [...verdict.ops, known] : verdict.ops,
      };
      if (asked.content === null) return { record, answer: { kind: "deleted", isReplayed: false } };
      const isCreated = version === null;
      return { record, answer: { kind: "written", version: next, isCreated, isReplayed: false } };
    }
  }
}

/** A caller can repeat a write only with an Idempotency-Key. Our own retries are recognised by their ballots. */
function isRepeatable({ op }: Pick<RecordWrite, "op">): boolean {
  return op.body !== "";
}
