/**
 * @module
 * What a consumer does with the messages that it received: acknowledges them, returns them, or extends their time.
 *
 * Invariants:
 *
 * 1. Only the receipt of a message's newest delivery is valid. All others are `stale`, including those of the same
 *    consumer.
 * 2. An `ack` or `nack` that is retried with the same receipts gets the first result for `SETTLED_ANSWER_MS`, whoever
 *    sends it, unless the group was recreated. This is safe, because these receipts can never be valid again.
 */

import { deadLetterNotice, type Failure } from "../../shared/client/consumer/failure.ts";
import { attemptWrite } from "../../shared/kernel/attempts.ts";
import { shortHash } from "../../shared/kernel/encoding/short-hash.ts";
import { RESULT_MARGIN_MS, workerOperationId } from "../../shared/kernel/idempotency.ts";
import { partitionKeys } from "../../shared/protocols/line-streams/keys.ts";
import { evenIfFull } from "../../shared/redis/even-if-full.ts";
import {
  type GroupName,
  keysOf,
  type NoSuchGroup,
  type StreamsAccess,
  tell,
  withGroup,
} from "./context.ts";
import type { Group } from "./group-config.ts";
import { encodeReceipt, type Receipt, type ReceiptStatus } from "./identifiers/receipt.ts";
import { LETTERS_MAX } from "./poll.ts";
import { runSettle } from "./redis/acknowledge-script.ts";
import { countAcks } from "./retention-warning.ts";

/** Receipts of one call. */
export const RECEIPTS_MAX = 100;
export const DELAY_MS_MAX = 3_600_000;
/** How long after its deadline a call can be repeated and gets the first answer. */
const SETTLED_ANSWER_MS = 30_000;

export type Settlement =
  | { readonly kind: "ack" }
  /** With `failure`, a message that may not be delivered again becomes a dead letter at once. */
  | { readonly kind: "nack"; readonly delayMs: number; readonly failure?: Failure | undefined }
  /** The consumer never received them: they are due at once or after `delayMs`, and the delivery does not count. */
  | { readonly kind: "return"; readonly delayMs?: number }
  | { readonly kind: "extend"; readonly visibilityMs: number };

export type Settled =
  | {
      readonly kind: "settled";
      readonly statuses: readonly ReceiptStatus[];
      /** The ids of the messages that this call made dead letters. */
      readonly deadLetters: readonly string[];
    }
  | NoSuchGroup;

/** Settles 1 to 100 receipts; each has its own status. One round trip while the group is cached. */
export async function settle(
  access: StreamsAccess,
  { topic, group: groupName }: GroupName,
  receipts: readonly Receipt[],
  settlement: Settlement,
): Promise<Settled> {
  const keys = keysOf(access, topic);
  const groupKeys = keys.group(groupName);
  const touched = [...new Set(receipts.map(({ partition }) => partition))];
  const once = workerOperationId(access.newId());
  const operationIn = (group: string) =>
    keys.operation(settlement.kind === "extend" ? once : operationId(group, receipts, settlement));
  const failure = settlement.kind === "nack" ? settlement.failure : undefined;
  let known: Group | undefined;
  const { reply } = await attemptWrite("redis", access.attempts, (attempt) =>
    withGroup(access, topic, groupName, attempt, (group) => {
      known = group;
      return runSettle(
        evenIfFull(access.redis),
        [
          operationIn(group.revision),
          groupKeys.group,
          ...partitionKeys(keys, groupKeys, touched),
          ...(failure ? [groupKeys.dead, groupKeys.letters] : []),
          // The first version did not tell a group from an earlier one with its name.
          operationIn(groupName),
        ],
        [
          group.text,
          attempt.expiresAtMs,
          attempt.expiresAtMs + answerMsOf(settlement),
          settlement.kind,
          durationOf(settlement),
          group.ordered ? 1 : 0,
          groupName,
          failure ? (failure.permanent ? "permanent" : "failed") : "",
          failure?.error ?? "",
          group.maxDeliveries,
          LETTERS_MAX,
          ...receipts.flatMap(({ partition, streamId, nonce }) => [
            touched.indexOf(partition) + 1,
            streamId,
            nonce,
          ]),
        ],
        { timeoutMs: attempt.timeoutMs },
      );
    }),
  );
  if (reply.kind === "no_such_group") return reply;
  const silentMs = settlement.kind === "extend" ? settlement.visibilityMs : 0;
  access.note(topic, { kind: "settled", group: groupName, silentMs });
  const { statuses, deadLetters } = reply;
  for (const id of deadLetters) console.warn(deadLetterNotice({ topic, group: groupName }, id));
  if (known && settlement.kind === "ack")
    countAcks(access, { topic, group: known, count: receipts.length });
  const isOrdered = known?.ordered ?? false;
  // A dead letter no longer blocks its partition.
  const dueInMs = isOrdered && deadLetters.length > 0 ? 0 : dueAfter(settlement, isOrdered);
  if (reply.isAwaited && dueInMs !== null && statuses.includes("ok")) {
    await tell(access, (monitor) => monitor.due(topic, groupName, dueInMs));
  }
  return { kind: "settled", statuses, deadLetters };
}

function durationOf(settlement: Settlement): number {
  switch (settlement.kind) {
    case "ack":
      return 0;
    case "return":
      return settlement.delayMs ?? 0;
    case "nack":
      return settlement.delayMs;
    case "extend":
      return settlement.visibilityMs;
  }
}

/**
 * When other consumers may receive something because of this settlement; null for never. In an ordered group an
 * acknowledgement frees the messages behind.
 */
function dueAfter(settlement: Settlement, isOrdered: boolean): number | null {
  switch (settlement.kind) {
    case "nack":
    case "return":
      return durationOf(settlement);
    case "ack":
      return isOrdered ? 0 : null;
    case "extend":
      return null;
  }
}

/** For all but `extend`, which takes effect on every call: the others take effect once, however often they are sent. */
function operationId(group: string, receipts: readonly Receipt[], settlement: Settlement): string {
  const asked = receipts.map(encodeReceipt).join(" ");
  const isPermanent = settlement.kind === "nack" && settlement.failure?.permanent;
  const what = `${group} ${isPermanent ? "permanent" : settlement.kind} ${durationOf(settlement)} ${asked}`;
  // The id is part of a key that the store keeps for a while, so a long one is hashed.
  return `settle-${receipts.length === 1 ? what : shortHash(what)}`;
}

function answerMsOf({ kind }: Settlement): number {
  return kind === "extend" ? RESULT_MARGIN_MS : SETTLED_ANSWER_MS;
}
