/**
 * @module
 * Writes many items with one round trip to Postgres and one to Redis. The invariants of `write.ts` hold for each item.
 */
import { attemptWrite, type WriteAttempt } from "../../shared/kernel/attempts.ts";
import { WRITE_EXPIRY_MARGIN_MS } from "../../shared/kernel/deadline.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { type ItemWrites, type RowResult, writeItems } from "./postgres/write-many.ts";
import { confirmInvalidation, invalidate, type WriteContext, withTimeToWake } from "./write.ts";

export type ManyWriteResult =
  Exclude<RowResult, { readonly kind: "expired" }> | { readonly kind: "invalidation_pending" };

/** Returns one result for each item, in order. */
export async function writeMany(
  context: WriteContext,
  writes: ItemWrites,
): Promise<readonly ManyWriteResult[]> {
  const { instance, tenant, items } = writes;
  const results = await applyWrites(context, writes);
  const changes = items.map(({ id }, at) => ({
    item: { instance, tenant, id },
    result: results[at],
  }));
  const inDoubt = changes.filter(({ result }) => isUnknown(result)).map(({ item }) => item);
  if (inDoubt.length > 0) context.afterReply((stores) => invalidate(stores, inDoubt));
  const applied = changes.flatMap(({ item, result }) =>
    result?.kind === "written" ? [{ item, version: result.version }] : [],
  );
  if (await confirmInvalidation(context, applied)) return results;
  return results.map((result) =>
    result.kind === "written" ? { kind: "invalidation_pending" } : result,
  );
}

const isUnknown = (result: ManyWriteResult | undefined) =>
  result?.kind === "failed" && result.error.outcome === "unknown";

async function applyWrites(
  { postgres, attempts }: WriteContext,
  writes: ItemWrites,
): Promise<readonly ManyWriteResult[]> {
  const send = async (attempt: WriteAttempt) => {
    const rows = await writeItems(postgres, writes, withTimeToWake(attempts, attempt));
    const expired = rows.filter((row) => row.kind === "expired");
    return (expired.length === rows.length && expired[0]) || { kind: "rows" as const, rows };
  };
  try {
    const { reply, mayHaveApplied } = await attemptWrite<{
      kind: "rows";
      rows: readonly RowResult[];
    }>("postgres", attempts, send);
    // A row that failed did not get as far as looking for an earlier attempt.
    const outcome = mayHaveApplied ? "unknown" : "not_applied";
    const results = reply.rows.map((row): ManyWriteResult => {
      if (row.kind === "failed") return { ...row, error: row.error.withOutcome(outcome) };
      if (row.kind !== "expired") return row;
      const error = new UpstreamError({ dependency: "postgres", fault: "timeout", outcome });
      return { kind: "failed", error };
    });
    if (results.some(isUnknown))
      await attempts.sleep(Math.max(0, attempts.deadline.remainingMs() - WRITE_EXPIRY_MARGIN_MS));
    return results;
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    return writes.items.map(() => ({ kind: "failed", error }));
  }
}
