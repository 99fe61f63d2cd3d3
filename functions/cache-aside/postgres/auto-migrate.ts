/**
 * @module
 * Creates the tables of the pattern when Postgres says that one is missing, and sends the statement again. So a
 * deployment needs no migration step.
 *
 * Invariants:
 *
 * 1. A statement is sent again only when Postgres did not know a table or function in it, so nothing was applied.
 * 2. Statements have today's names of the tables. If Postgres does not know them, they are sent with those of an
 *    earlier version, which only tables of this service can match. The isolate remembers which names exist.
 * 3. One request of an isolate applies the schema; the others wait. After a failure no request tries for `PAUSE_MS`.
 * 4. If the tables of an earlier version cannot be migrated, whatever they support keeps working (`loadItem`).
 */
import type { Attempts } from "../../../shared/kernel/attempts.ts";
import { jitteredPause } from "../../../shared/kernel/batching/jittered-pause.ts";
import { type BoundedCache, boundedCache } from "../../../shared/kernel/bounded-cache.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import type { PostgresPort } from "../../../shared/postgres/port.ts";
import SCHEMA from "./schema.sql";

const PAUSE_MS = 10_000;

const LOOK_AGAIN_MS = 100;
const LOOKS_MAX = 50;

/** `undefined_table`, `undefined_function` and `undefined_column` (PostgreSQL docs, appendix A). */
const MISSING = new Set(["42P01", "42883", "42703"]);

/** Names of earlier versions are without it. */
const PREFIX = "edge_kv_";

/** The error of a statement that needs a table or function which could not be added. No retry helps soon. */
const SCHEMA_MISSING = "KV002";

export function isSchemaMissing(error: unknown): boolean {
  return error instanceof UpstreamError && error.storeCode === SCHEMA_MISSING;
}

const STATE = "state";

/** What an isolate knows of the tables. */
export interface InstallState {
  /** Whether it is applying the schema or has failed to, remembered for `PAUSE_MS`. */
  readonly progress: BoundedCache<"running" | "failed">;
  hasEarlierNames: boolean;
  /** The statements that Postgres has answered. They are constants. */
  readonly answered: Set<string>;
}

export function installState(): InstallState {
  return {
    progress: boundedCache({ entriesMax: 1, ttlMs: PAUSE_MS }),
    hasEarlierNames: false,
    answered: new Set(),
  };
}

/**
 * The same port, which applies the schema when it is missing.
 *
 * @param onEmptied is called when tables are missing that were there
 */
export function installed(
  postgres: PostgresPort,
  state: InstallState,
  attempts: Pick<Attempts, "clock" | "random" | "sleep">,
  onEmptied: () => void = () => {},
): PostgresPort {
  const { clock } = attempts;
  const { progress } = state;
  const install = async () => {
    progress.set(STATE, "running", clock());
    try {
      await postgres.query(SCHEMA, []);
    } catch (error) {
      if (!(error instanceof UpstreamError)) throw error;
      progress.set(STATE, "failed", clock());
    }
  };
  const ask: PostgresPort["query"] = async (text, ...rest) => {
    const { hasEarlierNames } = state;
    const send = (isEarlier: boolean) =>
      postgres.query(isEarlier ? text.replaceAll(PREFIX, "") : text, ...rest);
    try {
      return await send(hasEarlierNames);
    } catch (error) {
      if (!isMissing(error)) throw error;
      const rows = await send(!hasEarlierNames);
      state.hasEarlierNames = !hasEarlierNames;
      return rows;
    }
  };
  return {
    async query(text, parameters, options) {
      for (let look = 1; ; look += 1) {
        try {
          const rows = await ask(text, parameters, options);
          state.answered.add(text);
          return rows;
        } catch (error) {
          if (!isMissing(error)) throw error;
          if (state.answered.delete(text)) onEmptied();
          const isFailed = progress.get(STATE, clock()) === "failed";
          if (isFailed || look === LOOKS_MAX) throw schemaMissing();
        }
        if (progress.get(STATE, clock()) === undefined) await install();
        else await jitteredPause(attempts, { minMs: LOOK_AGAIN_MS, maxMs: LOOK_AGAIN_MS });
      }
    },
  };
}

function schemaMissing(): UpstreamError {
  return new UpstreamError({
    dependency: "postgres",
    fault: "circuit_open",
    storeCode: SCHEMA_MISSING,
    outcome: "not_applied",
  });
}

function isMissing(error: unknown): boolean {
  return error instanceof UpstreamError && MISSING.has(error.storeCode ?? "");
}
