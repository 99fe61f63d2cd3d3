/**
 * @module
 * Validates the `headers` of an entry in WEBHOOKS. The values are secrets, so no error includes one.
 */
import * as z from "zod";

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

/** Returns the headers with lowercase names. */
export const WebhookHeaders: z.ZodType<Readonly<Record<string, string>>> = z
  .unknown()
  .optional()
  .transform((input = {}, context) => {
    const reject = (message: string) => {
      context.addIssue({ code: "custom", message });
      return z.NEVER;
    };
    if (typeof input !== "object" || input === null || Array.isArray(input))
      return reject("it must be an object that maps names to values");
    const headers = new Map<string, string>();
    for (const [index, [given, value]] of Object.entries(input).entries()) {
      const name = given.toLowerCase();
      // An invalid name may be a whole header line, with its value.
      if (!HEADER_NAME.test(given)) return reject(`entry ${index + 1} has an invalid name`);
      if (RESERVED_HEADERS.includes(name)) return reject(`${given} is reserved. Remove it`);
      if (headers.has(name)) return reject(`${given} is listed twice`);
      if (typeof value !== "string" || !HEADER_VALUE.test(value))
        return reject(`${given} must be a string of printable ASCII characters, on one line`);
      headers.set(name, value);
    }
    return Object.fromEntries(headers);
  });
