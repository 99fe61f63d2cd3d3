/**
 * @module
 * The results of increments and batches. A store saves and returns every result as a `RecordWritten`. An applied batch
 * has its counters' values in `counters`, unless a release before 0.17.0 saved it. All releases read `version`, so this
 * module packs the other details into that field, and unpacks them:
 *
 * | Result | `version` |
 * |---|---|
 * | An applied increment | The counter's new value |
 * | A rejected increment | `out_of_range`, or null for `not_a_number` |
 * | A batch whose condition failed | The index of the operation or check, such as `2` |
 * | A batch whose increment failed | The index of the increment and the reason, such as `0 out_of_range` |
 */
import type { RecordWritten } from "../../shared/protocols/records/write-types.ts";

export type IncrementFailure = "not_a_number" | "out_of_range";

export interface BatchFailure {
  readonly reason: IncrementFailure | "precondition_failed";
  /**
   * For `precondition_failed`, the position among the batch's `operations`, `increments` and `checks`, in that order.
   * Otherwise, the position in its `increments`.
   */
  readonly index: number;
}

type Result<Kind> = Extract<RecordWritten, { readonly kind: Kind }>;

export const encodeCounter = (value: number): string => String(value);
export const decodeCounter = ({ version }: Result<"written">): number => Number(version);

export const encodeCounters = (counters: readonly { readonly value: number }[]): string =>
  counters.map(({ value }) => value).join(" ");
export const decodeCounters = (counters: string): number[] => counters.split(" ").map(Number);

export function encodeIncrementFailure(reason: IncrementFailure): string | null {
  return reason === "not_a_number" ? null : reason;
}

export function decodeIncrementFailure({ version }: Result<"refused">): IncrementFailure {
  return version === "out_of_range" ? version : "not_a_number";
}

export function encodeBatchFailure({ reason, index }: BatchFailure): string {
  return reason === "precondition_failed" ? `${index}` : `${index} ${reason}`;
}

export function decodeBatchFailure({ version }: Result<"refused">): BatchFailure {
  const [index, reason = "precondition_failed"] = `${version}`.split(" ");
  return { reason: reason as BatchFailure["reason"], index: Number(index) };
}
