/**
 * @module
 * Records a panel's recent requests, and formats them as curl commands and client code.
 */
import { type ReadonlySignal, signal } from "@preact/signals";
import { buildRequest, type Input } from "../../../shared/client/call/request.ts";
import type { Route, TypedCall } from "../../../shared/client/index.ts";
import { asRecord } from "../../../shared/kernel/as-record.ts";

export interface LoggedRequest {
  readonly route: Route;
  readonly input: Input;
  /** The HTTP status, or 0 if there was no response. */
  readonly status: number;
  readonly tookMs: number;
}

export interface RequestLog {
  readonly request: TypedCall;
  /** The recorded requests, newest first. */
  readonly sent: ReadonlySignal<readonly LoggedRequest[]>;
}

const REQUESTS_MAX = 12;
/** The limit per route, so that a frequent request does not displace the others. */
const REQUESTS_PER_ROUTE_MAX = 4;
/** Lists and strings in a batch are truncated above these lengths. */
const ENTRIES_MAX = 10;
const TEXT_MAX = 100;
/** The length to which long strings are truncated. It is a multiple of 4, so that truncated base64 stays valid. */
const TRUNCATED_TEXT_LENGTH = 40;

/** Wraps `request` to record everything that is sent through it. */
export function createRequestLog(request: TypedCall, now: () => number): RequestLog {
  const sent = signal<readonly LoggedRequest[]>([]);
  const sendAndRecord = async (route: Route, input: Input = {}) => {
    const startMs = now();
    const result = await (request as (route: Route, input: Input) => ReturnType<TypedCall>)(
      route,
      input,
    );
    const status = result.response?.status ?? 0;
    const tookMs = now() - startMs;
    const displaced = sent.value.filter((one) => one.route === route)[REQUESTS_PER_ROUTE_MAX - 1];
    const retained = sent.value.filter((one) => one !== displaced).slice(0, REQUESTS_MAX - 1);
    sent.value = [{ route, input, status, tookMs }, ...retained];
    return result;
  };
  return { request: sendAndRecord as TypedCall, sent };
}

export interface ShortenedInput {
  readonly input: Input;
  /** The number of entries in the batch if it was truncated, otherwise null. */
  readonly entries: number | null;
}

/** Shortens a long batch to its first entry, with long values truncated. The result is still a valid request. */
export function truncateInput(input: Input): ShortenedInput {
  const [name, list] =
    Object.entries(asRecord(input.body)).find(
      ([, value]) => Array.isArray(value) && isLong(value),
    ) ?? [];
  if (name === undefined || !Array.isArray(list)) return { input, entries: null };
  const first = JSON.parse(
    JSON.stringify(list[0], (_, value) =>
      isLong(value) ? value.slice(0, TRUNCATED_TEXT_LENGTH) : value,
    ),
  );
  return {
    input: { ...input, body: { ...asRecord(input.body), [name]: [first] } },
    entries: list.length,
  };
}

function isLong(value: unknown): boolean {
  return Array.isArray(value)
    ? value.length > ENTRIES_MAX
    : typeof value === "string" && value.length > TEXT_MAX;
}

/** Formats a request as a curl command, for a shell in which `URL` and `KEY` are set. */
export function asCurl({ route, input }: Pick<LoggedRequest, "route" | "input">): string {
  const request = buildRequest({ url: "$URL", key: "$KEY" }, route, input);
  if (request === null) return "";
  const { method, url, headers, body } = request;
  const parts = [method === "GET" ? "curl" : `curl -X ${method}`, `"${url}"`];
  for (const [name, value] of Object.entries(headers)) {
    if (name !== "Idempotency-Key") parts.push(`-H "${name}: ${value}"`);
  }
  if (body !== undefined) parts.push(`-d ${quoteForShell(String(body))}`);
  return parts.join(" ");
}

/** Formats a request as a call on a client named `kv`. */
export function asClientCode({ route, input }: Pick<LoggedRequest, "route" | "input">): string {
  const printableFields = Object.entries(input).filter(
    ([, value]) => !(value instanceof AbortSignal),
  );
  const text =
    printableFields.length === 0 ? "" : `, ${JSON.stringify(Object.fromEntries(printableFields))}`;
  return `await kv.request("${route}"${text});`;
}

/** Quotes text for a shell, which expands nothing inside single quotes. */
function quoteForShell(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
