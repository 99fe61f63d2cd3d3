/** @module The arguments that a board's methods take (`../../methods/signature.ts`). */
import {
  anything,
  CALL_OPTIONS,
  callOptions,
  destroyOptions,
  key,
  keys,
  listOf,
  options,
  type Rule,
  record,
  type Signatures,
} from "../../methods/signature.ts";

const SUBMIT = ["at", "idempotencyKey", ...CALL_OPTIONS];
const RANKING = ["window", "period", ...CALL_OPTIONS];

export const BOARD_SIGNATURES: Signatures = {
  submit: [key, anything, options(["metadata", ...SUBMIT])],
  submitAll: [listOf(record(["member", "score", "metadata"])), options(SUBMIT)],
  top: [options(["limit", "cursor", ...RANKING])],
  rank: [key, options(RANKING)],
  around: [key, options(["radius", ...RANKING])],
  among: [keys, options(RANKING)],
  remove: [key, callOptions],
  setMetadata: [key, anything, callOptions],
  destroy: [destroyOptions("board", "a member, use remove")],
};

export const boardDefinition: Rule = options([
  "mode",
  "order",
  "tie",
  "windows",
  "rankMode",
  "dense",
  "timeZone",
  "revision",
]);
