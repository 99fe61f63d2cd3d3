/**
 * A row in which each column is in Postgres' text format, or null. The caller decodes the columns according to their
 * types.
 */
export type PostgresRow = Readonly<Record<string, string | null>>;

export type PostgresParameter = string | number | boolean | null | readonly string[];

export interface QueryOptions {
  /** The timeout for a nearby database. It is extended for a more distant database (see `store-link.ts`). */
  readonly timeoutMs?: number;
  /**
   * Set this if the statement neither changes nor locks anything. It can then be batched with the other reads of its
   * tick.
   */
  readonly isRead?: boolean;
}

export interface PostgresPort {
  /**
   * Runs one statement. A write gets its own transaction, while reads may share one.
   *
   * @throws UpstreamError; if Postgres rejected the statement, `storeCode` is the SQLSTATE and nothing was applied.
   */
  query(
    text: string,
    parameters: readonly PostgresParameter[],
    options?: QueryOptions,
  ): Promise<readonly PostgresRow[]>;
}
