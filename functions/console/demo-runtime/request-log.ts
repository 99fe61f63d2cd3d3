/**
 * @module
 * The last requests of a panel, as a user would write them.
 */
import { type ReadonlySignal, signal } from "@preact/signals";
import type { Route, TypedCall } from "../../../shared/client/index.ts";
import { type Input, requestOf } from "../../../shared/client/request.ts";
import { asRecord } from "../../../shared/kernel/as-record.ts";

export interface Sent {
  readonly route: Route;
  readonly input: Input;
  /** HTTP status, or 0 without an answer. */
  readonly status: number;
  readonly tookMs: number;
}

export interface Journal {
  readonly request: TypedCall;
  /** The latest request first. */
  readonly sent: ReadonlySignal<readonly Sent[]>;
}

const KEPT_MAX = 12;
/** Of one route, so that a frequent request does not displace the others. */
const KEPT_OF_ROUTE_MAX = 4;
/** Longer lists and texts of a batch are not shown whole. */
const ENTRIES_MAX = 10;
const TEXT_MAX = 100;
/** Divisible by 4, as base64 must be. */
const TEXT_SHOWN = 40;

/** A `request` that keeps a record of what is sent through it. */
export function journalOf(request: TypedCall, now: () => number): Journal {
  const sent = signal<readonly Sent[]>([]);
  const recorded = async (route: Route, input: Input = {}) => {
    const startMs = now();
    const answer = await (request as (route: Route, input: Input) => ReturnType<TypedCall>)(
      route,
      input,
    );
    const status = answer.response?.status ?? 0;
    const tookMs = now() - startMs;
    const displaced = sent.value.filter((one) => one.route === route)[KEPT_OF_ROUTE_MAX - 1];
    const kept = sent.value.filter((one) => one !== displaced).slice(0, KEPT_MAX - 1);
    sent.value = [{ route, input, status, tookMs }, ...kept];
    return answer;
  };
  return { request: recorded as TypedCall, sent };
}

export interface Shown {
  readonly input: Input;
  /** How many entries the batch has, if it is not shown whole. */
  readonly entries: number | null;
}

/** A long batch with the beginning of its first entry alone, which can be sent, too. */
export function shortened(input: Input): Shown {
  const [name, list] =
    Object.entries(asRecord(input.body)).find(
      ([, value]) => Array.isArray(value) && isLong(value),
    ) ?? [];
  if (name === undefined || !Array.isArray(list)) return { input, entries: null };
  const first = JSON.parse(
    JSON.stringify(list[0], (_, value) => (isLong(value) ? value.slice(0, TEXT_SHOWN) : value)),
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

/** For a shell in which `URL` and `KEY` are set. */
export function asCurl({ route, input }: Pick<Sent, "route" | "input">): string {
  const request = requestOf({ url: "$URL", key: "$KEY" }, route, input);
  if (request === null) return "";
  const { method, url, headers, body } = request;
  const parts = [method === "GET" ? "curl" : `curl -X ${method}`, `"${url}"`];
  for (const [name, value] of Object.entries(headers)) {
    if (name !== "Idempotency-Key") parts.push(`-H "${name}: ${value}"`);
  }
  if (body !== undefined) parts.push(`-d ${quoted(String(body))}`);
  return parts.join(" ");
}

/** For a program that has made a client. */
export function asClientCode({ route, input }: Pick<Sent, "route" | "input">): string {
  const shown = Object.entries(input).filter(([, value]) => !(value instanceof AbortSignal));
  const text = shown.length === 0 ? "" : `, ${JSON.stringify(Object.fromEntries(shown))}`;
  return `await kv.request("${route}"${text});`;
}

/** In single quotes a shell changes nothing. */
function quoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
