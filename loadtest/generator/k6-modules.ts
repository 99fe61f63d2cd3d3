/**
 * @module
 * The part of k6's API that the journeys use, and nothing more. Any other module, member or argument throws, so a
 * script that runs here uses only what is known to work under k6.
 */
import type { HttpRequest, HttpResult } from "./messages.ts";

/** What the modules need from the virtual user's thread. */
export interface Host {
  /** Starts at 1. Setup and teardown have 0. */
  readonly id: number;
  /** Throws outside the scenario. */
  scenario(): { readonly startTime: number; readonly iterationInTest: number };
  /** Sends the requests concurrently, and blocks until all have ended. */
  send(requests: readonly HttpRequest[]): readonly HttpResult[];
  sleep(ms: number): void;
  onFailedCheck(): void;
}

interface Params {
  readonly headers: Readonly<Record<string, string>>;
  readonly timeout: string;
  readonly responseType: string;
  readonly jar: unknown;
}

interface BatchRequest {
  readonly method: string;
  readonly url: string;
  readonly body: string | null;
  readonly params: Params;
}

const PARAM_NAMES = ["headers", "timeout", "responseType", "jar"];
const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };

export const unsupported = (feature: string): Error =>
  new Error(
    `The built-in generator does not support ${feature}. Use only the k6 features in loadtest/generator/, or run the script with k6.`,
  );

/** Parses a k6 duration with one unit, such as `15s`. */
export function parseDurationMs(text: string): number {
  const [, amount, unit = ""] = /^(\d+)([a-z]+)$/.exec(text) ?? [];
  const unitMs = UNITS_MS[unit];
  if (unitMs === undefined) throw unsupported(`the duration ${JSON.stringify(text)}`);
  return Number(amount) * unitMs;
}

/** Makes reading a missing member throw, because k6 may have a value there. */
export function strict<Members extends object>(name: string, members: Members): Members {
  return new Proxy(members, {
    get(target, member) {
      if (typeof member === "symbol" || member in target) return Reflect.get(target, member);
      throw unsupported(`${name}.${member}`);
    },
  });
}

/** Returns the exports of each module, by its name. */
export function createK6Modules(host: Host): Record<string, Readonly<Record<string, unknown>>> {
  const execution = strict("exec", {
    vu: strict("exec.vu", {
      get idInTest() {
        return host.id;
      },
    }),
    get scenario() {
      return strict("exec.scenario", host.scenario());
    },
  });
  const batch = (requests: readonly BatchRequest[]) =>
    host.send(requests.map(toRequest)).map(toResponse);
  const http = strict("http", {
    request: (method: string, url: string, body: string | null, params: Params) =>
      batch([{ method, url, body, params }])[0],
    batch,
    CookieJar,
  });
  function check(value: unknown, checks: object, tags?: unknown): boolean {
    if (tags !== undefined) throw unsupported("tags of a check");
    const failed = Object.values(checks).filter((holds) => !holds(value));
    if (failed.length > 0) host.onFailedCheck();
    return failed.length === 0;
  }
  return {
    k6: { check, sleep: (seconds: number) => host.sleep(seconds * 1_000) },
    "k6/encoding": { b64encode, b64decode },
    "k6/execution": { default: execution },
    "k6/http": { default: http },
  };
}

/** Stores nothing, and so behaves like k6's jar for exactly one request. */
class CookieJar {
  #isUsed = false;

  static takeNew(jar: unknown): boolean {
    if (!(jar instanceof CookieJar) || jar.#isUsed) return false;
    jar.#isUsed = true;
    return true;
  }
}

function toRequest({ method, url, body, params }: BatchRequest): HttpRequest {
  if (!CookieJar.takeNew(params?.jar)) throw unsupported("a request without a new cookie jar");
  const unknownParam = Object.keys(params).find((name) => !PARAM_NAMES.includes(name));
  if (unknownParam !== undefined) throw unsupported(`the request parameter ${unknownParam}`);
  if (params.responseType !== "text") throw unsupported("a responseType other than text");
  if (body !== null && typeof body !== "string") throw unsupported("a body that is not a string");
  return { method, url, body, headers: params.headers, timeoutMs: parseDurationMs(params.timeout) };
}

const toResponse = ({ status, body, headers, errorCode, durationMs }: HttpResult) =>
  strict("response", {
    status,
    body,
    headers,
    error_code: errorCode,
    timings: strict("response.timings", { duration: durationMs }),
  });

function b64encode(text: unknown, encoding = "std"): string {
  if (typeof text !== "string" || encoding !== "std")
    throw unsupported("b64encode, except as b64encode(text)");
  return Buffer.from(text).toString("base64");
}

function b64decode(text: string, encoding?: string, format?: string): string {
  if (encoding !== "std" || format !== "s")
    throw unsupported('b64decode, except as b64decode(text, "std", "s")');
  // Unlike `Buffer.from`, `atob` throws on invalid input, as k6 does.
  return Buffer.from(atob(text), "latin1").toString();
}
