/**
 * @module
 * Restates an error for the caller of a method, who passed arguments and never saw a request.
 */

interface ValidationProblem {
  readonly detail: string;
  readonly errors?: readonly { readonly at: string }[];
}

/** The parts of a request that are not named like the argument that they come from. */
const ARGUMENT_NAMES: Readonly<Record<string, string>> = {
  body: "options",
  query: "options",
  "body.locks": "name",
  "header.Idempotency-Key": "idempotencyKey",
};

/** The service describes these headers in terms of HTTP. */
const HEADER_DETAILS: Readonly<Record<string, string>> = {
  "header.If-Match": "ifVersion must be a version that entry or set returned.",
  "header.If-None-Match": "ifAbsent cannot be combined with ifVersion.",
  "header.Kv-Fence":
    "held must be the argument that kv.lock passed to your callback. Omit it for a lock with several holders, which is no fence, and for kv.items.",
};

/** Replacements that translate HTTP terms in the service's error details into the methods' terms. */
const TERM_REPLACEMENTS: readonly (readonly [http: RegExp, ours: string])[] = [
  [/The ETag header has its current version: read/, "Read"],
  [/(the )?Kv-Deadline-Ms( header)?/g, "deadlineMs"],
  [/Idempotency-Key/g, "idempotencyKey"],
  [/Retry-After/g, "retryAfterMs"],
  [/ with the Kv-Request-Id of this response/, ""],
  [/a different body/, "different arguments"],
  [/^The body /, "The data "],
];

/** Turns `body.messages.0.delayMs must be…` into `messages[0].delayMs must be…`, and headers into options. */
export function argumentDetail({ detail, errors }: ValidationProblem): string {
  const at = errors?.[0]?.at;
  if (at === undefined || !detail.startsWith(`${at} `)) {
    return TERM_REPLACEMENTS.reduce(
      (text, [http, replacement]) => text.replace(http, replacement),
      `${detail}`,
    );
  }
  return HEADER_DETAILS[at] ?? toArgumentPath(at) + detail.slice(at.length);
}

function toArgumentPath(at: string): string {
  const renamed = ARGUMENT_NAMES[at.replace(/\.\d+$/, "")];
  return renamed ?? at.replace(/^(body|query|path)\./, "").replace(/\.(\d+)(?=\.|$)/g, "[$1]");
}
