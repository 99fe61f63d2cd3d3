/**
 * @module
 * `SUBREQUEST_LIMIT`: how many subrequests the Worker's plan or `limits.subrequests` allows. A Worker cannot find that
 * out by itself.
 */
import {
  type Bindings,
  defineRule,
  type Setting,
  textSetting,
  valueOrNull,
} from "./read-binding.ts";

/** The Free plan's limit, which is the default. */
export const FREE_SUBREQUESTS = 50;

/** Wrangler passes an unquoted value as a number. */
const LIMIT_RULE = /* @__PURE__ */ defineRule((value) =>
  /^[1-9]\d{0,8}$/.test(String(value))
    ? { data: Number(value) }
    : { message: "it must be a positive integer, such as 10000" },
);

export function readSubrequestLimit(env: Bindings): Setting<number> {
  return textSetting(env, "SUBREQUEST_LIMIT", LIMIT_RULE);
}

/** A malformed setting counts as the lowest limit, because delivery must go on. */
export function subrequestsOf(setting: Setting<number>): number {
  return Math.max(FREE_SUBREQUESTS, valueOrNull(setting) ?? 0);
}
