import {
  type CallOf,
  KEYS_PER_SCAN,
  type ReplyOf,
  type StepName,
} from "../../shared/protocols/rate-limiting/store-operations.ts";
import { judgeLevels, settleLevel } from "./gcra-and-quota.ts";
import { idempotent, type StepContext } from "./idempotency.ts";
import { deletePolicy, policyTexts, readPolicies, writePolicy } from "./policies.ts";
import { countWindow, readWindows, settleBucket, settleCounter, takeTokens } from "./windows.ts";

/** The function for each step. Each function changes `context.rows`, which its caller then saves. */
export const STEPS: {
  readonly [Name in StepName]: (context: StepContext, call: CallOf<Name>) => ReplyOf<Name>;
} = {
  judgeLevels,
  fixedWindow: countWindow,
  slidingWindow: countWindow,
  tokenBucket: takeTokens,
  settleLevel,
  settleCounter,
  settleBucket,
  scanCounts,
  readWindows,
  reset: (context, call) =>
    idempotent(context, call, () => {
      for (const name of call.counts) context.rows.ofKey(call.key).delete(name);
      return { kind: "reset" };
    }),
  writePolicy,
  deletePolicy,
  readPolicies,
  policyTexts,
};

/** `next` is null when this object has no more keys. */
function scanCounts(
  { rows }: StepContext,
  { prefix, part, after }: CallOf<"scanCounts">,
): ReplyOf<"scanCounts"> {
  const keys = rows.keysAfter(after, KEYS_PER_SCAN);
  const names = keys.flatMap(([, row]) => row.entries.map(([name]) => name));
  const last = keys[KEYS_PER_SCAN - 1];
  return {
    names: names.filter((name) => name.startsWith(prefix)),
    next: last ? { part, after: last[0] } : null,
  };
}
