/**
 * @module
 * The lines that a journey prints while k6 runs, and that the lab parses.
 *
 * ```
 * r,index,startMs,elapsedMs,durationUs,operation,status,error,trips,storeRequests,objectTrips,history,event
 * f,{"name":…,"checked":…,"violations":[…]}             a result of the verification
 * c,{"tables":3}        evidence that the verification counted
 * o,atMs,history        writes before the load (acknowledged by atMs), or reads after it (started at atMs)
 * s,["…"]               values that the setup obtained from the service
 * t                     a request of any task timed out
 * b,daily_limit         Cloudflare's edge refused a request of any task
 * x,"…"                 the error that ended a caller's load
 * ```
 *
 * `index` is the number of the request in the load, and `operation` its index in the operations of the journey. `error` is empty
 * or a code without commas. `trips` and `storeRequests` come from the header `Kv-Cost` (-1 without one), `objectTrips` from
 * `Kv-Object-Trips`. `history` lists what the request read or wrote: `w|key|version|token` or `r|…`, joined by `;`.
 */
import type { Refusal } from "../../local/command-support/edge-responses.ts";

/** The error code of a request to a deployment that got an error page of the edge. Its outcome is unknown. */
export const EDGE_ERROR = "edge_error";
/** The error code of a batch for which a deployment returned 200, but 503 for some of its items. */
export const PARTLY_UNAVAILABLE = "partly_unavailable";

const REFUSALS: readonly Refusal[] = ["access", "challenge", "daily_limit"];

/** The marker with which a journey reports a failed setup. The lab looks for it in k6's output. */
export const SETUP_FAILED = "Setup failed";

/**
 * Whether the service rejected the setup. The code `no_reply` does not count, because k6 or the network may be at
 * fault.
 */
export function reportsRejectedSetup(output: string): boolean {
  return new RegExp(`${SETUP_FAILED}(?![^:\\n]*: no_reply)`).test(output);
}

/** One value that a request read or wrote, with its version. The versions of a key are numbers that only increase. */
export interface Observation {
  readonly kind: "read" | "write";
  readonly key: string;
  readonly version: number;
  /** Identifies the value, or is 0 if unknown. A version must never appear with two different tokens. */
  readonly token: number;
}

export interface RequestRecord {
  readonly index: number;
  /** Unix time in milliseconds, taken just before the request was sent. */
  readonly startMs: number;
  /** Whole milliseconds until the journey received the response. */
  readonly elapsedMs: number;
  /**
   * k6's `http_req_duration` in microseconds: sending, waiting and receiving, but not connecting. At a constant rate,
   * it includes any delay after the request's scheduled start.
   */
  readonly durationUs: number;
  readonly operation: number;
  /** HTTP status, or 0 if there was no response. */
  readonly status: number;
  readonly error: string | null;
  readonly trips: number;
  readonly storeRequests: number;
  readonly objectTrips: number;
  /** For a failed request, this is the write that it attempted, without a version. */
  readonly history: readonly Observation[];
  /** The ID of the journey's evidence that this request counts toward. */
  readonly event?: string | undefined;
}

/** Counts of a journey's evidence, by ID. */
export type Counts = Readonly<Record<string, number>>;

export interface Finding {
  readonly name: string;
  readonly checked: number;
  /** At most `VIOLATIONS_MAX` sentences. */
  readonly violations: readonly string[];
}

export const VIOLATIONS_MAX = 10;

/** The values that were read or written during one time interval. */
export interface ObservedInterval {
  readonly startMs: number;
  readonly endMs: number;
  readonly history: readonly Observation[];
  /** Index of the request in the load. Absent for requests sent before or after the load. */
  readonly request?: number;
}

