/**
 * @module
 * Makes the HTTP request of a call.
 */
import { newId } from "./new-id.ts";
import { isRaw, type Route, takesKey } from "./routes.ts";

/** Those that are undefined are left out. */
type Values = Readonly<Record<string, unknown>>;

/** What a call may have; which of it an operation takes is in its type. */
export interface Input {
  readonly path?: Values | undefined;
  readonly query?: Values | undefined;
  readonly headers?: Values | undefined;
  readonly body?: unknown;
  readonly idempotencyKey?: string | undefined;
  readonly deadlineMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface ApiRequest {
  readonly route: Route;
  readonly input: Input;
  readonly url: string;
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: BodyInit | undefined;
  readonly idempotencyKey: string | undefined;
  /** How long the service may wait for messages, a lock or a change, beside its work. */
  readonly waitMs: number;
}

/** Begins a key that the service forgets after a minute: by then the client has sent its last repeat. */
const MINUTE_KEY = "kv-minute-";

/** Null if the path cannot be made: a part of it is missing. */
export function requestOf(
  { url, key }: { readonly url: string; readonly key: string | undefined },
  route: Route,
  input: Input,
): ApiRequest | null {
  const { path = {}, query = {}, headers = {}, body } = input;
  const [method = "", template = ""] = route.split(" ");
  let isWhole = true;
  const place = template.replace(/{(\w+)}/g, (_, name) => {
    const part = `${path[name] ?? ""}`;
    // URL parsers remove such a part of a path, and then it is the path of something else.
    isWhole &&= !/^\.{0,2}$|[\ud800-\udfff]/u.test(part);
    return isWhole ? encodeURIComponent(part) : "";
  });
  if (!isWhole) return null;
  const search = new URLSearchParams(given(query)).toString().replaceAll("+", "%20");
  const isJson = body !== undefined && !isRaw(route.replace("PUT", "GET"));
  const idempotencyKey = takesKey(route)
    ? (input.idempotencyKey ?? MINUTE_KEY + newId())
    : undefined;
  return {
    route,
    input,
    url: `${url.replace(/\/+$/, "")}${place}${search && `?${search}`}`,
    method,
    headers: given({
      Authorization: key ? `Bearer ${key}` : undefined,
      "Content-Type": isJson ? "application/json" : undefined,
      "Idempotency-Key": idempotencyKey,
      ...headers,
    }),
    body: isJson ? JSON.stringify(body) : (body as BodyInit | undefined),
    idempotencyKey,
    // An operation with a key has no wait, but its body may be the caller's own.
    waitMs: idempotencyKey === undefined ? waitMsOf(body ?? query) : 0,
  };
}

/** 0 for a value that cannot be a wait, so that the request lives long enough for the service to reject it. */
function waitMsOf(fields: unknown): number {
  const waitMs = Number(Object(fields).waitMs);
  return Number.isSafeInteger(Math.ceil(waitMs)) ? Math.max(0, waitMs) : 0;
}

/** JSON leaves out what is undefined. */
function given(values: Values): Record<string, string> {
  return JSON.parse(JSON.stringify(values));
}
