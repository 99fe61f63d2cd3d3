/**
 * @module
 * Generates the table of `docs/errors.md` from the service's OpenAPI document.
 */
import type { ClientCode } from "../../shared/client/problem.ts";
import { PATTERNS } from "../../shared/patterns.ts";
import { type ApiDocument, problemsByStatus } from "./generate-client-types.ts";

type Row = readonly [status: string, source: string];

const CLIENT_CODES: Readonly<Record<ClientCode, Row>> = {
  bad_path: ["0", "Library, client"],
  no_answer: ["0", "Client"],
  not_the_service: ["Any", "Client"],
};

/** No endpoint declares these, because they come from the router or a middleware. */
const UNDECLARED_CODES: Readonly<Record<string, Row>> = {
  caller_denied: ["403", "`upstashRateLimit()`"],
  method_not_allowed: ["405", "Router"],
  no_such_endpoint: ["404", "Router"],
  store_unavailable: ["503", "`session()`"],
};

/** If more patterns than this share a code, the table does not list them individually. */
const NAMED_PATTERNS_MAX = 4;

export function errorCodeTable({ paths = {} }: ApiDocument): string {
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
  const lines = [...rows].map(
    ([code, [status, source]]) => `| \`${code}\` | ${status} | ${source} |`,
  );
  return ["| Code | Status | Source |", "|---|---|---|", ...lines.sort()].join("\n");
}

function describePatterns(ids: readonly string[]): string {
  if (ids.length === 0) return "Service";
  if (ids.length === PATTERNS.length) return "All";
  return ids.length > NAMED_PATTERNS_MAX ? "Many" : ids.join(", ");
}
