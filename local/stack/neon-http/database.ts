/**
 * @module
 * The interface between neon-http and Postgres: runs the statements of one HTTP request and reports the outcome.
 *
 * Invariants:
 * 1. Every statement uses the extended protocol. Values are in Postgres text format in both directions, and a query
 *    with two statements is rejected (42601).
 * 2. Each request has its own session. Settings, temporary tables, prepared statements, locks and any open transaction
 *    end with the request.
 * 3. A transaction has exclusive use of its connection from START TRANSACTION to COMMIT, and is applied atomically.
 * 4. `run` never rejects, even on bad SQL, a disconnected client or a dead server. The outcome describes what is known
 *    about the effect.
 */

/** A value in Postgres text format; `null` is SQL NULL. */
export type SqlText = string | null;

export interface SqlStatement {
  readonly text: string;
  /** The values of `$1`, `$2` and so on. Postgres infers their types. */
  readonly params: readonly SqlText[];
}

export type IsolationLevel =
  "READ UNCOMMITTED" | "READ COMMITTED" | "REPEATABLE READ" | "SERIALIZABLE";

export interface TransactionMode {
  /** `null` keeps the database's default. */
  readonly isolation: IsolationLevel | null;
  readonly isReadOnly: boolean;
  readonly isDeferrable: boolean;
}

/** The SQL of one request: a single statement, or several statements in one transaction. */
export type SqlRequest =
  | { readonly kind: "single"; readonly statement: SqlStatement }
  | {
      readonly kind: "transaction";
      readonly statements: readonly SqlStatement[];
      readonly mode: TransactionMode;
    };

/** A column, as described by a RowDescription message. Its `format` is always text. */
export interface SqlField {
  readonly name: string;
  readonly dataTypeID: number;
  readonly tableID: number;
  readonly columnID: number;
  readonly dataTypeSize: number;
  readonly dataTypeModifier: number;
}

export interface SqlResult {
  readonly fields: readonly SqlField[];
  readonly rows: readonly (readonly SqlText[])[];
  /** The tag as the server sent it, such as `INSERT 0 1` or `CREATE TABLE`. Empty for an empty statement. */
  readonly commandTag: string;
}

/** The fields of an ErrorResponse (PostgreSQL documentation, "Error and Notice Message Fields"). */
export interface PostgresError {
  readonly message: string;
  readonly code: string;
  readonly severity: string;
  readonly detail: string | null;
  readonly hint: string | null;
  readonly position: string | null;
  readonly internalPosition: string | null;
  readonly internalQuery: string | null;
  readonly where: string | null;
  readonly schema: string | null;
  readonly table: string | null;
  readonly column: string | null;
  readonly dataType: string | null;
  readonly constraint: string | null;
  readonly file: string | null;
  readonly line: string | null;
  readonly routine: string | null;
}

export type SqlOutcome =
  | { readonly kind: "done"; readonly results: readonly SqlResult[] }
  /** Postgres rejected the request. A transaction was rolled back, and a single statement had no effect. */
  | { readonly kind: "failed"; readonly error: PostgresError }
  /** The connection broke while the request was running, so its effect is unknown. */
  | { readonly kind: "lost"; readonly message: string }
  /** No connection could be opened, so nothing ran. `error` is the server's error, if it sent one. */
  | { readonly kind: "unavailable"; readonly message: string; readonly error: PostgresError | null }
  /** The request queue was full or the request timed out in it, so nothing ran. */
  | { readonly kind: "busy" }
  /** The request was aborted. A transaction had no effect, but a single statement may have run. */
  | { readonly kind: "cancelled" }
  /** The result exceeded `RESPONSE_MAX_BYTES`. A transaction was rolled back, but a single statement may have run. */
  | { readonly kind: "too-large" }
  /** The server switched to the COPY protocol, whose data is never passed to the client. */
  | { readonly kind: "unexpected-message" };

/** The user and database in a connection string. */
export interface DatabaseNames {
  readonly user: string;
  readonly database: string;
}

export interface SqlDatabase {
  /** Runs a request. Aborting `signal` removes it from the queue or, if possible, cancels it on the server. */
  run(request: SqlRequest, signal?: AbortSignal): Promise<SqlOutcome>;
  /** Gives running requests a moment to finish, then ends them. Safe to call twice. */
  close(): Promise<void>;
  /**
   * Returns a client for a different user and database on the same server. If this method is absent, all connection
   * strings use a single database.
   */
  named?(names: DatabaseNames): SqlDatabase;
}

/** Neon's own limit (`--sql-over-http-max-response-size-bytes`). */
export const RESPONSE_MAX_BYTES = 10 * 1024 * 1024;
/** Neon has no statement timeout. This one keeps a runaway query from blocking everything forever. */
export const STATEMENT_TIMEOUT_MS = 60_000;
/** How long a request waits for a connection. Matches Neon's connect timeout. */
export const QUEUE_TIMEOUT_MS = 15_000;
/** How many requests may wait for a connection. */
export const QUEUE_LENGTH_MAX = 1_000;

export const DATABASE_CLOSED: SqlOutcome = {
  kind: "unavailable",
  message: "the local database is closing",
  error: null,
};

export function startTransactionSql({
  isolation,
  isReadOnly,
  isDeferrable,
}: TransactionMode): string {
  const modes = [
    ...(isolation === null ? [] : [`ISOLATION LEVEL ${isolation}`]),
    ...(isReadOnly ? ["READ ONLY"] : []),
    ...(isDeferrable ? ["DEFERRABLE"] : []),
  ];
  return ["START TRANSACTION", modes.join(", ")].join(" ").trim();
}
