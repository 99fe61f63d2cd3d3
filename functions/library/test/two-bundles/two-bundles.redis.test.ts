/** One isolate with two separately bundled copies of the package, as under SvelteKit or Next.js. */
import { join } from "node:path";
import { type BuildOptions, build } from "esbuild";
import { beforeAll, describe, it } from "vitest";
import { startMiniflare } from "../../../../local/testing/processes/miniflare.ts";
import { startTestRedis, type TestRedis } from "../../../../local/testing/stores/stores.ts";
import { replaceOrThrow } from "../../../../shared/testing/program-edits.ts";

const SESSION_SECRETS = JSON.stringify({ k1: "s".repeat(43) });
const POLL = { timeout: 30_000 };

async function bundle(options: BuildOptions): Promise<string> {
  const { outputFiles } = await build({
    bundle: true,
    format: "esm",
    conditions: ["workerd", "worker", "browser"],
    loader: { ".lua": "text", ".sql": "text" },
    ...options,
    write: false,
  });
  return outputFiles[0]?.text ?? "";
}

let redis: TestRedis;
let entry: string;
let site: string;
/** Built by a bundler that replaces dynamic imports with an error, as Turbopack does with those it cannot resolve. */
let siteWithoutImport: string;

beforeAll(async () => {
  const contents =
    'export { app as default, LockServer, MetricsHub, StreamMonitor } from "./entry.ts";';
  const entryPoints = [join(import.meta.dirname, "site.ts")];
  [redis, entry, site, siteWithoutImport] = await Promise.all([
    startTestRedis(),
    bundle({
      stdin: { contents, resolveDir: import.meta.dirname },
      external: ["cloudflare:*", "node:*", "./site.ts"],
    }),
    bundle({ entryPoints, minify: true }),
    bundle({ entryPoints, supported: { "dynamic-import": false } }),
  ]);
  return () => redis.stop();
});

interface WorkerOptions {
  readonly site: string;
  /** From 2026-08-04 on, Node.js compatibility is the default. */
  readonly compatibilityDate: string;
  readonly bindings?: Readonly<Record<string, string>>;
  /** By default the site must find `waitUntil` itself, as in a Worker without our Durable Object classes. */
  readonly sharesWaitUntil?: boolean;
}

function startWorker({ site, compatibilityDate, bindings, sharesWaitUntil }: WorkerOptions) {
  const contents = sharesWaitUntil
    ? entry
    : replaceOrThrow(entry, /registeredRuntime\.waitUntil = .*/, "");
  const logs: string[] = [];
  const worker = {
    name: "app",
    compatibilityDate,
    modules: [
      { type: "ESModule" as const, path: "index.js", contents },
      { type: "ESModule" as const, path: "site.ts", contents: site },
    ],
    bindings: {
      INSTANCE: `bundles-${crypto.randomUUID().slice(0, 8)}`,
      UPSTASH_REDIS_REST_URL: redis.url,
      UPSTASH_REDIS_REST_TOKEN: redis.token,
      LOCK_STORE: "durable-objects",
      ...bindings,
    },
    // The first two declare their classes under names that the package does not look for.
    durableObjects: {
      LOCKS: { className: "LockServer", useSQLite: true },
      STREAMS: { className: "StreamMonitor", useSQLite: true },
      METRICS_HUB: { className: "MetricsHub", useSQLite: true },
    },
  };
  const miniflare = startMiniflare([worker], {
    handleStructuredLogs: ({ message }) => void logs.push(message),
  });
  const get = (path: string, headers: Record<string, string> = {}) =>
    miniflare.dispatchFetch(`https://app${path}`, { headers });
  return {
    get,
    text: async (path: string) => (await get(path)).text(),
    json: async (path: string) => (await get(path)).json(),
    logged: (text: string) => logs.filter((line) => line.includes(text)).length,
    stop: () => miniflare.dispose(),
  };
}

