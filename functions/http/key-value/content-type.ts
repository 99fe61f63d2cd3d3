import { LIMITS } from "../../../shared/limits.ts";
import type { Call } from "../endpoint.ts";
import { badHeader } from "../problems/common-problems.ts";
import type { ErrorReply } from "../problems/problem.ts";
import type { RequestHeader } from "../request/headers.ts";
import { isDecodable } from "../request/query.ts";

const DEFAULT_TYPE = "application/octet-stream";

/**
 * The `import` command needs this header, because `fetch` trims header values and rejects characters that other clients
 * can send.
 */
export const KV_CONTENT_TYPE: RequestHeader = {
  name: "Kv-Content-Type",
  pattern: /^(?!.*%0[0ADad])[!-~]+$/,
  rule: "must be percent-encoded UTF-8 without NUL or line breaks",
  description:
    "Percent-encoded. Overrides Content-Type, for a type that your HTTP client cannot send unchanged. Either can have at most 255 characters. A read returns control characters percent-encoded.",
};

export function parseContentType(call: Call): string | ErrorReply {
  const { name, rule } = KV_CONTENT_TYPE;
  const encoded = call.header(name);
  if (encoded && !isDecodable(encoded)) return badHeader({ at: `header.${name}`, message: rule });
  const type = encoded ? decodeURIComponent(encoded) : call.header("Content-Type") || DEFAULT_TYPE;
  if (type.length <= LIMITS.contentTypeCharacters) return type;
  const message = `must have at most ${LIMITS.contentTypeCharacters} characters`;
  return badHeader({ at: `header.${encoded ? name : "Content-Type"}`, message });
}
