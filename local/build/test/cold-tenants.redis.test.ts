/**
 * The manual's apps with tenants respond alike in an isolate's first request and in a later one. Each request of each app
 * gets an isolate of its own, to which it is sent first, and again after all the others.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, inject, it, onTestFinished } from "vitest";
import { parseExamples } from "../../testing/pages/page-examples.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../testing/processes/miniflare.ts";
import { readRepositoryFile } from "../../testing/rules/repository-files.ts";
import { type InstalledPackage, installPackage } from "./installed-package.ts";

/** Returns the page's example that contains `text`, with what it takes for granted. */
function example(page: string, text: string): string {
  const found = parseExamples(readRepositoryFile(page)).find(({ code }) => code.includes(text));
  expect.assert(found, `${page} has no example with ${text}`);
  return [...found.given, found.code].join("\n");
}
const inGuide = (text: string) => example("docs/guides/tenants.md", text);
const asWorker = (snippet: string) =>
  `import { Hono } from "hono";\nconst app = new Hono();\n${snippet}\nexport default app;`;

/** A route, the tenant of its visitor's cookie, and the status that it gets. */
type Visit = readonly [route: string, signedInTo: string | null, status: number];

const APPS: Record<string, { code: () => string; objects?: string[]; visits: Visit[] }> = {
  bookings: {
    code: () => inGuide("const TENANTS"),
    objects: ["SstableStore", "StreamMonitor"],
    visits: [
      ["POST /sign-in", null, 200],
      ["POST /sign-in", "org:2", 200],
      ["PUT /bookings/9", "org:1", 200],
      ["GET /bookings", "org:1", 200],
      ["GET /bookings", "org:2", 401],
      ["GET /_kv/tenants", null, 401],
    ],
  },
  "without Hono": {
    code: () => inGuide("withSession("),
    visits: [
      ["GET /", "org:1", 200],
      ["GET /", "main", 200],
    ],
  },
  "an inner app": {
    code: () => inGuide("mount(api.fetch)"),
    visits: [
      ["GET /api/me", "org:1", 200],
      ["GET /api/me", "main", 401],
    ],
  },
  "mounted routes": {
    code: () => asWorker(inGuide("caller: () => null")),
    visits: [
      ["GET /session-store/session/cart", "org:1", 200],
      ["GET /session-store/session/cart", "main", 401],
      ["GET /leaderboard/boards", "org:1", 200],
    ],
  },
  shops: {
    code: () =>
      asWorker(`import { cors } from "hono/cors";
        import { session } from "edge-kv-patterns/session-store";
        ${example("docs/guides/sessions.md", "const FRONT_ENDS")}`),
    visits: [
      ["POST /shops/north/orders", "north", 200],
      ["GET /shops/south/home", "north", 200],
    ],
  },
  // The guide's check without Hono, beside routes that forget their tenant.
  slips: {
    code: () => `${inGuide("withSession(").replace("export default", "const guide =")}
      import { patterns } from "edge-kv-patterns";
      const routes = {
        "/": guide.fetch,
        "/staff": (request, env) => withSession(request, env, () => new Response("Staff")),
        "/sign-in": (request, env) =>
          withSession(request, env, async (visitor) => Response.json(await visitor.signInOrThrow({ userId: "eve" }))),
        "/sign-out": (_, env) => patterns(env).sessions("ann").endAll().then(Response.json),
      };
      export default {
        fetch: (request, env) =>
          Promise.try(routes[new URL(request.url).pathname], request, env)
            .catch((error) => new Response(error.message, { status: 500 })),
      };`,
    visits: [
      ["GET /", "org:1", 200],
      ["GET /staff", "main", 500],
      ["POST /sign-in", null, 500],
      ["POST /sign-out", "org:1", 500],
    ],
  },
};

/** Signs a new user in to the tenant in the path, without warming the isolate under test. */
const SIGN_IN = `import { withSession } from "edge-kv-patterns/session-store";
  export default {
    fetch: (request, env) =>
      withSession(request, env, async (visitor) => {
        await visitor.signInOrThrow({ userId: crypto.randomUUID() });
        return new Response(visitor.session.userId);
      }, { tenant: () => new URL(request.url).pathname.slice(1), deadlineMs: 10_000 }),
  };`;
const ORIGIN = "http://north.localhost";

let installed: InstalledPackage;

beforeAll(async () => {
  installed = await installPackage(join(import.meta.dirname, "manual"));
});
afterAll(() => installed?.remove());

async function bundled(name: string, source: string) {
  const file = `${name.replaceAll(" ", "-")}.ts`;
  writeFileSync(join(installed.folder, file), source);
  return moduleWorker((await installed.bundle(file)).code);
}

it.for(Object.entries(APPS))("%s", async ([name, { code, objects = [], visits }]) => {
  const bindings = {
    ...inject("workerBindings"),
    INSTANCE: `cold-${crypto.randomUUID()}`,
    MULTI_TENANT: "true",
  };
  const app = await bundled(name, code());
  const isolates = visits.map((_, index) => ({
    ...app,
    name: `isolate-${index}`,
    bindings: { ...bindings, INSTANCE: `${bindings.INSTANCE}-${index}` },
    additionalUnboundDurableObjects: objects.map((className) => ({ className, useSQLite: true })),
  }));
  const signIn = await bundled("sign-in", SIGN_IN);
  const doors = isolates.map(({ name, bindings }) => ({
    ...signIn,
    name: `${name}-door`,
    bindings,
  }));
  const workers = startMiniflare([...isolates, ...doors], QUIET);
  onTestFinished(() => workers.dispose());

  async function send(isolate: string, [route, signedInTo]: Visit) {
    const door = await workers.getWorker(`${isolate}-door`);
    const user = signedInTo === null ? null : await door.fetch(`${ORIGIN}/${signedInTo}`);
    const userId = await user?.text();
    expect(user?.status ?? 200, userId).toBe(200);
    const [method = "", path] = route.split(" ");
    const response = await (await workers.getWorker(isolate)).fetch(ORIGIN + path, {
      method,
      headers: {
        Cookie: user?.headers.getSetCookie()[0]?.split(";")[0] ?? "",
        "Content-Type": "application/x-www-form-urlencoded",
        "Kv-Deadline-Ms": "10000",
        "Sec-Fetch-Site": "same-origin",
      },
      body: method === "GET" ? null : "name=demo&password=demo",
    });
    const text = await response.text();
    return {
      status: response.status,
      text: text.replace(userId ?? "USER", "USER").replace(/"(?:requestId|instance)":"[^"]*"/g, ""),
      cookies: response.headers.getSetCookie().map((line) => line.replace(/=[^;]+;.*/, "=NEW")),
    };
  }

  for (const [index, visit] of visits.entries()) {
    const isolate = `isolate-${index}`;
    const first = await send(isolate, visit);
    expect(first.status, `${visit.join(" ")}: ${first.text}`).toBe(visit[2]);
    for (const other of visits) if (other !== visit) await send(isolate, other);
    expect(await send(isolate, visit), visit.join(" ")).toEqual(first);
  }
});
