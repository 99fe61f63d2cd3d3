/**
 * @module
 * Finds the API behind `--target`: the tooling mount of a user's Worker, or the full service. This module has no
 * third-party imports, so it runs before any dependencies are installed.
 */
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { PATTERNS, type PatternId } from "../../../shared/patterns.ts";
import { MANIFEST_PATH, type Manifest, TOOLING_PATH } from "../../../shared/tooling.ts";
import type { Refusal } from "../../command-support/edge-responses.ts";
import {
  ACCESS_VARIABLES,
  describeRefusal,
  fetchPastErrorPages,
  readRefusal,
} from "../../command-support/target-fetch.ts";

export interface Address {
  /** A Worker's URL, the full URL of its tooling mount, or the URL of the service. */
  readonly url: string;
  readonly key: string;
}

export interface Target {
  /** The base URL for `createClient`, without a trailing slash. */
  readonly url: string;
  readonly key: string;
  readonly patterns: readonly PatternId[];
  /** The tooling mount's manifest, or null for the full service. */
  readonly mount: Manifest | null;
}

/**
 * `blocked` means that an untrusted certificate or Cloudflare's edge stops all requests before they reach the Worker.
 */
type Reason = "bad_url" | "unreachable" | "blocked" | "no_mount" | "not_configured" | "bad_key";

/** The message is written for the user, and never contains the key. */
export class TargetError extends Error {
  override readonly name = "TargetError";
  readonly reason: Reason;
  /** The base URL of the API, if it was found but cannot be used. */
  readonly url: string | undefined;

  constructor(reason: Reason, message: string, url?: string) {
    super(message);
    this.reason = reason;
    this.url = url;
  }
}

const TIMEOUT_MS = 15_000;
/** The statuses that authentication and rate-limiting middleware respond with. */
const MIDDLEWARE_REJECTION_STATUSES = [401, 403, 429];

/**
 * Probes `url` for a tooling mount or the full service. Redirects are not followed, so the key is sent only to the
 * origin of `url`.
 *
 * @param pathAdvice how the user of this command specifies a mount's path, as the end of a sentence
 * @throws TargetError
 */
export async function findTarget(
  { url, key, send = probeUrl }: Address & { readonly send?: SendProbe },
  pathAdvice = "include that path in --target",
): Promise<Target> {
  const base = parseBaseUrl(url);
  if (!/^[!-~]+$/.test(key)) {
    const problem = key === "" ? "is missing" : "must not contain spaces or line breaks";
    throw new TargetError("bad_key", `The API key ${problem}. Pass it with --key, or set KV_KEY.`);
  }
  // Probe the default mount path first, so that the app's own routes normally receive no request.
  const isOrigin = new URL(base).pathname === "/";
  const candidates = isOrigin ? [base + TOOLING_PATH, base] : [base, base + TOOLING_PATH];
  const responses: ProbeResponse[] = [];
  for (const candidate of candidates) {
    const probe = await send(candidate + MANIFEST_PATH, key);
    responses.push(probe);
    if (!probe.isOurs) continue;
    if (Array.isArray(probe.body.patterns)) {
      const mount = probe.body as Manifest;
      return { url: candidate, key, patterns: mount.patterns, mount };
    }
    assertAccepted(probe, candidate);
    if (await isService(candidate, key, send)) {
      return { url: candidate, key, patterns: PATTERNS.map(({ id }) => id), mount: null };
    }
  }
  throw noMountError(base, responses, pathAdvice);
}