/** The parsed output of one `k6 run`. */
export interface Output {
  readonly records: RequestRecord[];
  readonly findings: Finding[];
  readonly counts: Record<string, number>;
  /** The unmeasured requests: writes before the load, and reads after it. */
  readonly asides: ObservedInterval[];
  readonly obtained: string[];
  timeouts: number;
  /** Why the edge refused a request, if it did. This is also the error code of that request. */
  refusal: Refusal | null;
  /** Errors that ended a caller's load. k6 exits with 0 despite them. */
  readonly exceptions: string[];
  /** The first few remaining lines, which are k6 warnings and descriptions of wrong responses. */
  readonly notes: string[];
}

const NOTES_MAX = 20;

export function requestLine(record: RequestRecord): string {
  const { index, startMs, elapsedMs, durationUs, operation, status, error } = record;
  const { trips, storeRequests, objectTrips, history, event = "" } = record;
  return `r,${index},${startMs},${elapsedMs},${durationUs},${operation},${status},${error ?? ""},${trips},${storeRequests},${objectTrips},${historyText(history)},${event}`;
}

export const findingLine = (finding: Finding): string => `f,${JSON.stringify(finding)}`;

export const countsLine = (counts: Counts): string => `c,${JSON.stringify(counts)}`;

export const unmeasuredHistoryLine = (atMs: number, history: readonly Observation[]): string =>
  `o,${atMs},${historyText(history)}`;

export const obtainedLine = (values: readonly string[]): string => `s,${JSON.stringify(values)}`;

export const TIMEOUT_LINE = "t";

export const refusalLine = (refusal: Refusal): string => `b,${refusal}`;

export const exceptionLine = (error: unknown): string => `x,${JSON.stringify(String(error))}`;

export function parseOutput(text: string): Output {
  const output: Output = {
    records: [],
    findings: [],
    counts: {},
    asides: [],
    obtained: [],
    timeouts: 0,
    refusal: null,
    exceptions: [],
    notes: [],
  };
  for (const line of text.split("\n")) {
    const fields = line.split(",");
    const [kind, atMs, history = ""] = fields;
    if (kind === "r" && fields.length === 13) output.records.push(parseRequest(fields));
    else if (kind === "f" && line.endsWith("}")) output.findings.push(JSON.parse(line.slice(2)));
    else if (kind === "c" && line.endsWith("}"))
      Object.assign(output.counts, JSON.parse(line.slice(2)));
    else if (kind === "s" && line.endsWith("]")) output.obtained.push(...JSON.parse(line.slice(2)));
    else if (kind === "x" && line.endsWith('"')) output.exceptions.push(JSON.parse(line.slice(2)));
    else if (line === TIMEOUT_LINE) output.timeouts += 1;
    else if (kind === "b") output.refusal ??= REFUSALS.find((one) => one === fields[1]) ?? null;
    else if (kind === "o") {
      const times = { startMs: Number(atMs), endMs: Number(atMs) };
      output.asides.push({ ...times, history: parseHistory(history) });
    } else if (line !== "" && output.notes.length < NOTES_MAX) output.notes.push(line);
  }
  return output;
}

function parseRequest(fields: readonly string[]): RequestRecord {
  const numberAt = (position: number) => Number(fields[position]);
  return {
    index: numberAt(1),
    startMs: numberAt(2),
    elapsedMs: numberAt(3),
    durationUs: numberAt(4),
    operation: numberAt(5),
    status: numberAt(6),
    error: fields[7] === "" ? null : (fields[7] ?? null),
    trips: numberAt(8),
    storeRequests: numberAt(9),
    objectTrips: numberAt(10),
    history: parseHistory(fields[11] ?? ""),
    event: fields[12] || undefined,
  };
}

const historyText = (history: readonly Observation[]): string =>
  history.map(({ kind, key, version, token }) => `${kind[0]}|${key}|${version}|${token}`).join(";");

function parseHistory(text: string): Observation[] {
  if (text === "") return [];
  return text.split(";").map((part) => {
    const [kind, key = "", version, token] = part.split("|");
    return {
      kind: kind === "w" ? "write" : "read",
      key,
      version: Number(version),
      token: Number(token),
    };
  });
}
