/**
 * @module
 * PostgresPort over Neon's SQL-over-HTTP, and the only file that talks to `@neondatabase/serverless`.
 *
 * A connection string whose host is loopback is served by a local endpoint that speaks the same dialect
 * at `http://host:port/sql`. So is one that a local command has marked for `--host`; every other goes where the driver sends it.
 */
import { NeonDbError, neon, neonConfig } from "@neondatabase/serverless";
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

/** Bound of one statement when its caller names none. */
const STATEMENT_TIMEOUT_MS = 2_000;

const LOOPBACK = new Set(["127.0.0.1", "localhost", "[::1]"]);

/** `host:port` of local stacks on other machines. */
const plainHttp = new Set<string>();

const driverEndpoint = neonConfig.fetchEndpoint;

neonConfig.fetchEndpoint = (host, port, options) => {
  if (LOOPBACK.has(host) || plainHttp.has(`${host}:${port}`)) return `http://${host}:${port}/sql`;
  return typeof driverEndpoint === "string" ? driverEndpoint : driverEndpoint(host, port, options);
};

/** Leaves every column as the text Postgres sent. The driver reads it from a query's options only. */
const AS_TEXT = { getTypeParser: () => (text: string) => text };

export interface PostgresDatabase {
  readonly breaker: Breaker;
  readonly roundTrip: RoundTripTime;
  /** A port for one request. */
  port(request: { readonly traffic: StoreTraffic; readonly deadline: Deadline }): PostgresPort;
}

export function neonDatabase(connectionString: string, clock: Clock): PostgresDatabase {
  const sql = neon(connectionString);
  // No address of a provider has this mark, so no deployment sends its password unencrypted by accident.
  const { hostname, port } = new URL(connectionString);
  if (connectionString.includes("application_name=plain-http"))
    plainHttp.add(`${hostname}:${port}`);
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
            async send(signal) {
              const rows = await sql.query(text, [...parameters], {
                types: AS_TEXT,
                fetchOptions: { signal },
              });
              return rows as PostgresRow[];
            },
            failureOf,
          }),
        ),
    }),
  };
}

function failureOf(error: unknown): UpstreamError {
  if (!(error instanceof NeonDbError)) {
    return failure(isTimeout(error) ? "timeout" : "garbage", "unknown");
  }
  if (isSubrequestLimit(error.sourceError)) return failure("refused", "not_applied", SUBREQUESTS);
  const refusal = refusalOf(error.message, error.code);
  if (refusal !== null) return failure(refusal.fault, refusal.outcome, refusal.storeCode);
  return failure(isTimeout(error.sourceError) ? "timeout" : "unreachable", "unknown");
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
