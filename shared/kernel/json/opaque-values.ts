/**
 * @module
 * Values whose content `JSON.stringify` drops without an error, such as a `Map`, an `ArrayBuffer` or a `Response`.
 *
 * As the whole value, one is a mistake and throws. Nested in a value, the program may not need it, so its path is logged.
 * Such a part becomes `{}`, so a value is searched only if its JSON contains that.
 */
import { warnOnce } from "../warn-once.ts";

/** Of one value, whose keys may be IDs. */
const WARNINGS_MAX = 10;

const ADVICE = "Convert it to an array, a plain object or a string first.";

/**
 * Returns `value`, without looking into it.
 *
 * @param name of the value, for the start of a sentence
 * @throws TypeError if JSON would drop its content
 */
export function jsonValue<Value>(name: string, value: Value): Value {
  const kind = opaqueKind(value);
  if (kind) throw new TypeError(`${name} must be JSON, which cannot hold this ${kind}. ${ADVICE}`);
  if (ArrayBuffer.isView(value) && !("toJSON" in value)) {
    warnOnce(`${name} is a typed array, which JSON turns into an object. ${ADVICE}`);
  }
  return value;
}

/** `JSON.stringify`, which logs the parts that it drops. */
export function toJson(value: unknown, path = ""): string {
  const json = JSON.stringify(value);
  warnOfDropped(value, json, path);
  return json;
}

/** @param json of `value` */
export function warnOfDropped(value: unknown, json: string | undefined, path: string): void {
  if (!json?.includes("{}")) return;
  const steps = [path];
  const messages = new Set<string>();
  const visit = (part: object) => {
    const kind = opaqueKind(part);
    if (kind && messages.size < WARNINGS_MAX) {
      const at = steps.join(".").replace(/^\./, "").replaceAll(".[]", "[]");
      messages.add(`The ${kind} at ${at} is stored as {}. ${ADVICE}`);
    }
    if (kind || "toJSON" in part || ArrayBuffer.isView(part)) return;
    const isList = Array.isArray(part);
    for (const key of isList ? part.keys() : Object.keys(part)) {
      const child: unknown = Reflect.get(part, key);
      if (typeof child !== "object" || child === null) continue;
      steps.push(isList ? "[]" : `${key}`);
      visit(child);
      steps.pop();
    }
  };
  visit(Object(value));
  for (const message of messages) warnOnce(message);
}

/** Built-in classes have a tag, except for those of Workers with an old compatibility date and for Node's streams. */
function opaqueKind(value: unknown): string | undefined {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return undefined;
  const prototype = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === null || "toJSON" in value) return undefined;
  const tag = Object.prototype.toString.call(value).slice(8, -1);
  const isOpaque =
    /^(Map|Set)$/.test(tag) ||
    Symbol.asyncIterator in value ||
    "arrayBuffer" in value ||
    (!/^(Object|Number|String|Boolean|BigInt)$|\dArray$/.test(tag) &&
      Object.keys(value).length === 0);
  return isOpaque ? prototype.constructor?.name || tag : undefined;
}
