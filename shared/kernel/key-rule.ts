/** @module What may serve as a key, a name or a caller's ID. */

export const KEY_RULE = "must be a string or a finite number";

/** Anything else has a text that unrelated callers share, such as `[object Object]`, `false` or `NaN`. */
export function isKey(value: unknown): value is string | number | bigint {
  return typeof value === "string" || typeof value === "bigint" || Number.isFinite(value);
}

/** Describes a rejected argument without its content, which may be personal data. */
export function describeKind(value: unknown): string {
  if (value === undefined || value === null || /^(number|boolean)$/.test(typeof value))
    return `${value}`;
  const tag = Object.prototype.toString.call(value).slice(8, -1);
  const kind = /^(Object|Array|String|Function|Promise)$/.test(tag) ? tag.toLowerCase() : tag;
  return `${/^[aeio]/i.test(kind) ? "an" : "a"} ${kind}`;
}
