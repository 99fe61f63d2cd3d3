import * as z from "zod";
import type { Endpoint, EndpointSpec } from "../endpoint.ts";
import { problemCodes } from "../openapi/responses.ts";

export type DeclaredEndpoint = Pick<Endpoint, "method" | "path" | "spec">;

interface Exchange {
  readonly method: string;
  /** The path without the mount prefix. */
  readonly path: string;
  readonly status: number;
  readonly body: unknown;
}

/** Throws if a response is not one that the endpoint declares. */
export function checkDeclared(routes: readonly DeclaredEndpoint[], exchange: Exchange): void {
  const { method, path, status, body } = exchange;
  const spec = specOf(routes, method, path.replace(/\?.*/, ""));
  const reply = spec.replies[status];
  if (reply !== undefined) {
    z.parse(reply.schema ?? z.null(), body);
    return;
  }
  if (status < 300) throw new Error(`${spec.operation} does not declare ${status}`);
  const { code } = z.parse(z.looseObject({ code: z.string() }), body);
  if (!problemCodes(spec).get(status)?.has(code)) {
    throw new Error(`${spec.operation} does not declare ${status} ${code}`);
  }
}

function specOf(routes: readonly DeclaredEndpoint[], method: string, path: string): EndpointSpec {
  for (const route of routes) {
    const pattern = new RegExp(`^${route.path.replace(/\{\w+\}/g, "[^/]+")}$`);
    if (route.method === method && pattern.test(path)) return route.spec;
  }
  throw new Error(`no endpoint for ${method} ${path}`);
}
