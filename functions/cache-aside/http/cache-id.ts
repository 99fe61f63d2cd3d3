/**
 * @module
 * Schema for the id of a value that callers load themselves.
 */
import * as z from "zod";
import { BAD_NAME, EXAMPLE } from "../../http/request/names.ts";
import {
  FOREIGN_ID_BYTES_MAX,
  FOREIGN_ID_RULE,
  isForeignId,
} from "../../http/request/utf8-text.ts";

/** The escaped form in which the library sends strings that are not valid ids (`shared/client/cache/stored-id.ts`). */
const ESCAPED = /^[\w.~:@=-]{128}={129}$/;

export const CacheId = z
  .string()
  .refine((id) => isForeignId(id) || ESCAPED.test(id), {
    error: FOREIGN_ID_RULE,
    params: { [BAD_NAME]: true },
  })
  .meta({
    description: `1 to ${FOREIGN_ID_BYTES_MAX} bytes of UTF-8 without control characters, not \`.\` or \`..\`, percent-encoded in a path. The library sends any other string escaped, and padded with \`=\` to 257 characters`,
    pattern: `^(?!\\.{1,2}$)[^\\u0000-\\u001f\\u007f-\\u009f]{1,256}$|${ESCAPED.source}`,
    ...EXAMPLE,
  });
