/**
 * @module
 * Finds misspelled fields in the policies of the middleware and of `kv.limiter`. They cannot reject all unknown fields,
 * because a policy may be a row of the app's table of plans.
 */

import { asRecord } from "../../kernel/as-record.ts";
import { reportMistake } from "../../kernel/report-mistake.ts";

/** A required field needs no check, because the policy is rejected without it. */
function optionalFields(algorithm: unknown): string[] {
  const common = ["onError", "revision"];
  if (algorithm === "quota") return [...common, "timeZone", "resetDay"];
  return algorithm === "gcra" || algorithm === "token-bucket" ? [...common, "burst"] : common;
}

/** @throws TypeError if a field resembles an optional one of its algorithm which the policy does not set. */
export function rejectMisspelledFields(policy: { readonly name: string }): void {
  const values = asRecord(policy);
  if (values["logOnly"])
    throw reportMistake(
      new TypeError(
        `The policy "${policy.name}" has no setting logOnly. Give it its own middleware: rateLimit({ policies, logOnly: true }).`,
      ),
    );
  for (const [field, value] of Object.entries(values)) {
    // A plan may well include a number of `revisions`.
    if (value === undefined || field === "revisions") continue;
    const typed = field.toLowerCase();
    const meant = optionalFields(values["algorithm"]).find(
      (known) => values[known] === undefined && isOneTypoAway(typed, known.toLowerCase()),
    );
    if (meant)
      throw reportMistake(
        new TypeError(`The policy "${policy.name}" has no setting ${field}. Use ${meant}.`),
      );
  }
}

/** Whether the texts differ by at most one wrong, extra or missing character, or by two swapped ones. */
function isOneTypoAway(typed: string, known: string): boolean {
  let same = 0;
  while (same < known.length && typed[same] === known[same]) same += 1;
  const [a, b] = [typed.slice(same), known.slice(same)];
  const isSwapped = a === `${b[1]}${b[0]}${b.slice(2)}`;
  return isSwapped || a.slice(1) === b.slice(1) || a.slice(1) === b || a === b.slice(1);
}
