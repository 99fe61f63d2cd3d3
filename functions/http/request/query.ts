import type { FieldError } from "../../runtime/problem-reply.ts";

export type Query =
  | { readonly kind: "parsed"; readonly values: Readonly<Record<string, string>> }
  | { readonly kind: "malformed"; readonly error: FieldError };

const EMPTY_QUERY: Query = { kind: "parsed", values: Object.freeze({}) };

/** Parses the query string of a URL (`application/x-www-form-urlencoded`). Each parameter may appear only once. */
export function parseQuery(url: string): Query {
  const start = url.indexOf("?");
  if (start === -1) return EMPTY_QUERY;
  const end = url.indexOf("#", start);
  const text = url.slice(start + 1, end === -1 ? undefined : end).replaceAll("+", " ");
  if (text.includes("%") && !isDecodable(text)) {
    return malformed("query", "has a % that does not encode UTF-8. Write a literal % as %25");
  }
  const values: Record<string, string> = Object.create(null);
  for (const pair of text.split("&")) {
    if (pair === "") continue;
    const equals = pair.indexOf("=");
    const name = decodeURIComponent(equals === -1 ? pair : pair.slice(0, equals));
    if (name in values) return malformed(`query.${name}`, "must be given once");
    values[name] = equals === -1 ? "" : decodeURIComponent(pair.slice(equals + 1));
  }
  return { kind: "parsed", values };
}

export function isDecodable(text: string): boolean {
  try {
    decodeURIComponent(text);
    return true;
  } catch {
    return false;
  }
}

function malformed(at: string, message: string): Query {
  return { kind: "malformed", error: { at, message } };
}
