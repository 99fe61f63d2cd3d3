import * as z from "zod";
import { NAME, NAME_CHARACTERS, NAME_RULE } from "../../../shared/kernel/name-rule.ts";
import { isTimeZone } from "../../../shared/kernel/time-zone.ts";
import { FOREIGN_ID_BYTES_MAX, FOREIGN_ID_RULE, isForeignId } from "./utf8-text.ts";

export const BAD_NAME = "isBadName";

/** The name of everything that the OpenAPI examples create, so that trying them out never touches real data. */
export const EXAMPLE = { examples: ["docs-example"] } as const;

/**
 * A caller-chosen name (board, member, id, …): 1 to 128 characters of `A-Z a-z 0-9 . _ ~ : @ -`, and not `.` or `..`,
 * which URL parsers remove.
 */
export const Name = z
  .string()
  .refine((name) => NAME.test(name), {
    error: NAME_RULE,
    params: { [BAD_NAME]: true },
  })
  .meta({
    description:
      "1 to 128 characters of `A-Z a-z 0-9 . _ ~ : @ -`, not `.` or `..`. Write any other byte as `=XX`, as the library does: `auth0=7C62c1`",
    pattern: NAME.source,
    ...EXAMPLE,
  });

/**
 * An id issued by another system (user, member, owner, consumer): `auth0|62c1`, `ann+shop@example.com`. 1 to 256 bytes
 * of UTF-8 without control characters, and not `.` or `..`, which URL parsers remove.
 */
export const ForeignId = z
  .string()
  .refine(isForeignId, {
    error: FOREIGN_ID_RULE,
    params: { [BAD_NAME]: true },
  })
  .meta({
    description: `1 to ${FOREIGN_ID_BYTES_MAX} bytes of UTF-8 without control characters, not \`.\` or \`..\`. In a path or query it is percent-encoded, with \`%2B\` for \`+\``,
    pattern: "^(?!\\.{1,2}$)[^\\u0000-\\u001f\\u007f-\\u009f]{1,256}$",
    ...EXAMPLE,
  });

const TIME_ZONE_LENGTH_MAX = 64;

export const TimeZone = z.string().max(TIME_ZONE_LENGTH_MAX).refine(isTimeZone, {
  error: "must be a time zone of the IANA database, such as Europe/Berlin, or UTC",
});

/** Whether all validation errors are about invalid names. */
export function isBadName(error: z.ZodError): boolean {
  return error.issues.every((issue) => issue.code === "custom" && issue.params?.[BAD_NAME]);
}

/** An integer in a query string, within bounds. */
export function queryInteger({ min, max }: { readonly min: number; readonly max: number }) {
  const isUnbounded = max === Number.MAX_SAFE_INTEGER;
  const rule = `must be an integer ${isUnbounded ? `from ${min} on` : `between ${min} and ${max}`}`;
  return z
    .string()
    .regex(/^-?\d{1,16}$/, rule)
    .transform(Number)
    .pipe(z.int(rule).min(min, rule).max(max, rule))
    .meta({ writtenAs: { type: "integer", minimum: min, maximum: max } });
}

const LOG_PAGE_MAX = 1_000;

/** The query for one page of a log: the entries numbered above `after`, oldest first. */
export const LogPageQuery = z.strictObject({
  after: queryInteger({ min: 0, max: Number.MAX_SAFE_INTEGER }).default(0),
  limit: queryInteger({ min: 1, max: LOG_PAGE_MAX }).default(100),
});

const NAMES_PAGE_MAX = 1_000;
const NAME_PREFIX = new RegExp(`^(?:${NAME_CHARACTERS})?$`);

/**
 * The query for one page of a list of names.
 *
 * @param isCursor whether a text is a valid cursor for this list
 */
export function namesPageQuery(isCursor: (text: string) => boolean) {
  return z.strictObject({
    prefix: z
      .string()
      .regex(NAME_PREFIX, "must be a prefix of a name: A-Z a-z 0-9 . _ ~ : @ -")
      .default("")
      .meta({ description: "List only names that start with this prefix" }),
    limit: queryInteger({ min: 1, max: NAMES_PAGE_MAX }).default(100),
    cursor: pageCursor(isCursor),
  });
}

/** The `cursor` query parameter, which is empty for the first page. */
export function pageCursor(isCursor: (text: string) => boolean) {
  return z
    .string()
    .refine((text) => text === "" || isCursor(text), "must be the `cursor` of the previous page")
    .default("")
    .meta({ description: "The `cursor` of the previous page" });
}

/** The cursor of the next page, in a response. */
export const NextNames = z
  .string()
  .nullable()
  .meta({ description: "Pass it as `cursor` to read the next page. Null on the last page" });
