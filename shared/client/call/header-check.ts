/**
 * @module
 * Rejects a request whose headers would not reach the service as they are. `fetch` throws the same `TypeError` for an invalid
 * header as for a network failure, so such a request would be retried, and end with `no_answer` and an unknown outcome.
 * The service checks what each header means.
 */
import { trim } from "../../kernel/trim.ts";
import { HEADER_CHARACTERS_MAX } from "../limits.ts";
import type { Problem } from "../problem.ts";

const NAME = /^[\w!#$%&'*+.^`|~-]+$/;
const PRINTABLE_ASCII = /^[\t -~]*$/;
const NO_CONTROLS = /^[\t -~\x80-\uffff]*$/;
/** `fetch` strips this whitespace from header values. */
const OUTER_WHITESPACE = "\t\n\r ";

/**
 * Returns the error that the service would return for these headers. It never quotes a value, which may be a secret.
 */
export function headerProblem(headers: Readonly<Record<string, unknown>>): Problem | undefined {
  for (const [name, value] of Object.entries(headers)) {
    const message = validateHeader(name, value);
    if (message !== undefined) return badHeader({ at: `header.${name}`, message });
  }
  return undefined;
}

export function badHeader(error: { readonly at: string; readonly message: string }): Problem {
  const detail = `${error.at} ${error.message}.`;
  return { code: "bad_header", status: 400, retryable: false, detail, errors: [error] };
}

function validateHeader(name: string, value: unknown): string | undefined {
  if (!NAME.test(name)) return "is not a valid header name";
  // `buildRequest` turns NaN and Infinity into null. Sent as "null", all such idempotency keys would collide.
  if (value === null) return "must be a string, not null, NaN or Infinity";
  if (`${value}`.length > HEADER_CHARACTERS_MAX) {
    return `must have at most ${HEADER_CHARACTERS_MAX} characters`;
  }
  const text = trim(`${value}`, OUTER_WHITESPACE);
  // The platform drops an empty header, and a retry without its key would be applied again.
  if (name === "Idempotency-Key" && !/^[!-~]{1,128}$/.test(text)) {
    return "must be 1 to 128 visible ASCII characters. Hash or percent-encode any other idempotencyKey";
  }
  if (PRINTABLE_ASCII.test(text)) return undefined;
  if (!NO_CONTROLS.test(text)) return "must not contain line breaks or other control characters";
  return isSendable(text) ? undefined : "must not contain characters outside Latin-1";
}

/** Workers send any text as UTF-8. Browsers and Node send only Latin-1. */
function isSendable(text: string): boolean {
  try {
    return new Headers({ probe: text }).has("probe");
  } catch {
    return false;
  }
}
