/** @module The arguments that a limiter's methods take (`../../methods/signature.ts`). */
import { asRecord } from "../../../kernel/as-record.ts";
import {
  anything,
  CALL_OPTIONS,
  callOptions,
  key,
  options,
  pageOptions,
  type Rule,
  record,
  type Signatures,
} from "../../methods/signature.ts";
import { badOption } from "../../methods/unknown-options.ts";

const callerFields = record(["apiKey", "user", "address"]);

/** A key, or the middleware's view of a caller, in which all those without an address count together. */
const keyOrCaller: Rule = (argument, method) => {
  if (typeof argument !== "object" || argument === null) return key(argument, method);
  const caller = asRecord(callerFields(argument, `${method}'s key`));
  const idOf = (name: string) =>
    caller[name] === undefined || caller[name] === null ? caller[name] : key(caller[name], method);
  const address = "address" in caller ? (idOf("address") ?? null) : undefined;
  const [apiKey, user] = [idOf("apiKey"), idOf("user")];
  if (address !== undefined || (apiKey ?? user ?? null) !== null) return { apiKey, user, address };
  throw badOption(`${method}'s key needs an apiKey, a user or an address.`, "bad_body");
};

function limitSignatures(caller: Rule): Signatures {
  return {
    check: [caller, options(["cost", "timeoutMs", ...CALL_OPTIONS])],
    reserve: [caller, anything, options(["ttlMs", "timeoutMs", ...CALL_OPTIONS])],
    settle: [caller, anything, options(["reservation", "idempotencyKey", ...CALL_OPTIONS])],
    usage: [caller, callOptions],
    limited: [pageOptions],
    reset: [caller, callOptions],
  };
}

export const LIMITER_SIGNATURES: Signatures = limitSignatures(keyOrCaller);
export const RATE_LIMIT_SIGNATURES: Signatures = limitSignatures(key);
export const limitOptions: Rule = options(["timeoutMs"]);
export const policyDefinition: Rule = options([
  "algorithm",
  "limit",
  "windowMs",
  "burst",
  "period",
  "timeZone",
  "onError",
  "revision",
]);
