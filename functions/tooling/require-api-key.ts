/**
 * @module
 * Makes an API key mandatory for everything in the tooling mount.
 */
import type { MiddlewareHandler } from "hono";
import { hasScope } from "../../shared/config/scopes-and-tenants.ts";
import type { AppEnv } from "../http/app-env.ts";
import {
  type CredentialSpec,
  type Endpoint,
  type EndpointSpec,
  mapSpec,
} from "../http/endpoint.ts";
import { callerByKey } from "../http/hono-routes.ts";
import { missingScope, toProblem } from "../http/problems/common-problems.ts";
import { NotConfigured } from "../http/problems/not-configured.ts";
import { ErrorReply } from "../http/problems/problem.ts";
import { respond, toErrorResult } from "../http/respond.ts";

/** Runs before routing, so that a caller without a key cannot even tell which patterns are served. */
export const requireApiKey: MiddlewareHandler<AppEnv> = async (c, next) => {
  let caller: ReturnType<typeof callerByKey>;
  try {
    caller = callerByKey(c);
  } catch (error) {
    if (!(error instanceof NotConfigured)) throw error;
    // A Worker may be deployed without keys on purpose, so anonymous callers must not be able to trigger its alert.
    const result = toErrorResult(c, toProblem(error, c.get("deps")));
    return respond(c, { ...result, error, alertOutcome: null });
  }
  return caller instanceof ErrorReply ? respond(c, toErrorResult(c, caller)) : await next();
};

/**
 * Adapts an endpoint for the tooling mount. A ticket is not accepted instead of an API key. A session cookie is
 * accepted only together with a key that has the scope and belongs to the session's tenant. Otherwise any key, even a
 * public one, would let users edit their own session data.
 */
export function keyOnly(endpoint: Endpoint): Endpoint {
  return mapSpec(endpoint, keyOnlySpec);
}

function keyOnlySpec({ guest: _, credential, ...spec }: EndpointSpec): EndpointSpec {
  if (credential === undefined) return spec;
  const scope = spec.mutates ? "write" : "read";
  const admit: CredentialSpec["admit"] = (incoming) => {
    const caller = incoming.caller();
    if (caller instanceof ErrorReply) return caller;
    if (!hasScope(caller.scopes, scope, spec.operation)) return missingScope(scope, incoming);
    return credential.admit(incoming, caller.tenant);
  };
  return { ...spec, credential: { ...credential, admit } };
}