/** @throws TargetError */
function parseBaseUrl(url: string): string {
  const parsed = /^https?:\/\/[^?#]+$/i.test(url) && URL.canParse(url) ? new URL(url) : null;
  if (parsed === null || parsed.username !== "" || parsed.password !== "") {
    throw new TargetError(
      "bad_url",
      "--target must be a URL such as https://app.example.com or http://localhost:8800, without credentials, a query or a fragment.",
    );
  }
  return parsed.href.replace(/\/+$/, "");
}

interface ProbeResponse {
  readonly status: number;
  /** Whether this package wrote the response, rather than the user's app or a proxy. */
  readonly isOurs: boolean;
  readonly refusal: Refusal | null;
  readonly isHtml: boolean;
  readonly location: string | null;
  readonly body: Partial<Manifest> & { readonly code?: string; readonly detail?: string };
}

export type SendProbe = typeof probeUrl;

/** @throws TargetError if there is no response */
export async function probeUrl(url: string, key: string | null): Promise<ProbeResponse> {
  try {
    const response = await fetchPastErrorPages(url, {
      headers: key === null ? {} : { Authorization: `Bearer ${key}` },
      redirect: "manual",
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    const { status, headers } = response;
    const isOurs = headers.has("Kv-Request-Id");
    const refusal = await readRefusal(response);
    const isJson = isOurs && /json/.test(headers.get("Content-Type") ?? "");
    const body = isJson ? await response.json() : await response.body?.cancel();
    return {
      status,
      isOurs,
      refusal,
      isHtml: /html/.test(headers.get("Content-Type") ?? ""),
      location: headers.get("Location"),
      body: asRecord(body),
    };
  } catch (error) {
    throw unreachableError(url, error);
  }
}

export function unreachableError(url: string, error: unknown): TargetError {
  const { cause = error } = asRecord(error);
  const { code, message } = asRecord(cause);
  if (typeof code === "string" && /CERT|UNABLE_TO_VERIFY/.test(code)) {
    return new TargetError(
      "blocked",
      `${new URL(url).origin} has an HTTPS certificate that Node.js does not trust (${code}). For a local certificate, set NODE_EXTRA_CA_CERTS to its file or to that of its authority, or serve the app over HTTP.`,
    );
  }
  return new TargetError(
    "unreachable",
    `${new URL(url).origin} did not respond (${typeof code === "string" ? code : message}). Check the URL, and that the Worker is running.`,
  );
}

/** Detects the full service. Every version has `/metrics`, and checks the key there before it checks the scope. */
async function isService(url: string, key: string, send: SendProbe): Promise<boolean> {
  const probe = await send(`${url}/metrics`, key);
  if (probe.refusal) throw new TargetError("blocked", describeRefusal(url, probe.refusal));
  if (!probe.isOurs || probe.status === 404) return false;
  // A service without its metrics object also responds with `not_configured`, and can still be used.
  const isUsable = probe.body.code === "not_configured" && (await checksKeys(url, send));
  if (!isUsable) assertAccepted(probe, url);
  return true;
}

/** Whether the service has API keys configured. Only then does it respond with 401 to a request without a key. */
async function checksKeys(url: string, send: SendProbe): Promise<boolean> {
  return (await send(`${url}/metrics`, null)).status === 401;
}

function assertAccepted({ status, body }: ProbeResponse, url: string): void {
  if (status === 401) {
    throw new TargetError(
      "bad_key",
      `${url} rejected the API key. Pass a key from that Worker's API_KEYS with --key, or set KV_KEY.`,
      url,
    );
  }
  if (body.code === "not_configured") {
    throw new TargetError("not_configured", `${url} is not configured. ${body.detail}`, url);
  }
}

function noMountError(
  url: string,
  responses: readonly ProbeResponse[],
  pathAdvice: string,
): TargetError {
  const [first] = responses;
  // Access may guard only the rest of the app, which says nothing about the mount.
  const refusal = responses.find(
    (one) => one.refusal !== null && (one === first || one.refusal !== "access"),
  )?.refusal;
  if (refusal) return new TargetError("blocked", describeRefusal(url, refusal));
  if (first?.location) {
    return new TargetError(
      "no_mount",
      `${url} redirects to ${first.location.split("?", 1)[0]}. The API key is never sent along a redirect. Pass the final URL with --target, or exempt the tooling mount from the redirect.`,
    );
  }
  if (responses.every(({ status }) => status >= 500)) {
    return new TargetError(
      "unreachable",
      `${url} responded with status ${first?.status}. Check that the Worker is running, and read its logs.`,
    );
  }
  if (responses.every(({ status }) => MIDDLEWARE_REJECTION_STATUSES.includes(status))) {
    return new TargetError(
      "no_mount",
      `${url} responded with status ${first?.status} before the request reached a tooling mount. Register the mount before any middleware that checks sign-in or limits requests, and exempt its path in any firewall or proxy. For Cloudflare Access, set ${ACCESS_VARIABLES}. If the Worker has no mount yet, add one from edge-kv-patterns/tooling.`,
    );
  }
  const assets = first?.isHtml
    ? ` It returned a web page. If the Worker has static assets and a list in assets.run_worker_first, add the mount's path to that list: "${TOOLING_PATH}/*". Otherwise, add`
    : " Add";
  return new TargetError(
    "no_mount",
    `${url} has no tooling mount (status ${first?.status}).${assets} one to the Worker, before any app-wide middleware:

  import { tooling } from "edge-kv-patterns/tooling";
  app.route("${TOOLING_PATH}", tooling({ patterns: [/* the patterns that you use */] }));

Without Hono, use withTooling. If the mount has another path, ${pathAdvice}.`,
  );
}
