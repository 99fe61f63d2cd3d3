/**
 * @module
 * The requests that guards are serving in this isolate, listed under headers that a copy keeps. On Cloudflare, `CF-Ray`
 * tells most requests apart, but it is not guaranteed to be unique. Two requests can look alike anywhere, so a match alone
 * proves nothing.
 */
import { boundedCache } from "../../../shared/kernel/bounded-cache.ts";
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import { claimedTenants } from "../cookie.ts";
import { tokenHash } from "../tokens.ts";
import { fingerprint, type GuardedRequest } from "./guard-header.ts";

interface Entry {
  /** Identifies the request, which is no lookalike of itself. */
  readonly owner: object | undefined;
  readonly tenant: string | null;
  readonly urlHash: string;
}

/** The platform may cancel a request before its guard has ended, so the oldest entries give way. */
const ENTRIES_MAX = 10_000;

const listed = /* @__PURE__ */ isolateWide("guard-lookalikes@1", () =>
  boundedCache<readonly Entry[]>({
    entriesMax: ENTRIES_MAX,
    // Each list weighs as much as it has entries.
    bytesMax: ENTRIES_MAX,
    ttlMs: Number.POSITIVE_INFINITY,
  }),
);

/**
 * Without `CF-Ray` or a session cookie, it takes all the headers to tell most requests apart. Otherwise fewer are better,
 * because the app may add one.
 */
function keyOf(headers: GuardedRequest["headers"]): string {
  const isDistinct =
    headers.get("CF-Ray") !== null || claimedTenants(headers.get("Cookie") ?? "").length > 0;
  return isDistinct || !(headers instanceof Headers)
    ? fingerprint(headers)
    : tokenHash(JSON.stringify([...headers]));
}

/** Whether a body's length is known in advance. By this rule, Hono's `bodyLimit` passes a request on without a copy. */
export function hasKnownLength(headers: GuardedRequest["headers"]): boolean {
  return headers.get("Content-Length") !== null && headers.get("Transfer-Encoding") === null;
}

const mayBeCopied = ({ headers, method }: GuardedRequest) =>
  method !== "GET" && method !== "HEAD" && !hasKnownLength(headers);

/** Lists a request whose framing may get it copied, and returns the function that removes it. */
export function listIfCopyable(
  request: GuardedRequest,
  guard: Omit<Entry, "urlHash">,
): (() => void) | undefined {
  if (!mayBeCopied(request)) return undefined;
  const key = keyOf(request.headers);
  const entry = { ...guard, urlHash: tokenHash(request.url ?? "") };
  const update = (added: readonly Entry[]) => {
    const entries = [...(listed.get(key, 0) ?? []).filter((other) => other !== entry), ...added];
    if (entries.length === 0) listed.delete(key);
    else listed.set(key, entries, 0, entries.length);
  };
  update([entry]);
  return () => update([]);
}

/** Returns the tenants of the other guarded requests that this one may be a copy of. */
export function findLookalikes(
  request: GuardedRequest,
  self: object | undefined,
): Entry["tenant"][] {
  const entries = mayBeCopied(request) ? listed.get(keyOf(request.headers), 0) : undefined;
  if (entries === undefined) return [];
  const ownHash = request.url && tokenHash(request.url);
  return entries
    .filter(({ owner, urlHash }) => owner !== self && urlHash === (ownHash ?? urlHash))
    .map(({ tenant }) => tenant);
}
