/**
 * @module
 * Creates the pattern's tables when Postgres reports that one is missing, then retries the statement. A deployment
 * therefore needs no migration step.
 *
 * Invariants:
 * 1. A statement is retried only if it named a table or function that does not exist, in which case nothing was
 *    applied.
 * 2. Statements use the current table names. If these do not exist, the statement is retried without the prefix, and
 *    is written so that only this service's tables can match it. The isolate caches which names exist.
 * 3. One request per isolate applies the schema while the others wait. After a failure, no request tries again for
 *    `MIGRATION_BACKOFF_MS`.
 * 4. If the tables of an earlier format cannot be migrated, they are still read (`loadItem`), and written with the newest
 *    function that came with them.
 * 5. The items count as lost only if the catalog confirms it. A dropped sequence, or a pooled connection with another
 *    client's search path, causes the same errors.
 */
import type { Attempts } from "../../../shared/kernel/attempts.ts";
import { jitteredPause } from "../../../shared/kernel/batching/jittered-pause.ts";
import { type BoundedCache, boundedCache } from "../../../shared/kernel/bounded-cache.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { PostgresPort } from "../../../shared/postgres/port.ts";
import { warnOfFailure } from "../../runtime/log.ts";
import SCHEMA from "./schema.sql";
import { findItemsTable } from "./table-status.ts";

const MIGRATION_BACKOFF_MS = 10_000;

const POLL_INTERVAL_MS = 100;
const ATTEMPTS_MAX = 50;

/** How often a statement is sent in the hope of a connection that can see the table. */
const CONNECTION_ATTEMPTS_MAX = 4;

/** Each write function, followed by its versions in the tables of earlier formats. */
const WRITE_FUNCTIONS = [
  ["items_write_v5(", "items_write_v4(", "items_write_v3("],
  ["items_write_many_v2(", "items_write_many_v1("],
] as const;

/** After a failed migration, writes go straight to the function of the unmigrated tables for this long. */
export const WRITE_FALLBACK_MS = 60_000;

/** `undefined_table`, `undefined_function` and `undefined_column` (PostgreSQL docs, appendix A). */
const UNDEFINED_OBJECT_CODES = new Set(["42P01", "42883", "42703"]);

/** Prefix of the current table and function names. Tables from before format 5 have none. */
const TABLE_PREFIX = "edge_kv_";

/**
 * Error code for a statement that needs a table or function that could not be created. An immediate retry will not
 * help.
 */
const SCHEMA_MISSING = "KV002";

export function isSchemaMissing(error: unknown): boolean {
  return error instanceof UpstreamError && error.storeCode === SCHEMA_MISSING;
}

const PROGRESS_KEY = "state";

/** An isolate's cached state of the schema. */
export interface MigrationState {
  /** Whether a migration is running or has failed. Expires after `MIGRATION_BACKOFF_MS`. */
  readonly progress: BoundedCache<"running" | "failed">;
  isUnprefixed: boolean;
  /** For each entry of `WRITE_FUNCTIONS`, the index of the version at which writes start until `untilMs`. */
  readonly fallbacks: Map<readonly string[], { readonly index: number; readonly untilMs: number }>;
  /** Whether a statement has succeeded since the last check for a lost table. */
  hasSeenTable: boolean;
}

export function createMigrationState(): MigrationState {
  return {
    progress: boundedCache({ entriesMax: 1, ttlMs: MIGRATION_BACKOFF_MS }),
    isUnprefixed: false,
    fallbacks: new Map(),
    hasSeenTable: false,
  };
}

/**
 * Wraps a Postgres port so that it applies the schema when it is missing.
 *
 * @param onTablesLost called when the items table existed before and has disappeared
 */
export function withAutoMigration(
  postgres: PostgresPort,
  state: MigrationState,
  attempts: Pick<Attempts, "clock" | "random" | "sleep">,
  onTablesLost: () => void = () => {},
): PostgresPort {
  const { clock } = attempts;
  const { progress } = state;
  const migrate = async () => {
    progress.set(PROGRESS_KEY, "running", clock());
    try {
      await postgres.query(SCHEMA, []);
    } catch (error) {
      if (!(error instanceof UpstreamError)) throw error;
      progress.set(PROGRESS_KEY, "failed", clock());
      warnOfFailure("cache-aside: could not apply schema.sql to Postgres", error);
    }
  };
  /** Reports a lost table, before a migration hides the loss. Returns false if this connection cannot tell. */
  const checkForLoss = async () => {
    const status = await findItemsTable(postgres);
    if (status === "unknown") return false;
    if (status === "lost" && state.hasSeenTable) onTablesLost();
    state.hasSeenTable = false;
    return true;
  };
  const queryWithFallback: PostgresPort["query"] = async (text, ...rest) => {
    const { isUnprefixed } = state;
    const send = (omitsPrefix: boolean) =>
      postgres.query(omitsPrefix ? text.replaceAll(TABLE_PREFIX, "") : text, ...rest);
    try {
      return await send(isUnprefixed);
    } catch (error) {
      if (!isUndefinedObjectError(error)) throw error;
      const rows = await send(!isUnprefixed);
      state.isUnprefixed = !isUnprefixed;
      return rows;
    }
  };
  return {
    async query(text, parameters, options) {
      const versions = WRITE_FUNCTIONS.find(([current]) => text.includes(current));
      const known = versions && state.fallbacks.get(versions);
      let fallback = known && clock() < known.untilMs ? known.index : 0;
      for (let attempt = 1; ; attempt += 1) {
        try {
          const statement = versions ? text.replace(versions[0], versions[fallback] ?? "") : text;
          const rows = await queryWithFallback(statement, parameters, options);
          state.hasSeenTable = true;
          return rows;
        } catch (error) {
          if (!isUndefinedObjectError(error)) throw error;
        }
        if (state.hasSeenTable && !(await checkForLoss())) {
          if (attempt >= CONNECTION_ATTEMPTS_MAX) throw schemaMissingError();
          continue;
        }
        const isFailed = progress.get(PROGRESS_KEY, clock()) === "failed";
        const canFallBack = isFailed && fallback + 1 < (versions?.length ?? 0);
        fallback = canFallBack ? fallback + 1 : 0;
        if (versions)
          state.fallbacks.set(versions, { index: fallback, untilMs: clock() + WRITE_FALLBACK_MS });
        if ((isFailed && !canFallBack) || attempt === ATTEMPTS_MAX) throw schemaMissingError();
        if (canFallBack) continue;
        if (progress.get(PROGRESS_KEY, clock()) === undefined) await migrate();
        else await jitteredPause(attempts, { minMs: POLL_INTERVAL_MS, maxMs: POLL_INTERVAL_MS });
      }
    },
  };
}

function schemaMissingError(): UpstreamError {
  return new UpstreamError({
    dependency: "postgres",
    fault: "circuit_open",
    storeCode: SCHEMA_MISSING,
    outcome: "not_applied",
  });
}

function isUndefinedObjectError(error: unknown): boolean {
  return error instanceof UpstreamError && UNDEFINED_OBJECT_CODES.has(error.storeCode ?? "");
}
