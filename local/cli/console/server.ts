/**
 * @module
 * Serves the console's data views on loopback, and forwards their API calls to a Worker.
 *
 * The API key stays in this process. The page authenticates with a random token from the link's fragment, which it sends as a
 * header. There is no cookie, so a browser never attaches the token to another page's request. The `Host` check stops DNS
 * rebinding, and the `Origin` check stops cross-origin requests.
 */
import { randomBytes, timingSafeEqual } from "node:crypto";
import { once } from "node:events";
import { mkdtempDisposable, readdir, readFile } from "node:fs/promises";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { extname, join } from "node:path";
import {
  CONSOLE_ALERTS_PATH,
  CONSOLE_API_PATH,
  CONSOLE_TARGET_PATH,
  type ConsoleTarget,
} from "../../../shared/tooling.ts";
import { IS_PACKAGE, ROOT } from "../../command-support/install-location.ts";
import { buildConsole } from "../../stack/supervisor/console-files.ts";
import { type Address, findTarget, type Target, TargetError } from "../target/find-target.ts";
import { readAlerts } from "./alerts.ts";
import { type ConsoleResponse, forward, problem } from "./forward.ts";
import { findTenantAccess, type TenantAccess } from "./tenant-access.ts";

// The console's static files are held in memory, so a request can never name a file on disk.

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  ".css": "text/css; charset=utf-8",
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".svg": "image/svg+xml",
};

/** Loads the static files, keyed by URL path. The package ships them prebuilt; a checkout builds them first. */
async function loadPages(): Promise<ReadonlyMap<string, ConsoleResponse>> {
  if (IS_PACKAGE) return await readPages(join(ROOT, "console"));
  await using temp = await mkdtempDisposable(join(tmpdir(), "console-pages-"));
  const dir = temp.path;
  await buildConsole(ROOT, { dir, isLocal: false });
  return await readPages(dir);
}

async function readPages(dir: string): Promise<ReadonlyMap<string, ConsoleResponse>> {
  const pages = new Map<string, ConsoleResponse>();
  for (const name of await readdir(join(dir, "console"))) {
    const type = CONTENT_TYPES[extname(name)];
    if (type === undefined) continue;
    const body = await readFile(join(dir, "console", name));
    const path = name === "viewer.html" ? "/" : `/console/${name}`;
    pages.set(path, { status: 200, headers: { "Content-Type": type }, body });
  }
  return pages;
}

export interface ConsoleOptions extends Address {
  /** Default: any free port. */
  readonly port?: number | undefined;
  /** Pins the console to one tenant. Any but the API key's own requires the `operator` scope. */
  readonly tenant?: string | undefined;
}

export interface RunningConsole {
  /**
   * A signed-in link to the console. Anyone on this machine who has the link can use the API key until `close` is
   * called.
   */
  readonly link: string;
  close(): Promise<void>;
}

const HOST = "127.0.0.1";
/** Accepts any port, because the console may be forwarded over SSH. */
const LOOPBACK_HOST = /^(?:127\.0\.0\.1|localhost)(?::\d+)?$/;

const SECURITY_HEADERS = {
  "Content-Security-Policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  "X-Frame-Options": "DENY",
  "Cross-Origin-Opener-Policy": "same-origin",
  "Cross-Origin-Resource-Policy": "same-origin",
  "Referrer-Policy": "no-referrer",
  "X-Content-Type-Options": "nosniff",
  "Cache-Control": "no-store",
};

/**
 * Starts the console's server. It does not contact the Worker until the page is opened, so the Worker may start later.
 */
export async function startConsole({
  port = 0,
  tenant: pinned,
  ...address
}: ConsoleOptions): Promise<RunningConsole> {
  const pages = await loadPages();
  const token = randomBytes(32).toString("base64url");
  let target: (Target & TenantAccess) | undefined;

  async function connect(): Promise<Target & TenantAccess> {
    const found = await findTarget(address);
    return { ...found, ...(await findTenantAccess(found, pinned)) };
  }

  async function handle(request: IncomingMessage, signal: AbortSignal): Promise<ConsoleResponse> {
    const { url: path = "", method, headers } = request;
    if (!isSameOriginRequest(request)) {
      return problem(403, "forbidden", "The console accepts requests only from its own page.");
    }
    const page = method === "GET" ? pages.get(path.startsWith("/?") ? "/" : path) : undefined;
    if (page !== undefined) return page;
    if (!constantTimeEquals(headers.authorization ?? "", `Bearer ${token}`)) {
      const detail = "You are not signed in. Open the link that the command printed.";
      return problem(401, "unauthorized", detail);
    }
    if (path === CONSOLE_TARGET_PATH) {
      // Look the target up again on each page load, because a pattern may have been added to the Worker.
      target = await connect();
      const { url, patterns, mount, tenant, scopes, canSwitchTenants } = target;
      return json({
        url,
        patterns,
        mount,
        tenant,
        scopes,
        canSwitchTenants,
      } satisfies ConsoleTarget);
    }
    target ??= await connect();
    if (path === CONSOLE_ALERTS_PATH && method === "GET")
      return json(await readAlerts(target, pinned));
    if (!path.startsWith(`${CONSOLE_API_PATH}/`)) return problem(404, "not_found", "Not found.");
    return await forward(request, {
      target,
      // Each request names its tenant, so tabs are independent. The Worker checks that the key may use it.
      tenant: pinned ?? headers["kv-tenant"]?.toString(),
      canListTenants: target.canSwitchTenants,
      path: path.slice(CONSOLE_API_PATH.length),
      signal,
    });
  }

  const server = createServer(async (request, response) => {
    const disconnect = new AbortController();
    response.once("close", () => disconnect.abort());
    const { status, headers, body } = await handle(request, disconnect.signal).catch(
      (error: unknown) =>
        error instanceof TargetError
          ? problem(502, error.reason, error.message)
          : problem(500, "internal", `The console failed: ${String(error)}`),
    );
    response.writeHead(status, { ...headers, ...SECURITY_HEADERS }).end(body);
  });
  await once(server.listen(port, HOST), "listening");
  return {
    link: `http://${HOST}:${(server.address() as AddressInfo).port}/#key=${token}`,
    async close() {
      const closed = once(server.close(), "close");
      server.closeAllConnections();
      await closed;
    },
  };
}

function json(body: unknown): ConsoleResponse {
  return {
    status: 200,
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify(body),
  };
}

function isSameOriginRequest({ headers: { host = "", origin } }: IncomingMessage): boolean {
  return LOOPBACK_HOST.test(host) && (origin === undefined || origin === `http://${host}`);
}

function constantTimeEquals(actual: string, expected: string): boolean {
  const [a, b] = [Buffer.from(actual), Buffer.from(expected)];
  return a.length === b.length && timingSafeEqual(a, b);
}
