/** @module Runs the examples of a page inside a Worker that has the installed package. */
import { type Kv, patterns } from "edge-kv-patterns";
import { Hono } from "hono";

interface Visit {
  readonly label: string;
  readonly method: string;
  readonly path: string;
  readonly headers: readonly (readonly [string, string])[];
  readonly body: string | null;
  readonly variables: Readonly<Record<string, string>>;
  readonly status: number;
  readonly text: string;
}

interface Visited {
  fetch?(request: never, env: never, ctx: never): Response | Promise<Response>;
  scheduled?(controller: never, env: never, ctx: never): unknown;
}

export interface PageScope {
  readonly kv: Kv;
  readonly env: Env;
  readonly ctx: ExecutionContext;
  newApp(): Hono<{ Bindings: Env }>;
  visit(target: Visited, visits: readonly Visit[]): Promise<void>;
}

const ORIGIN = "https://app.example";
/** A fixed time, because `Date.now()` is 0 while a Worker starts. */
const TICK = { cron: "*/5 * * * *", scheduledTime: Date.UTC(2026, 0, 1) };

/** The arguments of each `console.log`, also from Durable Objects in this isolate. */
let logged: unknown[][] = [];
console.log = (...values) => logged.push(values);
let visitors = 0;

/** `GET /<page>` runs a page and returns the visits that went wrong. `GET /` returns what has been logged since. */
export function runner(pages: Record<string, (scope: PageScope) => Promise<void>>) {
  return {
    async fetch(request: Request, env: Env, ctx: ExecutionContext): Promise<Response> {
      const name = new URL(request.url).pathname.slice(1);
      const run = pages[name];
      if (run === undefined) return new Response(JSON.stringify(logged, withUndefined));
      logged = [];
      const wrong: string[] = [];
      await run({
        kv: patterns(env, { tenant: name }),
        env,
        ctx,
        newApp: () => new Hono(),
        async visit(target, visits) {
          const send = visitor(target, env, ctx);
          for (const visit of visits) {
            const response = await send(visit);
            const text = await response.text();
            if (response.status !== visit.status || !text.includes(visit.text)) {
              wrong.push(`${visit.label}, but got ${response.status} ${text}`);
            }
          }
        },
      }).catch((error) => wrong.push(String(error?.stack ?? error)));
      return Response.json(wrong);
    },
  };
}

const withUndefined = (_: string, value: unknown) => (value === undefined ? "undefined" : value);

/** A browser with its own IP address and cookies. */
function visitor(target: Visited, ownEnv: Env, ctx: ExecutionContext) {
  const address = `10.0.${++visitors >> 8}.${visitors & 255}`;
  const cookies = new Map<string, string>();
  return async ({ method, path, headers: given, body, variables }: Visit): Promise<Response> => {
    const env = Object.keys(variables).length === 0 ? ownEnv : { ...ownEnv, ...variables };
    if (method === "CRON") {
      await target.scheduled?.(TICK as never, env as never, ctx as never);
      return new Response(null, { status: target.scheduled ? 200 : 404 });
    }
    const headers = new Headers({
      "CF-Connecting-IP": address,
      "Content-Type": /^[[{]/.test(body ?? "")
        ? "application/json"
        : "application/x-www-form-urlencoded",
      Cookie: [...cookies.values()].join("; "),
      Origin: ORIGIN,
      ...Object.fromEntries(given),
    });
    const request = new Request(ORIGIN + path, { method, headers, body });
    const response = await target.fetch?.(request as never, env as never, ctx as never);
    for (const cookie of response?.headers.getSetCookie() ?? []) {
      const [pair = ""] = cookie.split(";");
      cookies.set(pair.slice(0, pair.indexOf("=")), pair);
    }
    return response ?? new Response("The example has no fetch handler.", { status: 404 });
  };
}
