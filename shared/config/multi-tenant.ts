/**
 * @module
 * `MULTI_TENANT`: whether the Worker has tenants. If it does, nothing acts in `main` by default.
 */
import { asRecord } from "../kernel/as-record.ts";
import { defineRule, type Setting, textSetting } from "./read-binding.ts";

/** Wrangler passes an unquoted value as a boolean. */
const FLAG_RULE = /* @__PURE__ */ defineRule<boolean>((value) => {
  if (value === "true" || value === true) return { data: true };
  if (value === "false" || value === false) return { data: false };
  return { message: 'it must be "true" or "false"' };
});

/** An unset variable means `false`. */
export function readMultiTenant(env: unknown): Setting<boolean> {
  return textSetting(asRecord(env), "MULTI_TENANT", FLAG_RULE);
}
