/** @module A proxy in front of a service. Like Cloudflare Access, it requires a service token. It can falsify one response, and lose others as the edge does. */
import { once } from "node:events";
import { createServer, type IncomingHttpHeaders, type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";

export interface Exchange {
  readonly path: string;
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** Returns the parts to change, or `null` to wait for another response. */
export type Tamper = (exchange: Exchange) => Partial<Exchange> | null;

/** Decides whether a request gets an error page, either before or after the service has received it. */
export type Mishap = (request: {
  readonly method: string;
  readonly path: string;
}) => "before" | "after" | null;

export interface TamperingProxy {
  readonly url: string;
  /** Falsifies the next response that `tamper` accepts. */
  plant(tamper: Tamper): void;
  loseRequests(mishap: Mishap | null): void;
  close(): void;
}

/** The longest deadline that the service accepts, so that a busy machine causes no errors. */
const DEADLINE = { "kv-deadline-ms": "10000" };

const EDGE_COOKIE = "__cf_bm=a+b; Expires=Thu, 31 Dec 2026 00:00:00 GMT; Path=/";

export const ACCESS_TOKEN = {
  CLOUDFLARE_ACCESS_CLIENT_ID: "robot",
  CLOUDFLARE_ACCESS_CLIENT_SECRET: "secret",
};

export async function startTamperingProxy(serviceUrl: string): Promise<TamperingProxy> {
  let planted: Tamper | null = null;
  let mishap: Mishap | null = null;
  const server = createServer(async (incoming, outgoing) => {
    const { method = "GET", url: path = "/" } = incoming;
    const { "cf-access-client-id": id, "cf-access-client-secret": secret } = incoming.headers;
    if (`${id} ${secret}` !== Object.values(ACCESS_TOKEN).join(" ")) {
      outgoing.writeHead(302, { location: "/cdn-cgi/access/login" }).end();
      return;
    }
    const loss = mishap?.({ method, path });
    if (loss === "before") return void outgoing.writeHead(502).end("Bad gateway");
    const forwarded = request(serviceUrl + path, {
      method,
      headers: { ...incoming.headers, ...DEADLINE },
    });
    try {
      const [response]: IncomingMessage[] = await once(incoming.pipe(forwarded), "response");
      if (response === undefined) throw new Error("There is no response.");
      const { "content-length": _, ...headers } = response.headers;
      headers["set-cookie"] = [EDGE_COOKIE, ...(headers["set-cookie"] ?? [])];
      const real = { path, status: response.statusCode ?? 0, headers, body: await text(response) };
      if (loss === "after") return void outgoing.writeHead(520).end("error code: 520");
      const changes = planted?.(real) ?? null;
      if (changes !== null) planted = null;
      const sent = { ...real, ...changes };
      outgoing.writeHead(sent.status, sent.headers).end(sent.body);
    } catch {
      outgoing.destroy();
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    plant(tamper) {
      planted = tamper;
    },
    loseRequests(next) {
      mishap = next;
    },
    close: () => void server.close(),
  };
}
