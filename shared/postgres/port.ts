/** A row with every column as Postgres' own text, or null. Decoding is the caller's, who knows the types. */
export type PostgresRow = Readonly<Record<string, string | null>>;

export type PostgresParameter = string | number | boolean | null | readonly string[];

export interface QueryOptions {
  /** The timeout if the database is nearby. One that is farther away gets longer (`store-link.ts`). */
  readonly timeoutMs?: number;
  /** The statement changes and locks nothing, so it can share a request with the other reads of its tick. */
  readonly isRead?: boolean;
}

export interface PostgresPort {
  /**
   * Runs one statement in its own transaction, unless it is a read.
   *
   * @throws UpstreamError; `storeCode` is the SQLSTATE when Postgres refused the statement, and then
   * nothing of it was applied.
   */
  query(
    text: string,
    parameters: readonly PostgresParameter[],
    options?: QueryOptions,
  ): Promise<readonly PostgresRow[]>;
}
