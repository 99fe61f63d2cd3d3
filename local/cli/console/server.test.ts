import { once } from "node:events";
import { createServer, type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { beforeAll, describe, it, onTestFinished } from "vitest";
import { findTarget } from "../target/find-target.ts";
import { readAlerts } from "./alerts.ts";
import { startConsole } from "./server.ts";
import { findTenantAccess } from "./tenant-access.ts";

const key = "the-api-key";
const ALERT = { cause: "dead_letters", detail: "A group has dead letters." };
const BOARDS = "/api/leaderboard/boards";

/**
 * The requests that reached the Worker. A plain server stands in for it, so that it can misbehave like an app in front
 * of a mount.
 */
const received: IncomingMessage[] = [];
const worker = createServer((incoming, response) => {
  received.push(incoming);
  const { url = "", headers } = incoming;
  if (url.includes("moved")) response.writeHead(307, { Location: "/elsewhere" }).end();
  else if (url === "/metrics") response.end("the app's own metrics");
  else if (/^\/busy.*(?:tenants|ready)$/.test(url)) response.writeHead(429).end();
  else if (url.includes("crash")) response.writeHead(500).end(JSON.stringify(headers));
  else {
    const own = { "Kv-Request-Id": "1", "Content-Type": "application/json" };
    const body = {
      patterns: ["leaderboard"],
      tenant: "main",
      scopes: ["operator"],
      callerTenant: headers["kv-tenant"],
      alarms: [ALERT],
    };
    const unwanted = { "Set-Cookie": "a=b", "Access-Control-Allow-Origin": "*" };
    response.writeHead(200, { ...own, ...unwanted }).end(JSON.stringify(body));
  }
});

let url: string;
let link: URL;
let signedIn: Record<string, string>;

beforeAll(async () => {
  await once(worker.listen(0, "127.0.0.1"), "listening");
  url = `http://127.0.0.1:${(worker.address() as AddressInfo).port}`;
  const running = await startConsole({ url, key, tenant: "shop" });
  link = new URL(running.link);
  signedIn = { Authorization: `Bearer ${link.hash.slice("#key=".length)}` };
  return async () => {
    worker.close();
    await running.close();
  };
});

/** Avoids `fetch`, which resolves `..` and ignores `Host`. */
async function get(path: string, headers: Record<string, string>) {
  received.length = 0;
  const sent = request({ host: link.hostname, port: link.port, path, headers }).end();
  const [response]: IncomingMessage[] = await once(sent, "response");
  if (response === undefined) throw new Error("no response");
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

describe("the console's server", () => {
  it("swaps the token for the API key, and passes no cookie or CORS header", async ({ expect }) => {
    const { status, headers } = await get(BOARDS, {
      ...signedIn,
      Cookie: "c=d",
      Origin: link.origin,
    });
    expect([link.hostname, status]).toEqual(["127.0.0.1", 200]);
    const { url, headers: { authorization, cookie } = {} } = received.at(-1) ?? {};
    expect([url, authorization, cookie]).toEqual([
      "/_kv/leaderboard/boards",
      `Bearer ${key}`,
      undefined,
    ]);
    expect([headers["set-cookie"], headers["access-control-allow-origin"]]).toEqual([
      undefined,
      undefined,
    ]);
  });

  it("uses the tenant that it was started with, regardless of what the page sends", async ({
    expect,
  }) => {
    await get(BOARDS, { ...signedIn, "Kv-Tenant": "other" });
    expect(received.at(-1)?.headers["kv-tenant"]).toBe("shop");
  });

  it("forwards nothing from another origin, without the token, or outside the mount", async ({
    expect,
  }) => {
    await get("/target", signedIn);
    for (const [path, headers, status] of [
      [BOARDS, {}, 401],
      ["/target", { Authorization: `Bearer ${key}` }, 401],
      [BOARDS, { ...signedIn, Host: `rebound.example:${link.port}` }, 403],
      ["/", { Host: "127.0.0.1.rebound.example" }, 403],
      [BOARDS, { ...signedIn, Origin: "http://127.0.0.1:1" }, 403],
      [BOARDS, { ...signedIn, Origin: "null" }, 403],
      ["/alerts", {}, 401],
      ["/api/tenants", signedIn, 404],
      ["/api/leaderboard/%2e%2e/../admin", signedIn, 404],
    ] as const) {
      expect([(await get(path, headers)).status, received.length], path).toEqual([status, 0]);
    }
  });

  it("forwards only GET /tenants beyond the patterns if it can switch tenants", async ({
    expect,
  }) => {
    const unpinned = await startConsole({ url, key });
    onTestFinished(unpinned.close);
    const [origin, token] = unpinned.link.split("/#key=");
    const headers = { Authorization: `Bearer ${token}` };
    await fetch(`${origin}/target`, { headers });
    received.length = 0;
    for (const path of [
      "tenants?cursor=1",
      "tenants/",
      "tenants-x",
      "validate",
      "metrics",
      "health/ready",
    ]) {
      for (const method of ["GET", "POST"])
        await fetch(`${origin}/api/${path}`, { method, headers });
    }
    expect(received.map(({ method, url }) => `${method} ${url}`)).toEqual([
      "GET /_kv/tenants?cursor=1",
    ]);
  });

  it("sends the API key neither to the health check nor to the app's own /metrics", async ({
    expect,
  }) => {
    await get("/target", signedIn);
    expect(JSON.parse((await get("/alerts", signedIn)).body)).toEqual([ALERT]);
    expect(received.map(({ url, headers }) => [url, headers.authorization])).toEqual([
      ["/health/ready", undefined],
      ["/metrics", undefined],
    ]);
  });

  it("keeps the API key out of the page, and the page out of frames", async ({ expect }) => {
    for (const path of ["/", "/target", `${BOARDS}/crash`]) {
      const { headers, body } = await get(path, signedIn);
      expect(body, path).not.toContain(key);
      expect(headers["content-security-policy"]).toContain("frame-ancestors 'none'");
    }
  });

  it("takes an error page neither for a missing scope nor for missing monitoring", async ({
    expect,
  }) => {
    const target = { url: `${url}/busy`, key, patterns: [], mount: null };
    await expect(findTenantAccess(target, undefined)).rejects.toThrow("status 429");
    await expect(readAlerts(target, undefined)).rejects.toThrow("status 429");
  });

  it("does not follow redirects", async ({ expect }) => {
    const { status, headers } = await get(`${BOARDS}/moved`, signedIn);
    expect([status, headers.location]).toEqual([502, undefined]);
    await expect(findTarget({ url: `${url}/moved`, key })).rejects.toThrow(
      "redirects to /elsewhere",
    );
    expect(received.map(({ url }) => url)).not.toContain("/elsewhere");
  });
});
