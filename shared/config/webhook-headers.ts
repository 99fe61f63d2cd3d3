/**
 * @module
 * Reads the `headers` of an entry in WEBHOOKS. An unusable header is skipped, because a malformed WEBHOOKS would stop
 * every consumer. The values are secrets, so no warning includes one.
 */

/** A token (RFC 9110, section 5.6.2). */
const HEADER_NAME = /^[\w!#$%&'*+.^`|~-]+$/;
const HEADER_VALUE = /^[\t -~]*$/;

/** These carry the signature, describe the body, or control the connection. */
const RESERVED_HEADERS = [
  "webhook-id",
  "webhook-signature",
  "webhook-timestamp",
  "content-encoding",
  "content-length",
  "content-type",
  "connection",
  "expect",
  "host",
  "keep-alive",
  "proxy-connection",
  "te",
  "trailer",
  "transfer-encoding",
  "upgrade",
];

interface ParsedHeaders {
  /** The usable headers, with lowercase names. */
  readonly headers: Readonly<Record<string, string>>;
  readonly warnings: readonly string[];
}

export function parseWebhookHeaders(input: unknown = {}): ParsedHeaders {
  if (typeof input !== "object" || input === null || Array.isArray(input)) {
    return {
      headers: {},
      warnings: ["headers is ignored: it must be an object that maps names to values."],
    };
  }
  const headers = new Map<string, string>();
  const warnings: string[] = [];
  for (const [index, [given, value]] of Object.entries(input).entries()) {
    const name = given.toLowerCase();
    const skip = (reason: string) => warnings.push(`headers.${given} is not sent: ${reason}.`);
    // An invalid name may be a whole header line, with its value.
    if (!HEADER_NAME.test(given))
      warnings.push(`entry ${index + 1} of headers is not sent: it has an invalid name.`);
    else if (RESERVED_HEADERS.includes(name)) skip("that name is reserved");
    else if (headers.has(name)) skip("it is listed twice");
    else if (typeof value === "string" && HEADER_VALUE.test(value)) headers.set(name, value);
    else skip("its value must be a string of printable ASCII characters, on one line");
  }
  return { headers: Object.fromEntries(headers), warnings };
}
