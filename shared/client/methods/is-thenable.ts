/**
 * @module
 * Tells whether the result of a callback needs an `await`. Any other result is serialized at once, because the next
 * callback may reuse the object before an `await` resumes.
 */
import { asRecord } from "../../kernel/as-record.ts";

export function isThenable<Value>(
  result: Value | PromiseLike<Value>,
): result is PromiseLike<Value> {
  return typeof asRecord(result)["then"] === "function";
}
