/**
 * @module
 * `POST /mset`: many independent writes in one request. They share an operation ID, which each key records by itself,
 * so each has the guarantees of a single write.
 */

import type * as z from "zod";
import type { Outcome } from "../../../shared/kernel/errors.ts";
import type { RecordWrite } from "../../../shared/protocols/records/write-types.ts";
import { endpoint } from "../endpoint.ts";
import { toProblem } from "../problems/common-problems.ts";
import { ErrorReply } from "../problems/problem.ts";
import { type JsonReply, json } from "../reply.ts";
import { buildOpAsync } from "../request/idempotency-key.ts";
import {
  buildProbe,
  checkTime,
  isLateRetry,
  missingIdempotencyKey,
  type RetriedCall,
  wouldRemember,
} from "./late-retry.ts";
import type { KeyStatus, msetSpec } from "./mset-schema.ts";
import { proofOfNoWrite } from "./problems.ts";
import type { WriteOutcome } from "./routes.ts";
import { notifyWatchers } from "./watch.ts";

export interface KeyFailure {
  readonly kind: "failed";
  readonly outcome: Outcome;
  /** What a single write would have thrown. */
  readonly error?: unknown;
  /** What it would have returned, if that is not the usual problem for `error`. */
  readonly problem?: ErrorReply | null;
}

/** `too_large`: the key was skipped, because its current value does not fit into this request's memory. */
export type KeyResult = WriteOutcome | KeyFailure | { readonly kind: "too_large" };

export interface Batch<Item> extends Pick<RecordWrite, "op" | "condition"> {
  readonly items: readonly Item[];
  /** Whether this is the probe of a late retry (`late-retry.ts`). */
  readonly isProbe: boolean;
}

/** Returns one result for each item, in order. */
type WriteBatch<Item> = (batch: Batch<Item>) => Promise<readonly KeyResult[]>;

export type MsetItem = z.output<ReturnType<typeof msetSpec>["body"]>["items"][number];

/** The route of a pattern that stores bytes. `prepare` returns the request's writer, or rejects the request. */
export function msetRoute(
  spec: ReturnType<typeof msetSpec>,
  prepare: (call: RetriedCall) => WriteBatch<MsetItem> | ErrorReply,
) {
  return endpoint("POST /mset", spec, (call) => {
    const write = prepare(call);
    if (write instanceof ErrorReply) return write;
    const reply = handleMset(call, call.body, { write, nameOf: ({ key }) => ({ key }) });
    return notifyWatchers(call, call.body.items, reply);
  });
}

interface MsetBody<Item> {
  readonly items: readonly Item[];
  readonly ifAbsent?: boolean | undefined;
}

export async function handleMset<Item, Name>(
  call: RetriedCall,
  { items, ifAbsent }: MsetBody<Item>,
  { write, nameOf }: { readonly write: WriteBatch<Item>; readonly nameOf: (item: Item) => Name },
) {
  const callersKey = call.header("Idempotency-Key");
  const isLate = isLateRetry(call);
  if (isLate && callersKey === undefined) return missingIdempotencyKey();
  // A caller may reuse this Idempotency-Key for a single write to one of these keys, which is a different operation.
  // The prefix keeps the two apart, because a caller's key cannot contain a space.
  const idempotencyKey = callersKey === undefined ? undefined : `mset ${callersKey}`;
  const request = { method: "PUT", idempotencyKey, body: call.bodyText } as const;
  const op = await buildOpAsync(request, call.deps.newId);
  const batch = { items, op, condition: { kind: ifAbsent ? "absent" : "none" } } as const;
  const results = new Map<Item, KeyResult | undefined>();
  const send = async (sent: Batch<Item>) => {
    const written = sent.items.length === 0 ? [] : await write(sent);
    for (const [at, item] of sent.items.entries()) results.set(item, written[at]);
  };
  const probeRejections = new Map<Item, ReturnType<typeof proofOfNoWrite>>();
  let unwritten = items;
  if (isLate) {
    await send({ items, ...buildProbe(call, batch), isProbe: true });
    unwritten = items.filter((item) => {
      const probed = results.get(item);
      // A probe cannot be applied, so its rejection is never ambiguous.
      const rejection = probed?.kind === "ambiguous" ? probed.rejection : probed;
      if (rejection?.kind !== "refused") return false;
      if (wouldRemember(call, rejection)) return true;
      probeRejections.set(item, proofOfNoWrite(call, rejection));
      return false;
    });
  }
  await send({ ...batch, items: unwritten, isProbe: false });
  const failures: NonNullable<JsonReply["failedKey"]>[] = [];
  const statuses = items.map((item) => {
    const [result, proof] = [results.get(item), probeRejections.get(item)];
    const status = proof ? { ...UNKNOWN, ...proof } : toStatus(result, isLate);
    if (result?.kind !== "failed" || !(result.problem ?? result.error))
      return { ...nameOf(item), ...status };
    const reply = result.problem ?? toProblem(result.error, call.deps);
    const { code, detail } = reply.problem;
    if (reply.status >= 500)
      failures.push({ status: reply.status, code, error: reply.cause ?? result.error });
    return { ...nameOf(item), ...status, code, detail };
  });
  const isUnsettled = isLate && statuses.some(({ outcome }) => outcome === "unknown");
  // Lost data must raise its alert even while another key fails for a passing reason.
  const failedKey = failures.find(({ code }) => code === "data_lost") ?? failures[0];
  return { ...json({ items: statuses, ...(isUnsettled && checkTime(call)) }, 200), failedKey };
}

type Status = z.output<typeof KeyStatus>;

const UNKNOWN: Status = { status: 503, outcome: "unknown" };

/** @param isLate whether an earlier request may have been applied, which only a key's own answer can rule out */
function toStatus(result: KeyResult | undefined, isLate: boolean): Status {
  const unsent = isLate ? "unknown" : "not_applied";
  switch (result?.kind) {
    case "written":
      return { status: result.isCreated ? 201 : 200, version: result.version };
    case "refused":
      return { status: 412, outcome: "not_applied" };
    case "mismatch":
      return { status: 422, outcome: "not_applied" };
    case "too_large":
      return { status: 413, outcome: unsent };
    case "too_many_ops":
      return { status: 503, outcome: unsent };
    case "failed":
      return { status: 503, outcome: result.outcome === "not_applied" ? unsent : result.outcome };
    default:
      return UNKNOWN;
  }
}
