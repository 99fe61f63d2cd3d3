/**
 * @module
 * Verifies a request's session cookie before the rest of the request is read, without calling a store.
 */
import type { Call, CredentialSpec } from "../../http/endpoint.ts";
import { getSigningSecrets } from "../../runtime/signing-secrets.ts";
import { findSessionCookie, type SessionCookie, verifyCookie } from "../cookie.ts";
import { toStoredTenant } from "../tenants.ts";
import { isTrustedRequest } from "./csrf.ts";
import { cookieContextFor } from "./domain-cookie.ts";
import { reject } from "./problems.ts";

export const SESSION_COOKIE: CredentialSpec = {
  scheme: "sessionCookie",
  admit(request, tenant) {
    const cookie = presentedCookie(request);
    if (cookie === "bad_origin") return reject(cookie);
    if (cookie === null) return reject("no_session");
    const isOtherTenant = tenant !== undefined && cookie.tenant !== toStoredTenant(tenant);
    return isOtherTenant ? reject("no_session") : new CookieCredential(cookie);
  },
};

/**
 * Returns the request's verified cookie, or null if it has no valid one. Returns `bad_origin` if the page that sent the
 * request may not use the cookie.
 */
export function presentedCookie(
  call: Pick<Call, "deps" | "method" | "url" | "header">,
): SessionCookie | null | "bad_origin" {
  const { instance, sessionOrigins } = call.deps.config;
  const secrets = getSigningSecrets(call.deps.config);
  const { method, url } = call;
  const header = (name: string) => call.header(name);
  if (!isTrustedRequest({ method, url, header }, sessionOrigins)) return "bad_origin";
  return findSessionCookie(call.header("Cookie"), cookieContextFor(url, call.deps.config), (text) =>
    verifyCookie(text, { instance, secrets }),
  );
}

/** Returns the verified cookie of a call to an endpoint that requires one. */
export function verifiedCookie(call: Call): SessionCookie {
  const credential = call.credential;
  if (!(credential instanceof CookieCredential))
    throw new TypeError("this endpoint does not declare SESSION_COOKIE as its credential");
  return credential.cookie;
}

/** A class, so that `instanceof` can distinguish it from another pattern's credential. */
class CookieCredential {
  readonly cookie: SessionCookie;

  constructor(cookie: SessionCookie) {
    this.cookie = cookie;
  }
}
