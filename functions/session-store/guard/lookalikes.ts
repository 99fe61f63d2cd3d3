/**
 * @module
 * The requests that guards are serving in this isolate, listed under headers that a copy keeps. On Cloudflare, `CF-Ray`
 * sets each request apart. Elsewhere two requests can look alike, so a match alone proves nothing.
 */
import { boundedCache } from "../../../shared/kernel/bounded-cache.ts";
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import { tokenHash } from "../tokens.ts";

/** What a check knows about its request. `withVisitor` and the cookie routes know only the headers. */
export interface GuardedRequest {
  readonly headers: Pick<Headers, "get">;
  readonly method?: string;
  readonly url?: string;
  readonly cf?: unknown;
}

/** Names the guard's tenant. Workers of 0.14.0 write and read only this header. */
export const TENANT_HEADER = "Kv-Guarded-Tenant";
/** A random ID of the guard's copy. */
export const ID_HEADER = "Kv-Guard-Id";

const IDENTIFYING_HEADERS = ["CF-Ray", "Cookie", "Origin", TENANT_HEADER, ID_HEADER];

interface Entry {
  /** Identifies the request, which is no lookalike of itself. */
  readonly owner: object;
  readonly tenant: string | null;
  readonly urlHash: string;
}

/** The platform may cancel a request before its guard has ended, so the oldest entries give way. */
const ENTRIES_MAX = 10_000;

const listed = /* @__PURE__ */ isolateWide("guard-lookalikes@1", () =>
  boundedCache<readonly Entry[]>({
    entriesMax: ENTRIES_MAX,
    bytesMax: ENTRIES_MAX,
    ttlMs: Number.POSITIVE_INFINITY,
  }),
);

/** Identifies a request and its copies. */
export function fingerprint(headers: GuardedRequest["headers"]): string {
  return tokenHash(JSON.stringify(IDENTIFYING_HEADERS.map((name) => headers.get(name))));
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
  const key = fingerprint(request.headers);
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
  const entries = mayBeCopied(request) ? listed.get(fingerprint(request.headers), 0) : undefined;
  if (entries === undefined) return [];
  const ownHash = request.url && tokenHash(request.url);
  return entries
    .filter(({ owner, urlHash }) => owner !== self && urlHash === (ownHash ?? urlHash))
    .map(({ tenant }) => tenant);
}
