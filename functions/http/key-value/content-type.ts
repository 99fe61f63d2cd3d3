import { storedType } from "../../../shared/client/patterns/key-value/value-codec.ts";
import { LIMITS } from "../../../shared/limits.ts";
import type { Call } from "../endpoint.ts";
import { badHeader } from "../problems/common-problems.ts";
import type { ErrorReply } from "../problems/problem.ts";
import type { RequestHeader } from "../request/headers.ts";
import { isDecodable } from "../request/query.ts";

const DEFAULT_TYPE = "application/octet-stream";

/**
 * Gives the type exactly as it is to be stored. The `import` command and the adapters need that, because `storedType`
 * adjusts a `Content-Type`, and `fetch` trims header values and rejects characters that other clients can send.
 */
export const KV_CONTENT_TYPE: RequestHeader = {
  name: "Kv-Content-Type",
  pattern: /^(?!.*%0[0ADad])[!-~]+$/,
  rule: "must be percent-encoded UTF-8 without NUL or line breaks",
  description:
    "Percent-encoded. Overrides Content-Type, and is stored exactly as given: use it to copy a value, or for a type that your HTTP client cannot send unchanged. Either can have at most 255 characters. A read returns control characters percent-encoded.",
};

export function parseContentType(call: Call): string | ErrorReply {
  const { name, rule } = KV_CONTENT_TYPE;
  const encoded = call.header(name);
  if (encoded && !isDecodable(encoded)) return badHeader({ at: `header.${name}`, message: rule });
  const contentType = call.header("Content-Type") || DEFAULT_TYPE;
  const type = encoded
    ? decodeURIComponent(encoded)
    : storedType({ body: call.bodyBytes, contentType });
  if (type.length <= LIMITS.contentTypeCharacters) return type;
  const message = `must have at most ${LIMITS.contentTypeCharacters} characters`;
  return badHeader({ at: `header.${encoded ? name : "Content-Type"}`, message });
}
