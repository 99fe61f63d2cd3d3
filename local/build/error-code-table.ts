/**
 * @module
 * Generates the table of `docs/errors.md`. The codes come from the service's OpenAPI document, and their explanations
 * from a comment beside each definition, with one sentence for the meaning and one for the remedy:
 *
 *     // @error board_full: The board has no room for another member. Remove members, or use
 *     //   [another board](functions/leaderboard/README.md).
 *
 * A code that several patterns define has one comment, which must hold for all of them.
 */
import type { CommonCode, Operations } from "../../shared/client/api.ts";
import type { ClientCode, ErrorCode } from "../../shared/client/problem.ts";
import { PATTERNS } from "../../shared/patterns.ts";
import { findExplanations } from "./explanations.ts";
import { type ApiDocument, problemsByStatus } from "./generate-client-types.ts";

type Row = readonly [status: string, source: string];

const CLIENT_CODES: Readonly<Record<ClientCode, Row>> = {
  bad_path: ["0", "library, client"],
  no_answer: ["0", "client"],
  not_the_service: ["any status", "client"],
  usage_error: ["500", "library, client"],
};

type UndeclaredCode = Exclude<
  ErrorCode,
  Operations[keyof Operations]["code"] | CommonCode | ClientCode
>;

const UNDECLARED_CODES: Readonly<Record<UndeclaredCode, Row>> = {
  caller_denied: ["403", "`upstashRateLimit()`"],
  method_not_allowed: ["405", "router"],
  no_such_endpoint: ["404", "router"],
  store_unavailable: ["503", "`session()`"],
};

/** If more patterns than this share a code, the table does not list them individually. */
const NAMED_PATTERNS_MAX = 4;

/** @throws unless `sources` explain every code exactly once, and no others */
export function errorCodeTable({ paths = {} }: ApiDocument, sources: readonly string[]): string {
  const declared = Object.entries(paths).flatMap(([path, methods]) =>
    Object.values(methods)
      .flatMap((operation) => problemsByStatus(operation))
      .map((problem) => ({ ...problem, prefix: path.split("/")[1] })),
  );
  const rows = new Map(Object.entries<Row>({ ...CLIENT_CODES, ...UNDECLARED_CODES }));
  for (const code of new Set(declared.map((problem) => problem.code))) {
    const uses = declared.filter((problem) => problem.code === code);
    const statuses = [...new Set(uses.map(({ status }) => status))].sort();
    const ids = PATTERNS.map(({ id }) => id).filter((id) => uses.some((use) => use.prefix === id));
    rows.set(code, [statuses.join(", "), describePatterns(ids)]);
  }
  const explanations = findExplanations("error", sources);
  const unknown = explanations.find(({ name }) => !rows.has(name));
  if (unknown) throw new Error(`${unknown.name} has an @error comment, but is not a known code.`);
  const lines = [...rows].map(([code, [status, source]]) => {
    const [explanation, duplicate] = explanations.filter((one) => one.name === code);
    if (!explanation || duplicate) {
      throw new Error(`${code} needs exactly one "// @error ${code}: Meaning. Remedy." comment.`);
    }
    return `| **\`${code}\`** (${status}; ${source})<br>${explanation.text} |`;
  });
  // A single column, because on a phone the longest code leaves no room for a second.
  return ["| Code, meaning and what to do |", "|---|", ...lines.sort()].join("\n");
}

function describePatterns(ids: readonly string[]): string {
  if (ids.length === 0) return "service";
  if (ids.length === PATTERNS.length) return "all patterns";
  return ids.length > NAMED_PATTERNS_MAX ? "many patterns" : ids.join(", ");
}
