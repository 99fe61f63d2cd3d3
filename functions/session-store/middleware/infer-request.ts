import { allowsLanHttp } from "../../../shared/config/origins.ts";
import type { WorkerEnv } from "../../../shared/config/read-binding.ts";
import { cookieContext, cookieValues } from "../cookie.ts";
import type { PlainRequest } from "./exchange.ts";

/** Infers as much of a request from its headers as the origin check and the cookie's name depend on. */
export function inferRequest(headers: PlainRequest["headers"], env: WorkerEnv): PlainRequest {
  const host = typeof headers?.get === "function" ? headers.get("Host") : null;
  if (!host) {
    throw new TypeError(
      "`headers` must be the request's headers, including Host. Pass `await headers()` in Next.js.",
    );
  }
  const origin = headers.get("Origin");
  // Browsers send `Origin` with every request that may change state, and not when they load a page.
  const method = origin === null && headers.get("Content-Type") === null ? "GET" : "POST";
  // Only a local host can be plain HTTP. `X-Forwarded-Proto` is no help, because OpenNext reports HTTPS there too.
  const isHttps =
    cookieContext(`http://${host}/`, allowsLanHttp(env)).isSecure ||
    origin?.startsWith("https:") ||
    cookieValues(headers.get("Cookie") ?? "", "__Host-sid").length > 0;
  return { method, url: new URL(`${isHttps ? "https" : "http"}://${host}`).href, headers };
}
