/**
 * @module
 * Response assertions for all journeys. A failure is a message that starts with a code, by which the report groups
 * errors. `null` means that the response is correct.
 */
import {
  EDGE_ERROR,
  type Finding,
  type Observation,
  SETUP_FAILED,
  VIOLATIONS_MAX,
} from "../../protocol/k6-output.ts";
import type { HttpResponse } from "./client.ts";

export type Fields = Record<string, unknown>;

export interface ResponseCheck {
  readonly violation: string | null;
  readonly history?: readonly Observation[];
  readonly event?: string | undefined;
}

/** Checks that the status is expected and the body is a JSON object, then passes the body to `checkBody`. */
export function checkResponse(
  reply: HttpResponse,
  expected: readonly number[],
  checkBody: (body: Fields) => ResponseCheck,
): ResponseCheck & { readonly reply: HttpResponse } {
  const violation = findStatusError(reply, expected);
  if (violation !== null) return { reply, violation };
  const body = reply.json();
  if (!isObject(body)) return { reply, violation: "not_json: the body is not a JSON object" };
  return { reply, ...checkBody(body) };
}

/** The fields of a JSON response, or none if it is not an object. */
export function bodyFields(reply: HttpResponse | undefined): Fields {
  const body = reply?.json();
  return isObject(body) ? body : {};
}

/** Returns the objects in the array `field` of the response body, or an empty array if there is no such field. */
export function readListField(reply: HttpResponse | undefined, field: string): Fields[] {
  const list = bodyFields(reply)[field];
  return Array.isArray(list) ? list.filter(isObject) : [];
}

export const finding = (name: string, checked: number, violations: readonly string[]): Finding => ({
  name,
  checked,
  violations: violations.slice(0, VIOLATIONS_MAX),
});

/** Builds an observation for a key whose version only increases. */
export const toObservation = (
  kind: Observation["kind"],
  key: string,
  version: number,
): Observation => ({
  kind,
  key,
  version,
  token: 0,
});

export const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

/**
 * Returns a failure message if the status is unexpected. The message starts with the service's error code
 * (`problem+json`), if there is one.
 */
export function findStatusError(reply: HttpResponse, expected: readonly number[]): string | null {
  if (reply.refusal) return `${reply.refusal}: Cloudflare refused the request`;
  if (expected.includes(reply.status)) return null;
  if (reply.isErrorPage)
    return `${EDGE_ERROR}: an error page of the edge, with status ${reply.status}`;
  if (reply.status === 0)
    return `no_reply: the request timed out or its connection failed (error ${reply.errorCode})`;
  const problem = reply.json();
  const code = isObject(problem) && typeof problem["code"] === "string" ? problem["code"] : null;
  return `${code ?? `status_${reply.status}`}: status ${reply.status} instead of ${expected.join(" or ")}`;
}

export const isObject = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** Throws unless the response has one of the expected statuses. Intended for `setup`. */
export function requireStatus(
  reply: HttpResponse | undefined,
  expected: readonly number[],
  stepName: string,
): void {
  if (reply === undefined) throw new Error(`${SETUP_FAILED} at ${stepName}: no request was sent.`);
  const violation = findStatusError(reply, expected);
  if (violation !== null)
    throw new Error(`${SETUP_FAILED} at ${stepName}: ${violation}. ${reply.text.slice(0, 300)}`);
}
