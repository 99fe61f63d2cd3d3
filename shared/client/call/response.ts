/**
 * @module
 * Turns a response, or the lack of one, into data or a problem.
 */
import { asRecord } from "../../kernel/as-record.ts";
import { parseRetryAfter, responseTimeMs } from "../../kernel/retry-after.ts";
import { isSameZoneError, SAME_ZONE_ADVICE } from "../../kernel/same-zone-fetch.ts";
import { wallClock } from "../platform/platform.ts";
import type { ClientCode, Problem } from "../problem.ts";
import type { ApiRequest } from "./request.ts";
import { isRead } from "./retry-rules.ts";
import { isRaw, isStream } from "./routes.ts";

export interface ApiResult {
  readonly data?: unknown;
  readonly error?: Problem;
  readonly response?: ResponseLike;
  /** Logs and counts the error. Present only if reporting is deferred until the call gives up. */
  readonly report?: () => void;
}

/** The parts of a `Response` that the methods use. */
export interface ResponseLike extends Pick<Response, "ok" | "arrayBuffer"> {
  readonly headers: Pick<Headers, "get">;
}

export async function readResponse(request: ApiRequest, response: Response): Promise<ApiResult> {
  const { ok, status, headers } = response;
  const isFromService = headers.has("Kv-Request-Id");
  // A captive portal's sign-in page has status 200, and must not be mistaken for a value.
  const isForeignPage = !isFromService && /html/.test(`${headers.get("Content-Type")}`);
  if (isRaw(request.route) && ((ok && !isForeignPage) || status === 304)) {
    const isPassedThrough = status === 304 || isStream(request.route);
    // Read the body now, so that a broken connection is detected here and the request is retried.
    const data = isPassedThrough ? response : new Response(await response.arrayBuffer(), response);
    return { data, response: data };
  }
  if (status === 204 || status === 304) return { data: undefined, response };
  const text = await response.text();
  if (!ok && !isFromService && isSameZoneError(text))
    return { error: sameZoneProblem(request, status), response };
  const body = tryParseJson(text);
  const isProblem = !ok && asRecord(body)["retryable"] !== undefined;
  if (isProblem) return { error: body as Problem, response };
  // Some error statuses carry data rather than a problem, such as a limiter's decision or a readiness report.
  const isData = body !== undefined && (ok || isFromService);
  if (!isData) return { error: foreignResponse(request, response, text), response };
  // `update` reads an item's text, so its body must stay readable.
  const isItem = request.route === "GET /cache-aside/items/{id}";
  return { data: body, response: isItem ? new Response(text, response) : response };
}

const ADVICE =
  "Check the URL, that the service is running, and whether a proxy or a sign-in page is in the way.";

/** Builds the error for a request that got no response in time. */
export function noResponse(request: ApiRequest, error: unknown): ApiResult {
  return {
    error: toClientProblem(request, {
      // @error no_answer: The service could not be reached, or did not respond in time. Check that it is running, its
      //   URL, any proxy and, in a browser, `CORS_ORIGINS`. If the error is not `retryable`, it is too late to repeat the
      //   write safely, so read the current state.
      code: "no_answer",
      status: 0,
      retryable: true,
      detail: `did not respond: ${innermostMessage(error)}. ${ADVICE}`,
    }),
  };
}

/** Returns the message of the innermost cause, which is the most specific one. */
function innermostMessage(error: unknown): string {
  const { cause, errors, code, message } = asRecord(error);
  const inner = asRecord(errors)[0] ?? cause;
  if (inner) return innermostMessage(inner);
  const text = `${message || error}`;
  return code && !text.includes(`${code}`) ? `${text} (${code})` : text;
}

/**
 * Builds the error for a response that did not come from the service, such as a page from a gateway, proxy or other
 * server.
 */
function foreignResponse(
  request: ApiRequest,
  { status, headers, type }: Response,
  text: string,
): Problem {
  const redirectTarget =
    headers.get("Location") ?? (type === "opaqueredirect" && "a hidden address");
  const excerpt = /<title>([^<]*)</i.exec(text)?.[1]?.trim() ?? text.slice(0, 80);
  return toClientProblem(request, {
    // @error not_the_service: Something other than the service responded, such as a proxy, a sign-in page or
    //   Cloudflare. Check the URL, and see `detail` for what responded.
    code: "not_the_service",
    status,
    retryable: status >= 500 || status === 429,
    retryAfterMs:
      parseRetryAfter(headers.get("Retry-After"), responseTimeMs(headers, wallClock())) || 0,
    detail: redirectTarget
      ? `redirects to ${redirectTarget}. Use that address, or sign in there.`
      : `responded with status ${status} and ${headers.get("Content-Type") ?? "no readable content"}, which is not a response of this service: "${excerpt}". ${ADVICE}`,
  });
}

/**
 * Builds the error for a request that Cloudflare rejected because the service is in the caller's own zone. The request
 * never reached the service, so the error has no `outcome`.
 */
function sameZoneProblem({ url }: ApiRequest, status: number): Problem<ClientCode> {
  const detail = `${new URL(url).origin} was not reached. ${SAME_ZONE_ADVICE}`;
  return { code: "not_the_service", status, retryable: false, detail };
}

/** @param problem its `detail` continues a sentence that starts with the service's origin */
function toClientProblem({ url, route }: ApiRequest, problem: Problem<ClientCode>): Problem {
  return {
    ...problem,
    detail: `${new URL(url).origin} ${problem.detail}`,
    ...(!isRead(route) && { outcome: "unknown" }),
  };
}

export function tryParseJson(text: string, fallback?: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return fallback;
  }
}
