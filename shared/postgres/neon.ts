/** @module PostgresPort over Neon's SQL-over-HTTP: timeouts, the circuit breaker, and what a failure means. */
import { type Breaker, breaker } from "../kernel/circuit-breaker.ts";
import type { Deadline } from "../kernel/deadline.ts";
import {
  isSubrequestLimit,
  type Outcome,
  SUBREQUESTS,
  UpstreamError,
  type UpstreamFault,
} from "../kernel/errors.ts";
import type { RoundTripTime } from "../kernel/round-trip-time.ts";
import type { StoreTraffic } from "../kernel/store-call-counter.ts";
import { storeLink } from "../kernel/store-link.ts";
import type { Clock } from "../kernel/time.ts";
import { refusalOf } from "./classify-error.ts";
import type { PostgresPort, PostgresRow } from "./port.ts";
import { readResult, type SqlEndpoint, sqlEndpointOf, statementBody } from "./sql-over-http.ts";

/** Bound of one statement when its caller names none. */
const STATEMENT_TIMEOUT_MS = 2_000;

export interface PostgresDatabase {
  readonly breaker: Breaker;
  readonly roundTrip: RoundTripTime;
  /** A port for one request. */
  port(request: { readonly traffic: StoreTraffic; readonly deadline: Deadline }): PostgresPort;
}

export function neonDatabase(connectionString: string, clock: Clock): PostgresDatabase {
  const endpoint = sqlEndpointOf(connectionString);
  const guard = breaker();
  const link = storeLink({ dependency: "postgres", clock, breaker: guard });
  return {
    breaker: guard,
    roundTrip: link.roundTrip,
    port: ({ traffic, deadline }) => ({
      query: (text, parameters, options) =>
        traffic.run("postgres", () =>
          link.request({
            timeoutMs: options?.timeoutMs ?? STATEMENT_TIMEOUT_MS,
            timeoutMaxMs: deadline.remainingMs(),
            send: (signal) => execute(endpoint, statementBody(text, parameters), signal),
            failureOf,
          }),
        ),
    }),
  };
}

async function execute(
  { url, headers }: SqlEndpoint,
  body: string,
  signal: AbortSignal | null,
): Promise<PostgresRow[]> {
  // biome-ignore lint/style/noRestrictedGlobals: this is the adapter of the store
  const response = await fetch(url, { method: "POST", headers, body, signal }).catch((error) => {
    if (isSubrequestLimit(error)) throw failure("refused", "not_applied", SUBREQUESTS);
    throw failure(isTimeout(error) ? "timeout" : "unreachable", "unknown");
  });
  const result = await readResult(response);
  if (result.kind === "rows") return result.rows;
  const refusal = refusalOf(result.message, result.sqlState);
  if (refusal === null) throw failure("unreachable", "unknown");
  throw failure(refusal.fault, refusal.outcome, refusal.storeCode);
}

function failureOf(error: unknown): UpstreamError {
  if (error instanceof UpstreamError) return error;
  return failure(isTimeout(error) ? "timeout" : "garbage", "unknown");
}

/** The signal of the statement fires before the reply as well as in the middle of it. */
function isTimeout(error: unknown): boolean {
  return error instanceof Error && error.name === "TimeoutError";
}

function failure(fault: UpstreamFault, outcome: Outcome, storeCode?: string): UpstreamError {
  return new UpstreamError({
    dependency: "postgres",
    fault,
    outcome,
    ...(storeCode === undefined ? {} : { storeCode }),
  });
}
