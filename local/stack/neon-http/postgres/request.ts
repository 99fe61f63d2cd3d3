/**
 * @module
 * Runs one request on one Postgres connection. Wraps it in a transaction if needed, handles cancellation, and resets
 * the session before the connection is reused.
 */

import { Client, type PoolClient } from "pg";
import type { Timer } from "../../../../shared/kernel/time.ts";
import { afterUnstalled } from "../../unstalled-timer.ts";
import {
  type SqlOutcome,
  type SqlRequest,
  type SqlResult,
  STATEMENT_TIMEOUT_MS,
  startTransactionSql,
} from "../database.ts";
import { ResultBudget, runStatement, type StatementOutcome } from "./statement.ts";

/** How long a cancelled query may take to end before its connection is closed. */
const CANCEL_TIMEOUT_MS = 1_000;

/** The steps of `DISCARD ALL` without `DISCARD PLANS`, because Neon keeps query plans between requests. */
const RESET_SESSION_SQL = `
  CLOSE ALL; SET SESSION AUTHORIZATION DEFAULT; RESET ALL; DEALLOCATE ALL; UNLISTEN *;
  SELECT pg_catalog.pg_advisory_unlock_all(); DISCARD TEMP; DISCARD SEQUENCES`;

/** Owns a pooled connection for the duration of one request. */
export class PostgresRequest {
  readonly #client: PoolClient;
  readonly #connectionString: string;
  #cancelling: Promise<void> = Promise.resolve();
  #cancelTimer: Timer | undefined;
  #isRunning = true;
  readonly #ignoreError = () => {};

  constructor(client: PoolClient, connectionString: string) {
    this.#client = client;
    this.#connectionString = connectionString;
    client.on("error", this.#ignoreError);
  }

  async run(request: SqlRequest, signal: AbortSignal | undefined): Promise<SqlOutcome> {
    const onAbort = () => {
      this.#cancelling = this.#cancel();
    };
    signal?.addEventListener("abort", onAbort);
    if (signal?.aborted) onAbort();
    const outcome = await executeRequest(this.#client, request);
    this.#isRunning = false;
    this.#cancelTimer?.cancel();
    signal?.removeEventListener("abort", onAbort);
    return signal?.aborted && outcome.kind !== "done" ? { kind: "cancelled" } : outcome;
  }

  /**
   * Resets the session and returns the connection to the pool. The response does not wait for this. Any pending
   * cancellation is awaited first, because it could otherwise hit the next request.
   */
  async releaseConnection(outcome: SqlOutcome): Promise<void> {
    await this.#cancelling;
    const hasServerReplied = outcome.kind === "done" || outcome.kind === "failed";
    const isClean = hasServerReplied && (await isSessionClean(this.#client));
    this.#client.off("error", this.#ignoreError);
    this.#client.release(!isClean);
  }

  end(): void {
    void this.#client.end();
  }

  async #cancel(): Promise<void> {
    this.#cancelTimer = afterUnstalled(CANCEL_TIMEOUT_MS, () => this.end());
    const canceller = new Client({
      connectionString: this.#connectionString,
      // Override the server's statement timeout, which may be too short for the cancellation to run.
      statement_timeout: STATEMENT_TIMEOUT_MS,
    });
    canceller.on("error", this.#ignoreError);
    const giveUp = afterUnstalled(CANCEL_TIMEOUT_MS, () => canceller.connection.stream.destroy());
    try {
      await canceller.connect();
      if (this.#isRunning) {
        await canceller.query("SELECT pg_cancel_backend($1)", [getProcessId(this.#client)]);
      }
    } catch {
      if (this.#isRunning) this.end();
    } finally {
      await canceller.end().catch(this.#ignoreError);
      giveUp.cancel();
    }
  }
}

async function executeRequest(client: PoolClient, request: SqlRequest): Promise<SqlOutcome> {
  const budget = new ResultBudget();
  if (request.kind === "single") {
    const end = await runStatement(client, request.statement, budget);
    return end.kind === "done" ? { kind: "done", results: [end.result] } : end;
  }
  const beginOutcome = await command(client, startTransactionSql(request.mode));
  if (beginOutcome.kind !== "done") return beginOutcome;
  const results: SqlResult[] = [];
  for (const statement of request.statements) {
    const end = await runStatement(client, statement, budget);
    if (end.kind !== "done") {
      if (end.kind === "failed") await command(client, "ROLLBACK");
      return end;
    }
    results.push(end.result);
  }
  const end = await command(client, "COMMIT");
  return end.kind === "done" ? { kind: "done", results } : end;
}

function command(client: PoolClient, text: string): Promise<StatementOutcome> {
  return runStatement(client, { text, params: [] }, new ResultBudget());
}

async function isSessionClean(client: PoolClient): Promise<boolean> {
  if (client.getTransactionStatus() !== "I") {
    const { kind } = await command(client, "ROLLBACK");
    if (kind !== "done") return false;
  }
  // `command` takes only one statement.
  return await client.query(RESET_SESSION_SQL).then(
    () => true,
    () => false,
  );
}

/** Returns the backend's process ID, which pg stores but omits from its types. */
function getProcessId(client: PoolClient): number {
  return (client as unknown as { readonly processID: number }).processID;
}
