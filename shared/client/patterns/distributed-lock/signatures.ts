/** @module The arguments that `kv.lock` and `held.lock` take (`../../methods/signature.ts`). */
import { describeKind } from "../../../kernel/key-rule.ts";
import { callback, keyOrKeys, options, type Rule } from "../../methods/signature.ts";
import { badOption } from "../../methods/unknown-options.ts";

const NESTED = ["waitMs", "ttlMs", "maxHoldMs", "holders", "holdUntilBodyEnds", "space", "signal"];

/** The wait is timed here, so the service never sees it. */
const waitMs: Rule = (argument) => {
  if (typeof argument === "number") return argument;
  throw badOption(`waitMs must be a number, not ${describeKind(argument)}.`, "bad_body");
};

export const LOCK_SIGNATURE: readonly Rule[] = [
  keyOrKeys,
  callback,
  options([...NESTED, "owner"], { waitMs }),
];

export const NESTED_LOCK_SIGNATURE: readonly Rule[] = [
  keyOrKeys,
  callback,
  options(NESTED, { waitMs }),
];
