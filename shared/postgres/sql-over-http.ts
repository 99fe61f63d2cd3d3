/**
 * @module
 * Statements over Neon's SQL-over-HTTP, sent as `@neondatabase/serverless` sends them (`sql-over-http.test.ts` compares
 * the two). The driver itself includes all of `pg` and cannot be tree-shaken: it would add 48 KiB gzipped to a Worker.
 */
import type { PostgresParameter, PostgresRow } from "./port.ts";

export interface SqlEndpoint {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
}

export interface Statement {
  readonly text: string;
  readonly parameters: readonly PostgresParameter[];
}

export type SqlResult =
  /** The rows of each statement. */
  | { readonly kind: "rows"; readonly rows: PostgresRow[][] }
  /** `message` is in the driver's format, which `classify-error.ts` reads. */
  | { readonly kind: "rejected"; readonly message: string; readonly sqlState?: string | undefined };

interface SqlResponse {
  readonly ok: boolean;
  readonly status: number;
  text(): Promise<string>;
}

interface RowsBody {
  readonly fields: readonly { readonly name: string }[];
  readonly rows: readonly (readonly (string | null)[])[];
}

const LOOPBACK = new Set(["127.0.0.1", "localhost", "[::1]"]);

/**
 * A connection string whose host is loopback is served by the local stack, over plain HTTP. So is one that a local command
 * has marked for `--host`. No provider's address has that mark, so no deployment sends its password unencrypted by accident.
 */
export function sqlEndpointOf(connectionString: string): SqlEndpoint {
  const { hostname, port, href, protocol } = new URL(connectionString);
  const isLocal = LOOPBACK.has(hostname) || href.includes("application_name=plain-http");
  return {
    url: isLocal
      ? `http://${hostname}:${port}/sql`
      : `https://${hostname.replace(/^[^.]+\./, "api.")}/sql`,
    headers: {
      "Neon-Connection-String": `postgresql:${href.slice(protocol.length)}`,
      "Neon-Raw-Text-Output": "true",
      "Neon-Array-Mode": "true",
    },
  };
}

/** Several statements become one read-only transaction. */
export function requestOf(
  { headers }: SqlEndpoint,
  statements: readonly Statement[],
): { readonly headers: SqlEndpoint["headers"]; readonly body: string } {
  const queries = statements.map(({ text, parameters }) => ({
    query: text,
    params: parameters.map(parameterText),
  }));
  if (queries.length === 1) return { headers, body: JSON.stringify(queries[0]) };
  return {
    headers: { ...headers, "Neon-Batch-Read-Only": "true" },
    body: JSON.stringify({ queries }),
  };
}

/** Leaves every column as the text that Postgres sent. @throws if the body is incomplete or malformed */
export async function readResult(response: SqlResponse, statements: number): Promise<SqlResult> {
  const text = await response.text();
  if (response.status === 400) {
    const { message, code } = JSON.parse(text) as Partial<Record<string, string | null>>;
    return { kind: "rejected", message: String(message), sqlState: code ?? undefined };
  }
  if (!response.ok) {
    const message = `Server error (HTTP status ${response.status}): ${text}`;
    return { kind: "rejected", message };
  }
  const body = JSON.parse(text) as RowsBody & { readonly results: readonly RowsBody[] };
  const results = statements === 1 ? [body] : body.results;
  if (results.length !== statements) throw new TypeError("a result is missing");
  return { kind: "rows", rows: results.map(rowsOf) };
}

function rowsOf({ fields, rows }: RowsBody): PostgresRow[] {
  const names = fields.map(({ name }) => name);
  return rows.map((row) => Object.fromEntries(names.map((name, at) => [name, row[at] ?? null])));
}

/** A list becomes an array literal (PostgreSQL docs, "Array Input and Output Syntax"). */
function parameterText(value: PostgresParameter): string | null {
  if (value === null || typeof value !== "object") return value?.toString() ?? null;
  return `{${value.map((element) => `"${element.replace(/["\\]/g, "\\$&")}"`).join(",")}}`;
}
