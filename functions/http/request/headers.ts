import { MINUTE_KEY_PREFIX } from "../../../shared/kernel/idempotency.ts";
import { NAME_CHARACTERS } from "../../../shared/kernel/name-rule.ts";
import { FENCED_LOCKS_MAX } from "../../../shared/protocols/records/write-conditions.ts";

/** The declaration of a request header: its format, and the error message for an invalid value. */
export interface RequestHeader {
  readonly name: string;
  /**
   * Duplicate headers arrive joined by a comma and a space, so only the patterns of list-valued headers accept them.
   */
  readonly pattern: RegExp;
  readonly rule: string;
  readonly description: string;
  /** A simpler pattern to show in the OpenAPI document, if `pattern` also accepts uncommon forms. */
  readonly usual?: RegExp;
}

export const DEADLINE_MS_DEFAULT = 2_000;
export const DEADLINE_MS_MAX = 10_000;

export const IDEMPOTENCY_KEY: RequestHeader = {
  name: "Idempotency-Key",
  pattern: /^[\x21-\x7e]{1,128}$/,
  rule: "must be 1 to 128 visible ASCII characters, given once",
  description: `Makes the call safe to retry: retries with the same key are applied once and get the first response. A key is scoped to one tenant, method and path. Where keys are retained for a day, one that starts with \`${MINUTE_KEY_PREFIX}\` is retained for a minute: use it if only your program's own retries need it.`,
};

export const DEADLINE: RequestHeader = {
  name: "Kv-Deadline-Ms",
  pattern: /^(?:[1-9]\d{0,3}|10000)$/,
  rule: `must be an integer from 1 to ${DEADLINE_MS_MAX}, given once`,
  description: `How long the caller waits, in milliseconds from \`Kv-Sent-At\`, or else from the request's arrival. Default ${DEADLINE_MS_DEFAULT}.`,
};

export const SENT_AT: RequestHeader = {
  name: "Kv-Sent-At",
  pattern: /^\d{1,15}$/,
  rule: "must be an integer of milliseconds since 1970, given once",
  description:
    "When the request was sent, in milliseconds since 1970 by the service's clock (`Kv-Time`). The deadline then starts at most 250 ms after this time, so a delayed write cannot take effect after you have given up.",
};

/** Elements of a list may be empty (RFC 9110 section 5.6.1). */
const LIST_SEPARATORS = "[ \\t,]*";
/** A weak tag is treated as strong, because an edge server that compresses a response weakens its tag. */
const VERSION_TAG = '(?:W/)?"[!#-~]{1,128}"';
/** Also matches tags issued by other servers (RFC 9110 section 8.8.3). */
const ANY_ENTITY_TAG = '(?:W/)?"[!#-~\\x80-\\uffff]*"';

export const IF_MATCH: RequestHeader = {
  name: "If-Match",
  pattern: new RegExp(`^(?:\\*|${LIST_SEPARATORS}${VERSION_TAG}${LIST_SEPARATORS})$`),
  rule: 'must be * or one version in double quotes, such as "7". A write does not accept a list of versions',
  description:
    "Writes only if the stored version is this one. `*`: only if something is stored. An empty header counts as none, because the platform drops it.",
  usual: /^(?:|\*|(?:W\/)?"[!#-~]{1,128}")$/,
};

export const IF_NONE_MATCH: RequestHeader = {
  name: "If-None-Match",
  pattern: new RegExp(
    `^(?:\\*|${LIST_SEPARATORS}(?:${ANY_ENTITY_TAG}[ \\t]*(?:,${LIST_SEPARATORS}|$))*)$`,
  ),
  rule: 'must be * or versions in double quotes, such as "7", "8"',
  description: "Returns 304 if the stored version is one of these. `*`: if anything is stored.",
};

/** `If-None-Match` on a write, where only `*` is allowed. */
export const IF_NONE_MATCH_ANY: RequestHeader = {
  name: "If-None-Match",
  pattern: /^\*$/,
  rule: "must be * on a write, and cannot be combined with If-Match",
  description: "`*`: writes only if nothing is stored.",
  usual: /^\*?$/,
};

const NAME = `(?!\\.{1,2}[/,])${NAME_CHARACTERS}`;

export const KV_FENCE: RequestHeader = {
  name: "Kv-Fence",
  pattern: new RegExp(`^${NAME}/${NAME}(?:,${NAME}){0,${FENCED_LOCKS_MAX - 1}}/[1-9]\\d{0,14}$`),
  rule: "must be <space>/<lock>/<fence>, with the fence of your lease, given once",
  description:
    "`<space>/<lock>/<fence>`, with the fencing token of a lease. For a lease on several locks, list them all, separated by commas. Rejects the write if the key was changed under a higher token of any of them. A deleted key remembers the token for a day.",
};

export const LAST_EVENT_ID: RequestHeader = {
  name: "Last-Event-ID",
  pattern: /^[\x21-\x7e]{1,2048}$/,
  rule: "must be the id of an event that you received, given once",
  description: "The last event that the client received. Later events are redelivered immediately.",
};
