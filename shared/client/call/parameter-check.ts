/**
 * @module
 * Checks the parameters that a URL turns into text. The service cannot tell `null` from "null", or an object from
 * "[object Object]".
 */
import { warnOnce } from "../../kernel/warnings.ts";
import type { Problem } from "../problem.ts";
import type { Input } from "./request.ts";

const RANGE_PARAMETERS = ["prefix", "start", "end"];

/** Returns a problem for a null bound, because omitting it could list other users' keys. Logs a key that is an object. */
export function checkParameters({ path, query }: Input): Problem | null {
  const bounds = RANGE_PARAMETERS.map((name) => query?.[name]);
  if ([...Object.values(path ?? {}), ...bounds].some((part) => Object(part) === part)) {
    // Keys may hold personal data, so the warning does not quote them.
    warnOnce("An object or array as a key or name becomes text, and may collide. Pass a string.");
  }
  const name = RANGE_PARAMETERS[bounds.indexOf(null)];
  if (name === undefined) return null;
  const detail = `${name} must be a string or undefined, not null.`;
  return { code: "bad_query", status: 400, retryable: false, detail };
}

/** A null cursor, as from `searchParams.get`, means the first page. */
export function withoutNullCursor(input: Input): Input {
  const { query } = input;
  return query?.["cursor"] === null ? { ...input, query: { ...query, cursor: undefined } } : input;
}
