/** @module Says why a call to a Redis database has failed, for the statuses and errors that operators read. */
import { orFailure, SUBREQUEST_LIMIT_CODE, UpstreamError } from "../kernel/errors.ts";
import { MAX_REQUESTS, RATE_LIMITED } from "./classify-error.ts";

/** Keyed by `storeCode`. */
const REASONS: ReadonlyMap<string | null, string> = new Map([
  ["OOM", "is full"],
  ["READONLY", "is a replica"],
  ["MISCONF", "cannot write to its disk"],
  ["NOREPLICAS", "has fewer replicas than min-replicas-to-write"],
  ["LOADING", "is still loading its data"],
  ["NOPERM", "has a read-only token"],
  ["WRONGPASS", "rejects its token"],
  ["NOAUTH", "rejects its token"],
  [MAX_REQUESTS, "has used up its plan's quota or its budget"],
  [RATE_LIMITED, "is rate-limited by its provider"],
  [SUBREQUEST_LIMIT_CODE, "was not called, because of the Workers plan's subrequest limit"],
]);

/** Returns a phrase that follows the database's name, such as "is full". */
export function explainFailure({ fault, storeCode }: UpstreamError): string {
  const reason = REASONS.get(storeCode);
  if (reason !== undefined) return reason;
  if (fault === "garbage") return "does not respond like a Redis database";
  if (fault !== "refused") return "does not respond";
  return storeCode === null ? "rejects commands" : `rejects commands (${storeCode})`;
}

/** The errors of the databases that have failed, by name. */
export type Failures = ReadonlyMap<string, UpstreamError>;

/** Returns a sentence for each database. */
export function explainFailures(failures: Failures): string {
  return [...failures].map(([name, error]) => `${name} ${explainFailure(error)}.`).join(" ");
}

/** Calls the databases in parallel. Any error other than an `UpstreamError` is a bug and is rethrown. */
export async function findFailures(
  names: readonly string[],
  call: (name: string, index: number) => Promise<unknown>,
): Promise<Failures> {
  const results = await Promise.all(names.map((name, at) => orFailure(() => call(name, at))));
  return new Map(
    names.flatMap((name, at) => {
      const result = results[at];
      return result instanceof UpstreamError ? [[name, result] as const] : [];
    }),
  );
}

/** Whether the database itself has responded with an error, which then says more than that it is unavailable. */
export function isStoreRejection(error: UpstreamError): boolean {
  return (
    error.fault === "refused" &&
    error.storeCode !== null &&
    error.storeCode !== SUBREQUEST_LIMIT_CODE
  );
}
