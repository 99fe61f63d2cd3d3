/**
 * @module
 * Validates the `Content-Type` of a JSON body. Types that an HTML form can send are never accepted, because a form on
 * another site could then call the endpoints that take a session cookie.
 */

const TOKEN = "[\\w!#$%&'*+.^`|~-]+";
const PARAMETER = `${TOKEN}[ \\t]*=[ \\t]*(?:${TOKEN}|"[^"]*")[ \\t]*`;
const JSON_TYPE = new RegExp(
  `^application/(?:[\\w.+-]+\\+)?json[ \\t]*(?:;[ \\t]*(?:${PARAMETER})?)*$`,
  "i",
);

const CHARSET = /;[ \t]*charset[ \t]*=[ \t]*"?([^"; \t]*)/i;
const UTF_8 = /^(?:utf-?8|(?:us-)?ascii)$/i;

/**
 * Returns null if the content type is JSON, or else advice for the caller. Parameters are ignored, except for a charset
 * other than UTF-8.
 */
export function jsonTypeFault(contentType: string): string | null {
  if (contentType === "application/json") return null;
  if (JSON_TYPE.test(contentType)) {
    const [, charset = "utf-8"] = CHARSET.exec(contentType) ?? [];
    return UTF_8.test(charset) ? null : "Send the body in UTF-8, and no other charset.";
  }
  return /^application\/x-www-form-urlencoded/i.test(contentType)
    ? "The body was sent as form data, as `curl -d` does by default. Add `-H 'Content-Type: application/json'`."
    : "Send the body with the header `Content-Type: application/json`, in UTF-8.";
}