describe("two copies of the package in one isolate", () => {
  let worker: ReturnType<typeof startWorker>;
  beforeAll(() => {
    const bindings = { SESSION_SECRETS };
    worker = startWorker({ site: siteWithoutImport, compatibilityDate: "2026-10-23", bindings });
    return worker.stop;
  });

  it("deliver a message from one to a consumer of the other", async ({ expect }) => {
    await worker.text("/send");
    await expect.poll(() => worker.json("/events"), POLL).toContain("consumed");
  });

  it("create a topic with the partitions that the other declares", async ({ expect }) => {
    expect(await worker.json("/recreate")).toBe(1);
  });

  it("find each other's Durable Objects without a binding", async ({ expect }) => {
    expect(await worker.text("/lock")).toBe("locked");
  });

  it("get waitUntil without a dynamic import", async ({ expect }) => {
    await worker.text("/lock-after-response");
    await expect.poll(() => worker.json("/events"), POLL).toContain("outlived");
    expect(worker.logged("waitUntil")).toBe(0);
  });

  it("recognise each other's errors, and nothing else", async ({ expect }) => {
    expect(await worker.json("/errors")).toEqual([
      ["thrown", "KvError"],
      ["refused", "KvError", "Refused"],
      ["lockRefused", "KvError", "LockRefused"],
      ["lockLost", "LockLost"],
      ["messageLost", "MessageLost"],
      ["upstream", "UpstreamError"],
      ["json"],
    ]);
  });

  it("complete the problems of each other's patterns", async ({ expect }) => {
    expect(await worker.json("/foreign-pattern")).toMatchObject({
      code: "no_such_board",
      detail: expect.stringContaining("bundles-"),
    });
  });

  it("share one memory budget", async ({ expect }) => {
    expect(await worker.json("/memory")).toEqual([true, false]);
  });

  it("log a warning once", async ({ expect }) => {
    await worker.text("/warn");
    await expect.poll(() => worker.logged("a shared warning"), POLL).toBeGreaterThan(0);
    expect(worker.logged("a shared warning")).toBe(1);
  });

  it("share the count of a policy", async ({ expect }) => {
    const statuses = [];
    for (const path of ["/api", "/site/api", "/api", "/site/api"]) {
      statuses.push((await worker.get(path)).status);
    }
    expect(statuses).toEqual([200, 200, 429, 429]);
  });

  it("charge and list a policy only once if both apply it", async ({ expect }) => {
    const { headers } = await worker.get("/site/nested");
    expect(headers.get("RateLimit-Policy")?.match(/"nested"/g)).toHaveLength(1);
    expect(headers.get("RateLimit")).toContain("r=4");
  });

  it("sign in through one, behind the session middleware of the other", async ({ expect }) => {
    const ann = await worker.get("/site/sign-in?user=ann");
    const Cookie = ann.headers.get("Set-Cookie")?.split(";")[0] ?? "";
    const bob = await worker.get("/site/sign-in?user=bob", { Cookie });
    expect([ann, bob].map(({ headers }) => headers.get("Signed-In"))).toEqual(["ann", "bob"]);
  });
});

describe("two copies without Node.js compatibility", () => {
  const compatibilityDate = "2025-12-01";
  let worker: ReturnType<typeof startWorker>;
  beforeAll(() => {
    worker = startWorker({ site, compatibilityDate });
    return worker.stop;
  });

  it("import waitUntil in a way that bundlers do not try to resolve", async ({ expect }) => {
    expect(site).not.toMatch(/(?:import\s*\(?|from)\s*["`]cloudflare:/);
    await worker.text("/lock");
    await worker.text("/lock-after-response");
    await expect.poll(() => worker.json("/events"), POLL).toContain("outlived");
  });

  it("report the middleware failures of one to the monitoring of the other", async ({ expect }) => {
    expect((await worker.get("/site/account")).status).toBe(503);
    expect(await worker.text("/metrics")).toMatch(/"middleware-read",code="not_configured"} 1/);
  });

  it("get waitUntil from the Durable Object classes of the other", async ({
    expect,
    onTestFinished,
  }) => {
    const stripped = startWorker({
      site: siteWithoutImport,
      compatibilityDate,
      sharesWaitUntil: true,
    });
    onTestFinished(stripped.stop);
    await stripped.text("/lock-after-response");
    await expect.poll(() => stripped.json("/events"), POLL).toContain("outlived");
    expect(stripped.logged("cannot load waitUntil")).toBe(0);
  });

  it("warn once if the bundler has removed the import of waitUntil", async ({
    expect,
    onTestFinished,
  }) => {
    const stripped = startWorker({ site: siteWithoutImport, compatibilityDate });
    onTestFinished(stripped.stop);
    expect([await stripped.text("/lock"), await stripped.text("/lock")]).toEqual([
      "locked",
      "locked",
    ]);
    await expect.poll(() => stripped.logged("cannot load waitUntil"), POLL).toBe(1);
  });
});
