/** @module The rule for names that callers choose. It does not import zod, so that small Workers can use it. */

export const NAME_LENGTH_MAX = 128;

/** A fragment for regular expressions that contain a name. Unlike `NAME`, it allows `=` anywhere. */
export const NAME_CHARACTERS = "[A-Za-z0-9._~:@=-]{1,128}";

/** A name that is never escaped and never a segment of a URL path, such as a tenant or `INSTANCE`. It may be `.` or `..`. */
export const PLAIN_NAME: RegExp = /^[A-Za-z0-9._~:@-]{1,128}$/;
export const PLAIN_NAME_RULE = "must be 1 to 128 characters of A-Z a-z 0-9 . _ ~ : @ -";

/**
 * A name that can be a segment of a URL path, so not `.` or `..`: URL parsers remove those. It may contain escapes such as
 * `=7C`, which is how the library stores any other string (`shared/client/methods/stored-name.ts`).
 */
export const NAME: RegExp = /^(?!\.{1,2}$)(?=.{1,128}$)(?:[A-Za-z0-9._~:@-]|=[0-9A-F]{2})+$/;
export const NAME_RULE: string = `${PLAIN_NAME_RULE}, and not "." or ".."`;
