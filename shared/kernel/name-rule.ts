/** @module The rule for names that callers choose. It does not import zod, so that small Workers can use it. */

/** For regular expressions that contain a name. */
export const NAME_CHARACTERS = "[A-Za-z0-9._~:@-]{1,128}";

/** A name that is never a segment of a URL path, such as a tenant or `INSTANCE`. It may be `.` or `..`. */
export const PLAIN_NAME: RegExp = /* @__PURE__ */ new RegExp(`^${NAME_CHARACTERS}$`);
export const PLAIN_NAME_RULE = "must be 1 to 128 characters of A-Z a-z 0-9 . _ ~ : @ -";

/** A name that can be a segment of a URL path, so not `.` or `..`: URL parsers remove those. */
export const NAME: RegExp = /* @__PURE__ */ new RegExp(`^(?!\\.{1,2}$)${NAME_CHARACTERS}$`);
export const NAME_RULE: string = `${PLAIN_NAME_RULE}, and not "." or ".."`;
