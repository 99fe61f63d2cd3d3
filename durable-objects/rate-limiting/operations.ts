import type {
  CallOf,
  ReplyOf,
  StepName,
} from "../../shared/protocols/rate-limiting/store-operations.ts";
import { judgeLevels, keysOfLevels, settleLevel } from "./gcra-and-quota.ts";
import { idempotent, type Work } from "./idempotency.ts";
import { deletePolicy, policyTexts, putPolicy, readPolicies } from "./policies.ts";
import { countWindow, settleBucket, settleCounter, takeTokens } from "./windows.ts";

/** The function for each step. It changes `work.rows`, which its caller then saves. */
export const STEPS: {
  readonly [Name in StepName]: (work: Work, call: CallOf<Name>) => ReplyOf<Name>;
} = {
  judgeLevels,
  fixedWindow: countWindow,
  slidingWindow: countWindow,
  tokenBucket: takeTokens,
  settleLevel,
  settleCounter,
  settleBucket,
  keysOfLevels,
  reset: (work, call) =>
    idempotent(work, call, () => {
      for (const name of call.counts) work.rows.ofKey(call.key).delete(name);
      return { kind: "reset" };
    }),
  putPolicy,
  deletePolicy,
  readPolicies,
  policyTexts,
};
