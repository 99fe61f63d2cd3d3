/**
 * @module
 * The header that carries a guard's tenant into copies of the request, and the proof that a guard wrote it. Apps forward
 * headers to logs and third parties, so knowing them must not be enough:
 *
 * - The guard's own copy is known by its `Headers` object, even after the guard has ended.
 * - Copies of that have its ID in `cf`, which a visitor cannot set, and which crosses a service binding.
 * - Without `cf`, as in `withVisitor`, the ID counts only in this isolate, with the same cookies and `CF-Ray`, and
 *   until the guard ends. Outside Cloudflare nothing sets `CF-Ray`, so a leaked ID can be replayed until then.
 */
import { asRecord } from "../../../shared/kernel/as-record.ts";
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
const TENANT_HEADER = "Kv-Guarded-Tenant";
/** A random ID of the guard's copy. */
const ID_HEADER = "Kv-Guard-Id";

const IDENTIFYING_HEADERS = ["CF-Ray", "Cookie", "Origin", TENANT_HEADER, ID_HEADER];

/** Stands for null in the header. It is not a valid name, so it admits nobody. */
const NO_TENANT = "(none)";

const CF_FIELD = "kvGuardId";

/** The platform may cancel a request before its guard has ended, so the oldest IDs give way. */
const LIVE_IDS_MAX = 10_000;

const copies = /* @__PURE__ */ isolateWide("guard-copies@1", () => ({
  headers: new WeakSet<GuardedRequest["headers"]>(),
  live: boundedCache<true>({ entriesMax: LIVE_IDS_MAX, ttlMs: Number.POSITIVE_INFINITY }),
}));

/** Identifies a request and its copies. */
export function fingerprint(headers: GuardedRequest["headers"]): string {
  return tokenHash(JSON.stringify(IDENTIFYING_HEADERS.map((name) => headers.get(name))));
}

/** Returns the tenant in the header, whoever wrote it. */
export function namedTenant(headers: GuardedRequest["headers"]): string | null | undefined {
  const named = headers.get(TENANT_HEADER) ?? undefined;
  return named === NO_TENANT ? null : named;
}

/** Returns the tenant in the header only if a guard wrote it. */
export function vouchedTenant({ headers, cf }: GuardedRequest): string | null | undefined {
  const id = headers.get(ID_HEADER) ?? undefined;
  if (id === undefined) return undefined;
  const isVouched =
    copies.headers.has(headers) ||
    (cf ? asRecord(cf)[CF_FIELD] === id : copies.live.get(fingerprint(headers), 0));
  return isVouched ? namedTenant(headers) : undefined;
}

/** Returns the headers and `cf` for a copy of the request that names `tenant`. */
export function marksFor(
  request: Request,
  tenant: string | null,
): { readonly headers: Headers; readonly cf?: Record<string, unknown> } {
  const id = crypto.randomUUID();
  const headers = new Headers(request.headers);
  headers.set(TENANT_HEADER, tenant ?? NO_TENANT);
  headers.set(ID_HEADER, id);
  const { cf }: GuardedRequest = request;
  if (!cf) return { headers };
  const fields: Record<string, unknown> = { ...asRecord(cf), [CF_FIELD]: id };
  // workerd adds `cacheControl` to the `cacheTtl` of a calling Worker, but rejects a new request that has both.
  if ("cacheTtl" in fields) delete fields["cacheControl"];
  return { headers, cf: fields };
}

/** Vouches for a copy that has those marks, and returns the function to call when its guard ends. */
export function vouchFor({ headers }: Request): () => void {
  const key = fingerprint(headers);
  copies.headers.add(headers);
  copies.live.set(key, true, 0);
  return () => copies.live.delete(key);
}

/** Makes a copy admit nobody. Unless `isCertain`, it rejects a session instead of hiding it. */
export function admitNobody(
  { headers }: Request,
  { isCertain }: { readonly isCertain: boolean },
): void {
  // The app may have replaced the copy with an unrelated request.
  if (!headers.has(ID_HEADER)) return;
  headers.set(TENANT_HEADER, NO_TENANT);
  if (!isCertain) headers.delete(ID_HEADER);
}
