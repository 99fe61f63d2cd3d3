/**
 * @module
 * `kv.request`, with the methods' rules for what the service cannot see: a part of the input that is not sent, a guard
 * that is undefined, a body that JSON would change, and an idempotency key that the caller relies on in vain.
 */
import { asRecord } from "../../kernel/as-record.ts";
import { jsonValue } from "../../kernel/json/opaque-values.ts";
import type { TypedCall } from "../call/call-types.ts";
import { badHeader } from "../call/header-check.ts";
import { type Input, takesRawBody } from "../call/request.ts";
import { retryRules } from "../call/retry-rules.ts";
import type { Route } from "../call/routes.ts";
import { rejectOwnKey } from "../patterns/key-value/retry-key.ts";
import { KvError } from "../problem.ts";
import { type Dispatch, requester } from "./invoke.ts";
import { anything, CALL_OPTIONS, checkArguments } from "./signature.ts";
import {
  badOption,
  checkOptions,
  isGuard,
  isGuardHeader,
  undefinedGuard,
} from "./unknown-options.ts";

const PARTS = ["path", "query", "headers", "body", "idempotencyKey", ...CALL_OPTIONS];

/** The fields of a body that hold further options. Any other may hold the caller's own data. */
const NESTED_FIELDS = ["operations", "put", "delete", "checks", "increments", "send", "messages"];

export function checkedRequester(dispatch: Dispatch): TypedCall {
  const request = requester(dispatch) as Dispatch;
  return (async (...given: [Route, Input?]) => {
    let input: Input;
    try {
      input = checkInput(...checkArguments("request", [anything, anything], given));
    } catch (error) {
      if (error instanceof KvError) return { error: error.problem };
      throw error;
    }
    return await request(given[0], input);
  }) as TypedCall;
}

function checkInput(route: Route, input: Input = {}): Input {
  // `import` resends a write with the state of its earlier attempts.
  checkOptions("request", input, input?.writeInDoubt ? [...PARTS, "writeInDoubt"] : PARTS);
  checkIdempotencyKey(route, input);
  const { query, headers = {}, body } = input;
  checkGuards(query);
  if (route.startsWith("POST ")) checkGuards(body);
  for (const [name, value] of Object.entries(headers)) {
    if (value === undefined && isGuardHeader(route, name)) throw undefinedGuard("request", name);
  }
  if (body === undefined || takesRawBody(route)) return input;
  try {
    return { ...input, body: jsonValue("body", body) };
  } catch (error) {
    throw error instanceof TypeError ? badOption(error.message, "bad_body") : error;
  }
}

function checkIdempotencyKey(route: Route, input: Input): void {
  if (input.idempotencyKey === undefined) return;
  const { kind, forgetsWhenBusy, retainsOwnKeys } = retryRules(route);
  if (kind !== "keyed") {
    const message = `has no effect on ${route}, so omit it`;
    throw new KvError(badHeader({ at: "idempotencyKey", message }));
  }
  if (forgetsWhenBusy && !retainsOwnKeys) rejectOwnKey(route, input);
}

function checkGuards(fields: unknown): void {
  if (typeof fields !== "object") return;
  for (const [name, value] of Object.entries(asRecord(fields))) {
    if (value === undefined && isGuard(name)) throw undefinedGuard("request", name);
    if (Array.isArray(fields) || NESTED_FIELDS.includes(name)) checkGuards(value);
  }
}
