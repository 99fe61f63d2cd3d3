/**
 * @module
 * Checks the parameters that a URL turns into text. The service cannot tell `null` from "null", or an object from
 * "[object Object]".
 */
import { describeKind, isKey, KEY_RULE } from "../../kernel/key-rule.ts";
import type { Problem } from "../problem.ts";
import type { Input } from "./request.ts";

const RANGE_PARAMETERS = ["prefix", "start", "end"];

/** Returns a problem for a key, name or bound that has no text of its own. */
export function checkParameters({ path, query }: Input): Problem | null {
  const rejection = (code: string, name: string, value: unknown): Problem => {
    const detail = `${name} ${KEY_RULE}, not ${describeKind(value)}.`;
    return { code, status: 400, retryable: false, detail };
  };
  for (const name in path)
    if (isUnusable(path[name])) return rejection("bad_path", name, path[name]);
  const bound = RANGE_PARAMETERS.find((name) => isUnusable(query?.[name]));
  return bound ? rejection("bad_query", bound, query?.[bound]) : null;
}

const isUnusable = (value: unknown) => value !== undefined && !isKey(value);

/** A null cursor, as from `searchParams.get`, means the first page. */
export function withoutNullCursor(input: Input): Input {
  const { query } = input;
  return query?.["cursor"] === null ? { ...input, query: { ...query, cursor: undefined } } : input;
}
